package native

import (
	"context"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// What the methods ask a node for, in parts: Ethereum's methods need some of them too.
//
// Methods may be called from many goroutines. An error other than those named is a failure
// of the node, but for a *NotKeptError, which any may return. What they return is not changed afterwards by either side. Lists in it
// (events, balances, transactions) are never nil, so that JSON has [] and not null.
//
// All answers are about one height, Height, which grows only after the state,
// the receipts and the history of that height can all be read: nothing is
// ever shown half done.

// Chain is what has been committed, up to Height.
type Chain interface {
	// Network is the ledger's identity.
	Network() *ledger.Network
	// Height is the highest height that everything answers for.
	Height() ledger.Height

	// Receipt, Transaction and Block answer nil for what the chain does not have.
	// Transaction also finds what is pending.
	Receipt(hash crypto.Hash) (*wire.Receipt, error)
	Transaction(hash crypto.Hash) (*Transaction, error)
	Block(height ledger.Height) (*wire.Block, error)
	BlockByHash(hash crypto.Hash) (*wire.Block, error)

	// BlockResults is what a block did; nil above Height. Height 0 is the genesis: its
	// Events are what the network began with, and it has no receipts. Cost: as
	// the block is large.
	BlockResults(height ledger.Height) (*feed.BlockResults, error)
	// ResultsAt is BlockResults of one place alone: with the receipt that stands there, or
	// with the block's own events. nil where the chain has nothing.
	ResultsAt(at ledger.Place) (*feed.BlockResults, error)
	// Raw is the bytes of a block's transactions, in order; nil for height 0 and
	// above Height.
	Raw(height ledger.Height) ([][]byte, error)
	// Places are where the chain has what concerns a subject, in
	// the order of the chain or the reverse, at most q.Limit. Cost: as many steps
	// as there are answers, wherever they lie.
	Places(q PlaceQuery) ([]ledger.Place, error)
}

// State is the ledger's state after a block.
type State interface {
	// State is the committed state at Height, for as long as it takes to answer.
	// Error: ErrCatchingUp before block 1, and while that state is too old to be read.
	State() (ledger.Reader, error)
	// StateAt is the committed state after the block at height, and that block's
	// time. Error: ErrUnknownHeight above Height, and where the state is no longer
	// kept.
	StateAt(height ledger.Height) (ledger.Reader, ledger.UnixTime, error)
	// View reads the state as it was after the block at height, which is at
	// most Height. Error: ErrUnknownHeight.
	View(height ledger.Height) (View, error)
}

// Pool is what waits on this node for a block.
type Pool interface {
	// Pending lists it.
	Pending(q PendingQuery) (*Pending, error)
	// Follow waits, not for long, until the chain up to Height has everything that a
	// block has taken out of what waits: for a moment that is in neither.
	Follow(ctx context.Context)
}

// Peers are the nodes that this one is connected with.
type Peers interface {
	// Status describes the node and its height.
	Status(ctx context.Context) (*wire.Status, error)
	// Peers lists them, by node ID. Members are left empty.
	Peers() ([]wire.Peer, error)
}

// Backend is the node as the native methods see it.
type Backend interface {
	Chain
	State
	Pool
	Peers

	// Submit hands raw to admission. It returns when the transaction is in
	// the pool or has been found there or in the chain (Verdict.Code is
	// Applied), or has been refused. Errors: ErrPoolFull, ErrAccountQuota,
	// ErrMemberQuota, ErrCatchingUp, *HaltedError.
	Submit(ctx context.Context, raw []byte) (Verdict, error)
	// WaitReceipt waits for the receipt, or for ctx.
	WaitReceipt(ctx context.Context, hash crypto.Hash) (*wire.Receipt, error)
	// ReceiptByNonce answers nil where the sender has not spent the nonce.
	ReceiptByNonce(sender crypto.Address, nonce ledger.Nonce) (*wire.Receipt, error)

	// Header is a block without what it did: its lists of events and transactions are
	// empty, and the caller's. nil above Height. Height 0 is the genesis.
	Header(height ledger.Height) (*wire.BlockContents, error)
	// SignedBlock is a whole block with the votes for it, and the caller's; nil for height 0 and
	// above Height.
	SignedBlock(height ledger.Height) (*wire.SignedBlock, error)
	// Prove is a value of the newest state whose root a header up to Height has, or
	// its absence, with a proof. Error: ErrCatchingUp while there is none.
	Prove(key []byte) (*wire.StateProof, error)
	// ReceiptProof is a transaction and what became of it, with a proof that can be
	// checked without the node; nil for what the chain up to Height does not have.
	// Errors: *NotYetProvableError, ErrBlockPruned. Cost: as the block is large.
	ReceiptProof(hash crypto.Hash) (*wire.ReceiptProof, error)
	// FullReceiptProof is that with the way from the genesis to who signed it.
	FullReceiptProof(hash crypto.Hash) (*wire.FullReceiptProof, error)
	// Validators are those that vote on the block after Height, by power, the
	// highest first, with what their last commits show. Members and targets are
	// left empty.
	Validators() (*wire.Validators, error)
}

// View is the state at one height.
type View interface {
	// Account answers nil where there is no account. Balances are complete
	// and ascend by asset.
	Account(address crypto.Address) (*wire.Account, error)
	// Member answers the member that answers for an account; zero for none.
	Member(account crypto.Address) (crypto.Address, error)
	Balance(account, asset crypto.Address) (ledger.Balance, error)
	// Asset and AssetBySymbol answer nil where there is no asset.
	Asset(asset crypto.Address) (*wire.Asset, error)
	AssetBySymbol(symbol string) (*wire.Asset, error)
	// Assets lists up to limit assets whose address is above after.
	Assets(after crypto.Address, limit int) ([]wire.Asset, error)
}

// Transaction is a transaction and where it stands.
type Transaction struct {
	Raw       []byte
	Height    ledger.Height // 0 while it is pending
	Index     uint32
	BlockHash crypto.Hash
}

// Verdict is what admission said of a transaction.
type Verdict struct {
	Hash crypto.Hash
	Code ledger.Code // Applied: it is pending or committed

	// Of the transaction that has the nonce, for CodeNonceSpent and
	// CodeDuplicateNonce, where it is known.
	HolderHash, HolderBodyHash *crypto.Hash

	// Location is the leg and address that caused a rejection. API.Admit sets it.
	Location ledger.Location
}

// The conditions that a retry, here later or on another node at once, cures. They are told to
// the client as they are.
var (
	ErrPoolFull     error = jsonrpc.KindPoolFull.Plain()
	ErrAccountQuota error = jsonrpc.KindAccountQuota.Plain()
	ErrMemberQuota  error = jsonrpc.KindMemberQuota.Plain()
	ErrCatchingUp   error = jsonrpc.KindCatchingUp.Plain()
)

// NotKeptError: the node does not have the blocks before one.
type NotKeptError struct {
	From ledger.Height // the first that it has
}

// Error implements error.
func (e *NotKeptError) Error() string {
	return fmt.Sprintf("this node has the blocks from %d on, and what was before is not in its answers", e.From)
}

// Unwrap is what the client and the feed are told.
func (e *NotKeptError) Unwrap() []error {
	return []error{jsonrpc.KindNotKept.With("%s", e.Error()), feed.ErrNotKept}
}

// ErrUnknownHeight: the height is above the chain's, or no longer kept.
var ErrUnknownHeight error = jsonrpc.KindUnknownHeight.Plain()

// HaltedError: the node runs no further block, and takes no transaction.
type HaltedError struct {
	Reason string // with what to do
}

// Error implements error.
func (e *HaltedError) Error() string { return e.Reason }

// Unwrap is what the client is told.
func (e *HaltedError) Unwrap() error { return jsonrpc.KindHalted.With("%s", e.Reason) }

// PlaceQuery says what is sought, and where. Exactly one of Account, Asset and
// Reference is set.
type PlaceQuery struct {
	// Account is an account, a member or a hold: where it is a transaction's
	// sender, or in an event.
	Account *crypto.Address
	// Asset is where events are about an asset.
	Asset *crypto.Address
	// Reference is where events have this reference (wire.SameReference).
	Reference string

	From, To   ledger.Place // the first and the last that may be answered
	Descending bool         // the last first
	Limit      int          // at least 1
}

// Concerns reports whether an event is about what is sought.
func (q *PlaceQuery) Concerns(e *ledger.Event) bool {
	switch {
	case q.Account != nil:
		for _, party := range e.Parties() {
			if party == *q.Account && !party.IsZero() {
				return true
			}
		}
		return false
	case q.Asset != nil:
		return e.Asset == *q.Asset && !e.Asset.IsZero()
	}
	return q.Reference != "" && wire.SameReference(e.SenderReference(), q.Reference)
}
