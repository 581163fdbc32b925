// Package backend adapts a node to the JSON-RPC server (rpc.Backend). It combines data from the application, the
// committed state, the receipt index and CometBFT's stores, and takes no part in consensus.
package backend

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cometbft/cometbft/p2p"
	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/peers"
	"github.com/tallystick/tallystick/node/storage/index"
	"github.com/tallystick/tallystick/rpc"
	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Backend implements rpc.Backend, which documents its methods. It serves data up to the receipt index's
// height. The store commits each height before the index does, so the state, receipts and history at the
// index's height are all available.
type Backend struct {
	Net         *ledger.Network
	Genesis     *feed.BlockResults // block 0
	Params      ledger.Params      // the genesis parameters
	Protocol    uint64             // the protocol version at height 0
	History     History
	App         *app.Application
	Store       *store.Store
	Index       *index.Index
	Blocks      sm.BlockStore
	States      sm.Store
	Failed      func(error)        // stops the node after a disk failure or data corruption
	StartHeight ledger.Height      // of the ledger, when the node started
	Behind      func() bool        // whether the network may have newer blocks than this node
	Causes      func() wire.Causes // the problems that the status reports
	Committed   func() time.Time   // when the last block was committed
	Configured  func() []peers.Peer
	Connected   func() []p2p.Peer
	ValidatorOf func(p2p.ID) []byte
	Version     string
	NodeID      string
	Validator   []byte // consensus address

	memory *budget.Reservation // of one call or subscription, or nil; see Metered
}

// Local is a Backend as callers in the node's process see it.
type Local interface {
	rpc.Backend
	// Submit is like Admit, for a raw transaction.
	Submit(ctx context.Context, raw []byte) (native.Verdict, error)
}

func (b *Backend) Network() *ledger.Network { return b.Net }

func (b *Backend) Height() ledger.Height { return b.Index.Height() }

// Trailing reports whether blocks above Height may exist, on the network or only outside the index.
func (b *Backend) Trailing() bool { return b.Behind() || b.Height() < b.Store.Height() }

func (b *Backend) Status(context.Context) (*wire.Status, error) {
	s := &wire.Status{
		ChainID: b.Net.ChainID, NetworkID: b.Net.ID, CatchingUp: b.Behind(), Causes: b.Causes(),
		Version: b.Version, NodeID: b.NodeID, ValidatorAddress: b.Validator,
		SettlementAsset: b.Net.Settlement, Protocols: b.App.Protocols(), Halted: b.halted(), Predecessor: b.History.Predecessor,
	}
	if b.reindexing() {
		s.CatchingUp = true
		if len(s.Causes) == 0 {
			s.Causes = wire.Causes{{Name: wire.CauseReindexing, Message: "the receipt index is catching up with the stored blocks"}}
		}
	}
	s.Reason = s.Causes.String()
	block, err := b.Index.Block(b.Height())
	if err != nil || block == nil {
		return s, err
	}
	s.Height = uint64(block.Height)
	s.BlockHash = block.Hash
	s.BlockTime = uint64(block.Time)
	s.AppHash = block.Root
	earliest, err := b.earliestBlock()
	if earliest != nil {
		s.EarliestHeight, s.EarliestBlockTime = uint64(earliest.Height), uint64(earliest.Time)
	}
	return s, err
}

// reindexing reports whether the index lacks blocks from before the start, or is far behind, as during a rebuild. A client
// that searches the history for an earlier payment must not rely on such a node.
func (b *Backend) reindexing() bool {
	committed, indexed := b.Store.Height(), b.Height()
	return indexed < b.StartHeight || indexed+store.HistoryHeights <= committed
}

// earliestBlock returns the first block whose receipts are retained, or nil if there is none.
func (b *Backend) earliestBlock() (*index.BlockInfo, error) {
	for {
		base := b.Index.Base()
		block, err := b.Index.Block(base + 1)
		if block != nil || err != nil || b.Index.Base() == base { // retry if the block was just pruned
			return block, err
		}
	}
}

// halted returns why the node has halted at an upgrade, or "".
func (b *Backend) halted() string {
	if err := b.App.Outdated(); err != nil {
		return err.Error()
	}
	return ""
}

// Submit offers a transaction to the application's mempool.
func (b *Backend) Submit(ctx context.Context, raw []byte) (native.Verdict, error) {
	tx, code := ledger.Decode(b.Net, raw)
	return b.Admit(ctx, tx, code)
}

