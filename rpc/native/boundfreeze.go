package native

import (
	"context"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

// This file hides that another bank has frozen one of the key's accounts; see visible.Freezes.

// Holding implements visible.Holdings.
func (a *API) Holding(asset, account crypto.Address) (visible.Holding, error) {
	state, err := a.node.State()
	if err != nil {
		return visible.Holding{}, err
	}
	return visible.ReadHolding(state, asset, account)
}

// hidden reports whether the results at a position in the history of the key's account must be omitted.
func (a *API) hidden(b *apikey.Binding, done *feed.BlockResults) (bool, error) {
	if len(done.Receipts) == 0 {
		return false, nil
	}
	return visible.Hidden(b, a.Holding, done.Receipts[0].Sender, done.Receipts[0].Events)
}

func (a *API) boundHolder(_ context.Context, req *jsonrpc.Request, of wire.Holder) (*wire.Holder, error) {
	state, err := a.node.State()
	if err != nil {
		return nil, err
	}
	return readHolder(withoutHiddenFreezes{state, req.Binding()}, of)
}

// withoutHiddenFreezes is a state without the freezes that are hidden from the key's own accounts.
type withoutHiddenFreezes struct {
	ledger.Reader
	binding *apikey.Binding
}

func (s withoutHiddenFreezes) Get(key []byte) ([]byte, error) {
	value, err := s.Reader.Get(key)
	if err != nil || value == nil {
		return nil, err
	}
	if asset, account, ok := pairIn(key, ledger.KeyHolder); ok && s.binding.Allows(account) {
		if h, err := visible.ReadHolding(s.Reader, asset, account); err != nil || !visible.Freezes(s.binding, h) {
			return nil, err // without an approval, the record has only freezes
		}
	}
	return value, nil
}
