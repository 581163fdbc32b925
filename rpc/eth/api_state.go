package eth

import (
	"context"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

func (a *API) blockNumber(_ context.Context, _ *jsonrpc.Request) (any, error) {
	return hexutil.Uint64(a.node.Height()), nil
}

func (a *API) viewOf(id BlockID) (native.View, error) {
	height, err := a.needHeight(id)
	if err != nil {
		return nil, err
	}
	return a.node.View(height)
}

func (a *API) getBalance(address crypto.Address, id BlockID) (balance hexutil.U256, err error) {
	view, err := a.viewOf(id)
	if err != nil {
		return balance, err
	}
	net := a.node.Network()
	has, err := holding(view, address, net.Settlement)
	return hexutil.U256(*Wei(net, has)), err
}

// The `holding` function returns an account's available plus held balance of an asset. The sum cannot overflow,
// because an asset's whole supply fits in an Amount.
func holding(view native.View, account, asset crypto.Address) (ledger.Amount, error) {
	b, err := view.Balance(account, asset)
	if err != nil {
		return ledger.Amount{}, err
	}
	sum, _ := b.Available.Add(b.Held)
	return sum, nil
}

// holdingIn is like holding, but reads a ledger.Reader instead of a View.
func holdingIn(state ledger.Reader, account, asset crypto.Address) (ledger.Amount, error) {
	raw, err := state.Get(ledger.KeyBalance(account, asset))
	if err != nil {
		return ledger.Amount{}, err
	}
	b, err := ledger.DecodeBalance(raw)
	sum, _ := b.Available.Add(b.Held)
	return sum, err
}

// getTransactionCount implements eth_getTransactionCount, which returns the
// next nonce that a wallet should use. Nonces can be spent in any order, so the result is the highest spent
// nonce plus one. With "pending", it also skips the nonces of transactions pending on this node.
func (a *API) getTransactionCount(ctx context.Context, _ *jsonrpc.Request, address crypto.Address, id BlockID) (any, error) {
	height, err := a.needHeight(id)
	if err != nil {
		return nil, err
	}
	if id.Pending {
		next, err := a.nextUnused(ctx, address)
		return hexutil.Uint64(next), err
	}
	next, err := a.nextNonce(address, height, id)
	return hexutil.Uint64(next), err
}

// nextNonce returns an account's highest spent nonce plus one.
func (a *API) nextNonce(address crypto.Address, height ledger.Height, id BlockID) (uint64, error) {
	if id.Latest && height > 0 {
		state, err := a.node.State()
		if err != nil {
			return 0, err
		}
		nonces, err := native.NonceWindow(state, address)
		return uint64(nonces.Next), err
	}
	view, err := a.node.View(height)
	if err != nil {
		return 0, err
	}
	account, err := view.Account(address)
	if err != nil || account == nil {
		return 0, err
	}
	return account.NextNonce, nil
}

// maxPendingPerAccount bounds the number of pending transactions of one account: it is
// the size of the nonce window.
const maxPendingPerAccount = ledger.WindowAbove + ledger.WindowBelow

// nextUnused returns the first nonce that is above the account's highest spent nonce and is not used by a
// pending transaction on this node. It reads the mempool before the state, so that a transaction committed in
// between is never missed.
func (a *API) nextUnused(ctx context.Context, sender crypto.Address) (uint64, error) {
	waiting, err := a.node.Pending(native.PendingQuery{Sender: &sender, Limit: maxPendingPerAccount})
	if err != nil {
		return 0, err
	}
	a.node.Follow(ctx)
	next, err := a.nextNonce(sender, a.node.Height(), Latest)
	if err != nil {
		return 0, err
	}
	taken := make(map[ledger.Nonce]bool, len(waiting.Items))
	for _, item := range waiting.Items {
		taken[item.Tx.Nonce] = true
	}
	for taken[ledger.Nonce(next)] {
		next++
	}
	return next, nil
}

func (a *API) getCode(address crypto.Address, id BlockID) (wire.Bytes, error) {
	view, err := a.viewOf(id)
	if err != nil {
		return nil, err
	}
	asset, err := view.Asset(address)
	if err != nil || asset == nil {
		return wire.Bytes{}, err
	}
	return Code, nil
}

// getStorageAt always returns a zero word, because there are no contracts.
func (a *API) getStorageAt(_ crypto.Address, _ string, id BlockID) (word crypto.Hash, err error) {
	_, err = a.needHeight(id)
	return word, err
}

// erc20 presents an asset as an ERC-20 token at one height.
type erc20 struct {
	*wire.Asset
	view   native.View
	node   native.State // for allowances, which a view does not have
	height ledger.Height
}

// tokenAt returns the asset at an address, or nil if there is none.
func (a *API) tokenAt(height ledger.Height, address crypto.Address) (*erc20, error) {
	view, err := a.node.View(height)
	if err != nil {
		return nil, err
	}
	asset, err := view.Asset(address)
	if err != nil || asset == nil {
		return nil, err
	}
	return &erc20{asset, view, a.node, height}, nil
}