// Admit implements rpc.Backend.
func (b *Backend) Admit(ctx context.Context, tx *ledger.Tx, code ledger.Code) (native.Verdict, error) {
	if reason := b.halted(); reason != "" {
		return b.unlessCommitted(tx.Hash, &native.HaltedError{Reason: reason})
	}
	if b.Behind() {
		if _, pending := b.App.Pending(tx.Hash); pending {
			return native.Verdict{Hash: tx.Hash}, nil
		}
		return b.unlessCommitted(tx.Hash, native.ErrCatchingUp)
	}
	v, err := b.App.AdmitDecoded(tx, code)
	switch {
	case errors.Is(err, app.ErrPoolFull):
		return b.unlessCommitted(v.Hash, native.ErrPoolFull)
	case errors.Is(err, app.ErrAccountQuota):
		return b.unlessCommitted(v.Hash, native.ErrAccountQuota)
	case errors.Is(err, app.ErrMemberQuota):
		return b.unlessCommitted(v.Hash, native.ErrMemberQuota)
	case err != nil:
		return native.Verdict{}, fmt.Errorf("admission: %w", err)
	}
	return b.verdict(ctx, v)
}

// unlessCommitted rejects a transaction with the given reason, unless the transaction is already committed.
// Resubmitting a committed transaction always succeeds.
func (b *Backend) unlessCommitted(hash crypto.Hash, reason error) (native.Verdict, error) {
	_, committed, err := b.Index.Place(hash)
	if !committed && err == nil {
		err = reason
	}
	return native.Verdict{Hash: hash}, err
}

// verdict converts an admission result to a Verdict. If another transaction has used the same nonce, the
// Verdict identifies that transaction. A transaction that is already committed is never rejected, whatever
// has happened to the sender since.
func (b *Backend) verdict(ctx context.Context, a app.Admission) (native.Verdict, error) {
	v := native.Verdict{Hash: a.Hash, Code: a.Code, Added: a.Added}
	switch a.Code {
	case ledger.CodeNonceSpent, ledger.CodeNonceTooLow, ledger.CodeSenderInactive:
		if err := b.Index.WaitHeight(ctx, b.Store.Height()); err != nil {
			return native.Verdict{}, err
		}
		holder, err := b.ReceiptByNonce(a.Tx.Sender, a.Tx.Nonce)
		if a.Code != ledger.CodeNonceSpent && errors.Is(err, feed.ErrNotKept) {
			return v, nil
		}
		if err != nil || holder == nil {
			return v, err
		}
		if holder.Hash == a.Hash {
			return native.Verdict{Hash: a.Hash}, nil
		}
		v.HolderHash, v.HolderBodyHash = &holder.Hash, &holder.BodyHash
	case ledger.CodeDuplicateNonce:
		v.HolderHash, v.HolderBodyHash = &a.Holder.Hash, &a.Holder.BodyHash
	case ledger.CodeTooLarge: // too large for this node's mempool, but another node may have accepted it
		if _, committed, err := b.Index.Place(a.Hash); committed || err != nil {
			return native.Verdict{Hash: a.Hash}, err
		}
	}
	return v, nil
}

// wireReceipt converts a receipt to its API form. It returns nil if r is nil.
func wireReceipt(r *index.Receipt) *wire.Receipt {
	if r == nil {
		return nil
	}
	if shared, ok := r.Converted.Load().(*wire.Receipt); ok {
		return shared
	}
	out := &wire.Receipt{Events: []wire.Event{}}
	convertReceipt(out, r)
	r.Converted.Store(out)
	return out
}

// convertReceipt overwrites out, and reuses the memory of its events.
func convertReceipt(out *wire.Receipt, r *index.Receipt) {
	*out = wire.Receipt{
		Hash: r.Hash, BodyHash: r.BodyHash, Height: uint64(r.Height), Index: r.Index,
		BlockHash: r.BlockHash, BlockTime: uint64(r.BlockTime), Sender: r.Sender, Nonce: uint64(r.Nonce),
		Kind: r.Kind.String(), Code: uint32(r.Code), Status: "applied", Events: slices.Grow(out.Events[:0], len(r.Events))[:len(r.Events)],
	}
	if r.Code != ledger.Applied {
		out.Status, out.Message = "refused", r.Code.Info().Meaning
	}
	for i := range r.Events {
		out.Events[i].Event = r.Events[i]
	}
}

func (b *Backend) Receipt(hash crypto.Hash) (*wire.Receipt, error) {
	r, err := b.Index.Receipt(hash)
	return wireReceipt(r), err
}

// ReceiptByNonce returns NotKeptError, instead of reporting that no receipt exists, if the nonce may have been
// spent in a block that is not retained, or on the predecessor.
func (b *Backend) ReceiptByNonce(sender crypto.Address, nonce ledger.Nonce) (*wire.Receipt, error) {
	r, err := b.Index.ReceiptByNonce(sender, nonce)
	base := b.Index.Base()
	if r != nil || err != nil || base == 0 && b.Predecessor() == nil {
		return wireReceipt(r), err
	}
	account, _, err := b.Index.AccountAt(sender, base)
	if b.Index.Base() != base { // pruned in the meantime
		return b.ReceiptByNonce(sender, nonce)
	}
	if err == nil && nonce < account.NextNonce {
		err = &native.NotKeptError{From: base + 1, Predecessor: b.Predecessor()}
	}
	return nil, err
}

