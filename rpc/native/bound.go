package native

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strconv"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The files bound*.go contain the handlers for API keys that are bound to accounts. This file has the handlers
// that read accounts, assets, holds, blocks and lists.

// takeOwnAccount takes an address, and denies the call unless the address is one of the key's accounts.
func takeOwnAccount(req *jsonrpc.Request) crypto.Address {
	account := req.Address()
	if req.Err == nil && !req.Binding().Allows(account) {
		req.Err = jsonrpc.KindBound.Plain()
	}
	return account
}

func takeOwnHolder(req *jsonrpc.Request) wire.Holder {
	return wire.Holder{Asset: req.Address(), Account: takeOwnAccount(req)}
}

func (a *API) boundBlock(_ context.Context, req *jsonrpc.Request, which blockName) (*wire.Block, error) {
	block, err := a.findBlock(which, func(height ledger.Height) (*wire.Block, error) {
		summary, err := a.node.Summary(height)
		if err != nil || summary == nil {
			return nil, err
		}
		return &summary.Block, nil
	})
	return visible.Block(req.Binding(), block), err
}

func (a *API) boundHold(_ context.Context, req *jsonrpc.Request, id crypto.Address) (*wire.OpenHold, error) {
	state, err := a.node.State()
	if err != nil {
		return nil, err
	}
	if hold, err := ownHold(req.Binding(), state, id); hold == nil {
		return nil, err
	}
	return readHold(state, id)
}

// ownHold returns an open hold, or nil if the hold does not exist or the key is not a party to it.
func ownHold(b *apikey.Binding, state ledger.Reader, id crypto.Address) (*ledger.Hold, error) {
	hold, exists, err := ledger.ReadHold(state, id)
	if err != nil || !exists || !visible.Hold(b, &hold) {
		return nil, err
	}
	return &hold, nil
}

func (a *API) boundAsset(_ context.Context, req *jsonrpc.Request, name assetName) (*wire.ShownAsset, error) {
	asset, err := a.getAsset(name)
	if err != nil || asset == nil {
		return nil, err
	}
	return new(visible.Asset(req.Binding(), *asset)), nil
}

// shownAssetPage is a wire.AssetPage whose items may be partial.
type shownAssetPage struct {
	Items []wire.ShownAsset `json:"items"`
	Next  *string           `json:"next"`
}

func (a *API) boundAssets(_ context.Context, req *jsonrpc.Request, p page[crypto.Address]) (*shownAssetPage, error) {
	all, err := a.listAssets(p)
	if err != nil {
		return nil, err
	}
	out := &shownAssetPage{make([]wire.ShownAsset, len(all.Items)), all.Next}
	for i, asset := range all.Items {
		out.Items[i] = visible.Asset(req.Binding(), asset)
	}
	return out, nil
}

// boundHistory serves the history of the key's accounts and holds. The histories of assets and references are
// denied, because searching them would take time in proportion to other accounts' payments.
func (a *API) boundHistory(_ context.Context, req *jsonrpc.Request, of subject, p page[*historyCursor]) (any, error) {
	a = a.Metered(req.Memory())
	b := req.Binding()
	if of.Account == nil {
		return nil, jsonrpc.KindBound.Plain()
	}
	if !b.Allows(*of.Account) {
		own, err := a.wasOwnHold(b, *of.Account)
		if err != nil {
			return nil, err
		}
		if !own {
			return nil, jsonrpc.KindBound.Plain()
		}
		// The events that end a hold do not name its arbiter, so the hold's ID must select them.
		b = apikey.Bind(append(slices.Clone(b.Accounts()), *of.Account)...)
	}
	return a.history(b, of.PlaceQuery, p.limit, p.after)
}

// wasOwnHold reports whether the address is the ID of a hold, open or ended, to which the key is a party. It
// checks the earliest retained event of that address.
func (a *API) wasOwnHold(b *apikey.Binding, id crypto.Address) (bool, error) {
	q := PlaceQuery{Account: &id, From: ledger.FirstPlace(0), To: ledger.LastPlace(a.node.Height()), Limit: 1}
	first, err := a.node.Places(q)
	if gone, pruned := errors.AsType[*NotKeptError](err); pruned {
		q.From = ledger.FirstPlace(gone.From)
		first, err = a.node.Places(q)
	}
	if err != nil || len(first) == 0 {
		return false, err
	}
	results, err := a.node.ResultsAt(first[0])
	if errors.Is(err, feed.ErrNotKept) { // pruned just now; the error would reveal that a stranger's address had an event
		return false, nil
	} else if err != nil || results == nil {
		return false, err
	}
	own := func(e ledger.Event) bool {
		return e.Type.Movement().UsesHold() && e.Other == id && visible.Event(b, &e)
	}
	if len(results.Receipts) == 0 {
		read, err := q.blockEvents(nil, results) // no offset is returned to the key
		if err != nil {
			return false, err
		}
		events, _, err := read(0)
		return slices.ContainsFunc(events, own), err
	}
	return slices.ContainsFunc(results.Receipts[0].Events, func(e wire.Event) bool { return own(e.Event) }), nil
}

// boundPending lists the pending transactions of one of the key's accounts. The ordinary cursor counts every
// sender's transactions, so this list is sorted by nonce, and its cursor is the first nonce of the next page.
func (a *API) boundPending(ctx context.Context, req *jsonrpc.Request, sender *crypto.Address, p page[uint64]) (any, error) {
	b := req.Binding()
	if sender == nil && len(b.Accounts()) == 1 {
		sender = &b.Accounts()[0]
	}
	if sender == nil {
		return nil, jsonrpc.KindBound.With("the API key is bound to several accounts: name one of them as the sender")
	}
	if !b.Allows(*sender) {
		return nil, jsonrpc.KindBound.Plain()
	}
	out, err := a.pending(ctx, req, sender, page[uint64]{limit: math.MaxInt32 - 1}) // the account's quota limits the list
	if err != nil {
		return nil, err
	}
	out.Total, out.Partial = len(out.Items), true
	out.Items = slices.DeleteFunc(out.Items, func(item wire.PendingItem) bool { return item.Nonce < p.after })
	slices.SortFunc(out.Items, func(x, y wire.PendingItem) int { return cmp.Compare(x.Nonce, y.Nonce) })
	if len(out.Items) > p.limit {
		out.Items, out.Next = out.Items[:p.limit], new(strconv.FormatUint(out.Items[p.limit-1].Nonce+1, 10))
	}
	for i := range out.Items {
		hideQueuePosition(&out.Items[i])
	}
	return out, nil
}

// hideQueuePosition merges the reasons that depend on other senders' transactions.
func hideQueuePosition(item *wire.PendingItem) {
	switch item.Reason {
	case wire.PendingNext, wire.PendingQueued, wire.PendingPaced, wire.PendingNew:
		item.Reason, item.Message = wire.PendingQueued, "it is waiting for a block"
	}
}
