package native

import (
	"context"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// These interfaces are what the methods need from a node. They are split up
// because the Ethereum methods use only some of them.
//
// Methods must be safe for concurrent use. Any method may return a
// *NotKeptError; any other undocumented error is an internal failure. Neither the node nor the caller may
// modify a value once it has been returned. Lists in results (events, balances, transactions) are never nil, so
// that they encode as [] instead of null.
//
// All results reflect one height, Height, which advances only after the state,
// receipts and history of that height are all readable. A partly processed
// block is never visible.

// Chain reads the committed blocks up to Height.
type Chain interface {
	// Network returns the ledger's identity.
	Network() *ledger.Network
	// Height returns the highest height that all methods can serve.
	Height() ledger.Height

	// Receipt, Transaction and Block return nil if the chain does not have the
	// object. Transaction also finds pending transactions.
	Receipt(hash crypto.Hash) (*wire.Receipt, error)
	Transaction(hash crypto.Hash) (*Transaction, error)
	Block(height ledger.Height) (*wire.Block, error)
	// Summary is like Block, but reads no transactions. The caller owns the result.
	Summary(height ledger.Height) (*BlockSummary, error)
	// HeightOf finds a block by its hash. ok is false if there is none.
	HeightOf(block crypto.Hash) (height ledger.Height, ok bool, err error)

	// BlockResults returns a block's results, or nil above Height. Height 0 is
	// the genesis: its Events describe the initial state, and it has no receipts.
	// On a successor network, Opening replaces those Events.
	// The cost is proportional to the block's size.
	BlockResults(height ledger.Height) (*feed.BlockResults, error)
	// ResultsAt is like BlockResults, but returns only the receipt or the
	// block-level events at one position. It returns nil if there is nothing
	// there, and a *NotKeptError if the block is pruned.
	ResultsAt(at ledger.Place) (*feed.BlockResults, error)
	// ScanReceipts visits a block's receipts from index `from` up to but excluding `to`, until visit returns false.
	// The block and those receipts must exist, and `to` may be WholeBlock. Each receipt is valid only during its visit.
	ScanReceipts(height ledger.Height, from, to int, visit func(*wire.Receipt) bool) error
	// SkimReceipts is a cheaper scan of the first n receipts. It passes only the result code, and the number of events
	// that change the owner of funds or that `also` accepts.
	SkimReceipts(height ledger.Height, n int, also func(*ledger.Event) bool, visit func(code ledger.Code, events uint32)) error
	// Raw returns the bytes of a block's first n transactions, which must exist, or of all if n is WholeBlock. It returns
	// nil if height is 0 or greater than Height.
	Raw(height ledger.Height, n int) ([][]byte, error)
	// RawAt returns the bytes of the transaction whose receipt has this position and hash.
	RawAt(at ledger.Place, hash crypto.Hash) ([]byte, error)
	// Places returns up to q.Limit chain positions that involve the query's account, asset or reference, in
	// chain order or in reverse. The cost depends on the number of results, not on their heights.
	Places(q PlaceQuery) ([]ledger.Place, error)
}

// WholeBlock stands for the number of transactions in a block.
const WholeBlock = -1

// BlockSummary is a block with an empty list of transactions.
type BlockSummary struct {
	wire.Block
	Count int // the number of transactions
}

// State reads the ledger's state after a block.
type State interface {
	// State returns the committed state at Height, which stays valid for one RPC call. It returns ErrCatchingUp
	// before block 1. It also returns ErrCatchingUp if Height lags the last committed block so far that the
	// state at Height has been discarded.
	State() (ledger.Reader, error)
	// StateAt returns the committed state after the block at height, and that
	// block's time. It returns ErrUnknownHeight above Height, or if the state is
	// pruned.
	StateAt(height ledger.Height) (ledger.Reader, ledger.UnixTime, error)
	// ProtocolAt returns the protocol version in the header of the block at height, which is from 1 to Height. It
	// does not need the block's state. If the validators skipped an upgrade at that height, the version is the
	// skipped one.
	ProtocolAt(height ledger.Height) (uint64, error)
	// View opens the state after the block at height, which is at most Height. It
	// returns ErrUnknownHeight if that state is unavailable.
	View(height ledger.Height) (View, error)
}

// Pool is this node's mempool.
type Pool interface {
	// Pending lists pending transactions.
	Pending(q PendingQuery) (*Pending, error)
	// Follow waits briefly until Height covers every transaction that a block has removed from the mempool.
	// Until then, such a transaction is visible neither in the mempool nor in the chain.
	Follow(ctx context.Context)
}

// Peers describes this node and its connected peers.
type Peers interface {
	// Status describes the node and its height.
	Status(ctx context.Context) (*wire.Status, error)
	// Peers lists the peers, sorted by node ID. The member fields are left empty.
	Peers() ([]wire.Peer, error)
	// MissingPeers lists the configured peers that are not among the connected ones, in the same way.
	MissingPeers(connected []wire.Peer) []wire.MissingPeer
}

// DebitVisitor receives a transaction's position, sender and events. The events are valid only during the call.
type DebitVisitor func(at ledger.Place, sender crypto.Address, events []ledger.Event) (more bool)

// Backend is the interface to the node that the native methods need.
type Backend interface {
	Chain
	State
	Pool
	Peers

	// Predecessor returns the network that this network continues, or nil if there is none.
	Predecessor() *ledger.Predecessor
	// HeightSince returns the first height whose block time is at least since, which is Height+1 if there is none. It
	// returns 1 if that block may have been pruned.
	HeightSince(since ledger.UnixTime) (ledger.Height, error)
	// ScanDebits visits the transactions at positions that Places has listed, until visit returns false. It may pass no
	// events if another account sent the transaction, and it has no leg from this one.
	ScanDebits(account crypto.Address, places []ledger.Place, visit DebitVisitor) error
	// HoldHistory implements ledger.HoldHistory as the mempool does. Pruned or unreadable history counts as empty.
	HoldHistory(addresses []crypto.Address) int
	// Admit offers the results of ledger.Decode to the mempool, and returns once it is accepted or rejected. Verdict.Code
	// is Applied if the transaction entered the mempool, was already pending, or was already committed. Errors:
	// ErrPoolFull, ErrAccountQuota, ErrMemberQuota, ErrCatchingUp, *HaltedError.
	Admit(ctx context.Context, tx *ledger.Tx, code ledger.Code) (Verdict, error)
	// WaitReceipt waits for the receipt, or until ctx ends.
	WaitReceipt(ctx context.Context, hash crypto.Hash) (*wire.Receipt, error)
	// WatchReceipt calls found as soon as the receipt exists. If it already exists, WatchReceipt calls found before
	// it returns. found must not block or use the backend, and can be called more than once. Unless there is an
	// error, call stop to end the watch.
	WatchReceipt(hash crypto.Hash, found func(*wire.Receipt)) (stop func(), err error)
	// ReceiptByNonce returns nil if the sender has not spent the nonce. It returns a *NotKeptError if the nonce may
	// have been spent in a pruned block or on the predecessor.
	ReceiptByNonce(sender crypto.Address, nonce ledger.Nonce) (*wire.Receipt, error)
	// FindPayment finds the sender's earliest applied, or else latest pending, transaction that has an idempotency tag and the
	// content hash. If the node cannot rule one out, the error is ErrCatchingUp, ErrIndexing or a *HaltedError.
	FindPayment(ctx context.Context, sender crypto.Address, content crypto.Hash) (*wire.FoundPayment, error)

	// Header returns a block with empty lists of events and transactions, or nil
	// above Height. Height 0 is the genesis. The caller owns the result.
	Header(height ledger.Height) (*wire.BlockContents, error)
	// SignedBlock returns a whole block with the votes for it, or nil if height is 0 or greater than Height.
	// The caller owns the result.
	SignedBlock(height ledger.Height) (*wire.SignedBlock, error)
	// Prove returns a state value with its proof, or a proof that the value is absent. It uses the latest state
	// whose root appears in a block header at or below Height. If no such state exists yet, it returns
	// ErrCatchingUp.
	Prove(key []byte) (*wire.StateProof, error)
	// ReceiptProof returns a transaction and its outcome with a proof that can be
	// verified without the node, or nil if the chain up to Height does not
	// contain it. Errors: *NotYetProvableError, ErrBlockPruned. The cost is
	// proportional to the block's size.
	ReceiptProof(hash crypto.Hash) (*wire.ReceiptProof, error)
	// FullReceiptProof is like ReceiptProof, but also links the signing
	// validators to the genesis.
	FullReceiptProof(hash crypto.Hash) (*wire.FullReceiptProof, error)
	// Validators returns the validators of the block after Height, in descending
	// order of power, with their participation in recent commits. The member and target power fields are left
	// empty.
	Validators() (*wire.Validators, error)
}

// View is the state at one height.
type View interface {
	// Account returns nil if the account does not exist.
	Account(address crypto.Address) (*wire.AccountInfo, error)
	// Balances lists an account's nonzero balances of the assets whose address is greater than `after`. It
	// examines at most limit assets, so a page can be short even if another follows.
	Balances(account, after crypto.Address, limit int) (*wire.BalancePage, error)
	// Member returns the member that sponsors an account, or zero if there is
	// none.
	Member(account crypto.Address) (crypto.Address, error)
	Balance(account, asset crypto.Address) (ledger.Balance, error)
	// Asset and AssetBySymbol return nil if the asset does not exist.
	Asset(asset crypto.Address) (*wire.Asset, error)
	AssetBySymbol(symbol string) (*wire.Asset, error)
	// Assets lists up to limit assets, starting with the first whose address is greater than `after`.
	Assets(after crypto.Address, limit int) ([]wire.Asset, error)
}

// Transaction is a transaction and its position in the chain.
type Transaction struct {
	Raw       []byte
	Height    ledger.Height // 0 while it is pending
	Index     uint32
	BlockHash crypto.Hash
}

// Verdict is the result of admission for a transaction.
type Verdict struct {
	Hash crypto.Hash
	Code ledger.Code // Applied: it is pending or committed
	// Added is true if this submission added the transaction to the mempool, and false if it was resent.
	Added bool

	// For CodeNonceSpent and CodeDuplicateNonce, HolderHash and HolderBodyHash identify the transaction that
	// already uses the nonce, if that transaction is known.
	HolderHash, HolderBodyHash *crypto.Hash

	// Tx is the transaction as far as it could be decoded. It must not be modified if it was accepted. API.Admit sets it.
	Tx *ledger.Tx
	// Location is the leg and address that caused a rejection. API.Admit sets it.
	Location ledger.Location
	// UpgradeHint is the result of the function UpgradeHint if the protocol version caused a rejection, and otherwise
	// empty. API.Admit sets it.
	UpgradeHint string
}

// Accepted reports whether the transaction is pending or committed. The transaction that uses the nonce can be
// this same one, and resending the same bytes is not an error.
func (v *Verdict) Accepted() bool {
	return v.Code == ledger.Applied || v.HolderHash != nil && *v.HolderHash == v.Hash
}

// These errors are temporary: a retry can succeed later, or immediately on another node. The client receives
// them unchanged.
var (
	ErrPoolFull     error = jsonrpc.KindPoolFull.Plain()
	ErrAccountQuota error = jsonrpc.KindAccountQuota.Plain()
	ErrMemberQuota  error = jsonrpc.KindMemberQuota.Plain()
	ErrCatchingUp   error = jsonrpc.KindCatchingUp.Plain()
	ErrIndexing     error = jsonrpc.KindIndexing.Plain()
)

// NotKeptError means that the node does not have the blocks before From.
type NotKeptError struct {
	From ledger.Height // the earliest block that it has
	// Predecessor is set if the missing blocks include those of a predecessor network.
	Predecessor *ledger.Predecessor
}

// Error implements error.
func (e *NotKeptError) Error() string {
	text := fmt.Sprintf("this node retains only the blocks from height %d onwards", e.From)
	if e.Predecessor != nil {
		text += fmt.Sprintf(", and no blocks of the predecessor network %q", e.Predecessor.NetworkID)
	}
	return text
}

// where describes the missing blocks, as the end of a sentence.
func (e *NotKeptError) where() string {
	pruned := fmt.Sprintf("before block %d, the earliest that this node retains", e.From)
	if e.Predecessor == nil {
		return pruned
	}
	earlier := fmt.Sprintf("on the predecessor network %q", e.Predecessor.NetworkID)
	if e.onlyPredecessor() {
		return earlier
	}
	return pruned + ", or " + earlier
}

// onlyPredecessor reports whether the node has every block of its own network.
func (e *NotKeptError) onlyPredecessor() bool { return e.Predecessor != nil && e.From <= 1 }

// Unwrap returns the errors that the client and the feed receive.
func (e *NotKeptError) Unwrap() []error {
	public := jsonrpc.KindNotKept.With("%s", e.Error())
	public.Data.EarliestHeight = uint64(e.From)
	if e.onlyPredecessor() {
		public.Data.OnlyPredecessor, public.Data.Hint = true, wire.PredecessorHint
	}
	return []error{public, feed.ErrNotKept}
}

// ErrUnknownHeight means that the height has not been reached yet, or has been pruned.
var ErrUnknownHeight error = jsonrpc.KindUnknownHeight.Plain()

// HaltedError means that the node executes no more blocks and accepts no
// transactions.
type HaltedError struct {
	Reason string // includes what to do
}

// Error implements error.
func (e *HaltedError) Error() string { return e.Reason }

// Unwrap returns the error that the client receives.
func (e *HaltedError) Unwrap() error { return jsonrpc.KindHalted.With("%s", e.Reason) }

// PlaceQuery requests the history of an account, asset or reference within a range of chain positions. Exactly
// one of Account, Asset and Reference is set.
type PlaceQuery struct {
	// Account matches an account, member or hold that is a transaction's sender
	// or appears in an event.
	Account *crypto.Address
	// Asset matches events about an asset. If Account is also set, Asset instead restricts the account's history to
	// the positions that may have transferred the asset from the account, and Descending must be set. The zero address
	// then stands for any asset.
	Asset *crypto.Address
	// Reference matches events with this reference (wire.SameReference).
	Reference string

	From, To   ledger.Place // the range, inclusive
	Descending bool         // newest first
	Limit      int          // at least 1
}

// subject returns the query's account, asset or reference.
func (q *PlaceQuery) subject() feed.Subject {
	return feed.Subject{Account: q.Account, Asset: q.Asset, Reference: q.Reference}
}

// Concerns reports whether an event involves the query's account, asset or reference.
func (q *PlaceQuery) Concerns(e *ledger.Event) bool {
	switch {
	case q.Account != nil:
		parties := e.Parties()
		return !q.Account.IsZero() && slices.Contains(parties[:], *q.Account)
	case q.Asset != nil:
		return e.Asset == *q.Asset && !e.Asset.IsZero()
	}
	return q.Reference != "" && wire.SameReference(e.SenderReference(), q.Reference)
}