func (b *Backend) WaitReceipt(ctx context.Context, hash crypto.Hash) (*wire.Receipt, error) {
	r, err := b.Index.WaitReceipt(ctx, hash, b.isPending(hash))
	return wireReceipt(r), err
}

func (b *Backend) WatchReceipt(hash crypto.Hash, found func(*wire.Receipt)) (stop func(), err error) {
	return b.Index.WatchReceipt(hash, b.isPending(hash), func(r *index.Receipt) { found(wireReceipt(r)) })
}

// isPending returns a function that reports whether a transaction is in the mempool.
func (b *Backend) isPending(hash crypto.Hash) func() bool {
	return func() bool {
		_, pending := b.App.Pending(hash)
		return pending
	}
}

func (b *Backend) Transaction(hash crypto.Hash) (*native.Transaction, error) {
	at, committed, err := b.Index.Place(hash)
	if err != nil {
		return nil, err
	}
	if !committed {
		return b.pendingTransaction(hash)
	}
	block, err := b.Index.Block(at.Height)
	if err != nil {
		return nil, err
	}
	raw, err := b.RawAt(at, hash)
	if errors.Is(err, feed.ErrNotKept) { // pruned in the meantime
		return nil, nil
	}
	if err == nil && block == nil {
		err = b.fail(fmt.Errorf("the receipt index has transaction %s, but not its block %d", hash, at.Height))
	}
	if err != nil {
		return nil, err
	}
	return &native.Transaction{Raw: raw, Height: at.Height, Index: at.Index, BlockHash: block.Hash}, nil
}

// pendingTransaction returns nil if the transaction is not in the mempool.
func (b *Backend) pendingTransaction(hash crypto.Hash) (*native.Transaction, error) {
	raw, pending := b.App.Pending(hash)
	if err := b.memory.Fit(transactionFactor * len(raw)); err != nil || !pending {
		return nil, err
	}
	return &native.Transaction{Raw: raw}, nil
}

const (
	// maxIndexLag is the maximum number of blocks by which the index normally trails the state. A larger lag
	// means that the index is being rebuilt.
	maxIndexLag = 4
	// indexTimeout limits how long Follow waits for the index.
	indexTimeout = time.Second
)

func (b *Backend) Follow(ctx context.Context) {
	b.awaitIndex(ctx, b.Store.Height(), maxIndexLag, indexTimeout)
}

// awaitIndex waits until the index reaches the height `top`, unless it trails by more than maxLag blocks.
func (b *Backend) awaitIndex(ctx context.Context, top, maxLag ledger.Height, timeout time.Duration) {
	if top > b.Height()+maxLag {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_ = b.Index.WaitHeight(ctx, top) // on timeout, the caller serves the current index height
}

// checkRetained returns NotKeptError if a block is not retained. Call it after a read, because the block
// may be pruned during the read.
func (b *Backend) checkRetained(height ledger.Height) error {
	if base := b.Index.Base(); height > 0 && height <= base {
		return &native.NotKeptError{From: base + 1}
	}
	return nil
}

func (b *Backend) WaitHeight(ctx context.Context, height ledger.Height) error {
	return b.Index.WaitHeight(ctx, height)
}

func (b *Backend) BlockResults(height ledger.Height) (*feed.BlockResults, error) {
	if height == 0 {
		return b.Genesis, nil
	}
	results, err := b.results(height)
	if err := b.checkRetained(height); err != nil {
		return nil, err
	}
	return results, err
}

func (b *Backend) results(height ledger.Height) (*feed.BlockResults, error) {
	block, err := b.Index.Block(height)
	if err != nil || block == nil {
		return nil, err
	}
	receipts, err := b.Index.Receipts(height)
	if err != nil {
		return nil, err
	}
	out := &feed.BlockResults{Height: height, Hash: block.Hash, Time: block.Time}
	for _, r := range receipts {
		out.Receipts = append(out.Receipts, wireReceipt(r))
	}
	out.Events, err = b.Index.BlockEvents(height)
	return out, err
}

// fail stops the node because of err, and returns err.
func (b *Backend) fail(err error) error {
	b.Failed(err)
	return err
}

// hash32 converts a CometBFT hash. An empty hash becomes zero.
func hash32(b []byte) (h crypto.Hash) {
	copy(h[:], b)
	return h
}
