package native

import (
	"context"
	"math"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// API implements the ledger_* methods.
type API struct {
	node Backend
	*Follower
}

// New returns the API for a node. f must be a feed of the same chain. Waiting calls end when the stopping
// context is cancelled.
func New(stopping context.Context, node Backend, f *feed.Feed) *API {
	return &API{node, &Follower{Feed: f, MaxBehind: 512, Progress: 10 * time.Second, Stopping: stopping}}
}

func (a *API) getTransaction(ctx context.Context, req *jsonrpc.Request, hash crypto.Hash) (any, error) {
	a = a.Metered(req.Memory())
	found, err := a.FindTransaction(ctx, hash)
	if err != nil || found == nil {
		return nil, err
	}
	return describe(a.node.Network(), found), nil
}

func (a *API) getReceipt(_ context.Context, req *jsonrpc.Request, hash crypto.Hash) (*wire.Receipt, error) {
	return a.Metered(req.Memory()).node.Receipt(hash)
}

func (a *API) getReceiptByNonce(_ context.Context, req *jsonrpc.Request, sender crypto.Address, nonce ledger.Nonce) (*wire.Receipt, error) {
	return a.Metered(req.Memory()).node.ReceiptByNonce(sender, nonce)
}

// FindTransaction returns a committed or pending transaction, or nil if the transaction is neither. It also
// finds a transaction that is moving from the mempool into a block.
func (a *API) FindTransaction(ctx context.Context, hash crypto.Hash) (*Transaction, error) {
	found, err := a.node.Transaction(hash)
	if found != nil || err != nil {
		return found, err
	}
	a.node.Follow(ctx)
	return a.node.Transaction(hash)
}

// describe decodes a transaction for display. It returns nil for undecodable
// bytes, which can appear in a block but have no effect.
func describe(net *ledger.Network, found *Transaction) *wire.Transaction {
	tx, code := ledger.Decode(net, found.Raw)
	if code != ledger.Applied {
		return nil
	}
	tx.RecoverSigners() // on failure the signers stay unknown
	out := &wire.Transaction{
		Hash: tx.Hash, BodyHash: tx.BodyHash, Envelope: tx.Envelope.String(), Tx: tx.Body,
		Signatures: make([]wire.Signature, len(tx.Signatures)), Raw: found.Raw,
	}
	for i, s := range tx.Signatures {
		out.Signatures[i] = wire.Signature{Scheme: uint8(s.Scheme), Signature: s.Signature[:]}
		if i < len(tx.Signers) {
			out.Signatures[i].Signer = &tx.Signers[i]
		}
	}
	if found.Height != 0 {
		out.Height = new(uint64(found.Height))
		out.Index = new(found.Index)
		out.BlockHash = new(found.BlockHash)
	}
	return out
}

// getBlock returns a block by hash or height. It returns nil for an unknown hash, and an error for an unknown
// height.
func (a *API) getBlock(_ context.Context, req *jsonrpc.Request, which blockName) (*wire.Block, error) {
	return a.findBlock(which, a.Metered(req.Memory()).node.Block)
}

// findBlock implements getBlock with the given way to read a block.
func (a *API) findBlock(which blockName, read func(ledger.Height) (*wire.Block, error)) (*wire.Block, error) {
	if which.hash != nil {
		height, ok, err := a.node.HeightOf(*which.hash)
		if err != nil || !ok {
			return nil, err
		}
		return read(height)
	}
	height, err := a.reached(which.height)
	if err != nil {
		return nil, err
	}
	found, err := read(height)
	if err == nil && found == nil {
		err = jsonrpc.KindUnknownHeight.With("block %d is not available: the chain starts at block 1, and this node may have pruned early blocks", height)
	}
	return found, err
}

func unknownHeight(height, top ledger.Height) *jsonrpc.Error {
	return jsonrpc.KindUnknownHeight.With("height %d does not exist yet: the latest height is %d", height, top)
}

// reached returns the requested height, or the latest height if `asked` is nil. A height above the latest is an
// error.
func (a *API) reached(asked *ledger.Height) (ledger.Height, error) {
	top := a.node.Height()
	if asked == nil {
		return top, nil
	}
	if *asked > top {
		return 0, unknownHeight(*asked, top)
	}
	return *asked, nil
}

// view opens the state at the height `asked`, or the latest state if `asked` is nil.
func (a *API) view(asked *ledger.Height) (View, error) {
	height, err := a.reached(asked)
	if err != nil {
		return nil, err
	}
	return a.node.View(height)
}

// readAccount returns an account, or nil, and the view that it was read from. If a height is given, it omits whether the
// account can act, so that the answer does not depend on which states the node retains.
func (a *API) readAccount(address crypto.Address, asked *ledger.Height) (*wire.AccountInfo, View, error) {
	height, err := a.reached(asked)
	if err != nil {
		return nil, nil, err
	}
	view, err := a.node.View(height)
	if err != nil {
		return nil, nil, err
	}
	account, err := view.Account(address)
	if err == nil && account != nil && asked == nil {
		account, err = a.withCanAct(*account, height)
	}
	return account, view, err
}

func (a *API) getAccount(address crypto.Address, height *ledger.Height) (*wire.Account, error) {
	account, view, err := a.readAccount(address, height)
	if err != nil || account == nil {
		return nil, err
	}
	balances, err := view.Balances(address, crypto.Address{}, math.MaxInt)
	if err != nil {
		return nil, err
	}
	return account.WithBalances(balances.Items), nil
}

func (a *API) getAccountInfo(address crypto.Address, height *ledger.Height) (*wire.AccountInfo, error) {
	account, _, err := a.readAccount(address, height)
	return account, err
}

func (a *API) listBalances(address crypto.Address, p page[crypto.Address], height *ledger.Height) (*wire.BalancePage, error) {
	view, err := a.view(height)
	if err != nil {
		return nil, err
	}
	return view.Balances(address, p.after, p.limit)
}

func (a *API) getBalance(address, asset crypto.Address, height *ledger.Height) (out wire.Balance, err error) {
	view, err := a.view(height)
	if err != nil {
		return out, err
	}
	balance, err := view.Balance(address, asset)
	return wire.Balance{Available: balance.Available, Held: balance.Held}, err
}

func (a *API) getAsset(name assetName) (*wire.Asset, error) {
	view, err := a.view(nil)
	if err != nil {
		return nil, err
	}
	if name.symbol != "" {
		return view.AssetBySymbol(name.symbol)
	}
	return view.Asset(name.address)
}

// listAssets reads one extra item to find out whether this is the last page.
func (a *API) listAssets(p page[crypto.Address]) (*wire.AssetPage, error) {
	view, err := a.view(nil)
	if err != nil {
		return nil, err
	}
	items, err := view.Assets(p.after, p.limit+1)
	if err != nil {
		return nil, err
	}
	if items == nil {
		items = []wire.Asset{}
	}
	out := &wire.AssetPage{Items: items}
	if len(items) > p.limit {
		out.Items = items[:p.limit]
		out.Next = new(items[p.limit-1].Asset.String())
	}
	return out, nil
}
