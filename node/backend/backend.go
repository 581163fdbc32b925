// Package backend is the node as its readers see it: what the JSON-RPC (rpc.Backend), the
// receipt index (index.Source) and an explorer in the same process (explorer.Source) ask for.
// It joins what the application, the committed state, the receipt index and CometBFT's stores
// each know, and takes no part in consensus.
package backend

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cometbft/cometbft/p2p"
	sm "github.com/cometbft/cometbft/state"
	cmttypes "github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/index"
	"github.com/tallystick/tallystick/rpc"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Backend is the node as the RPC sees it. Every answer is about the height
// that the receipt index has reached: the store has committed that height
// before, so state, receipts and history of it are all there.
type Backend struct {
	Net       *ledger.Network
	Genesis   *feed.BlockResults // what the network began with
	Params    ledger.Params      // likewise
	History   History
	App       *app.Application
	Store     *store.Store
	Index     *index.Index
	Blocks    sm.BlockStore
	States    sm.Store
	Failed    func(error)      // why the node must not go on: its disk or what it holds is damaged
	Behind    func() bool      // whether the network may have newer blocks than this node
	Explain   func() string    // how the node stands, for people
	Committed func() time.Time // when the last block was
	Connected func() []p2p.Peer
	Version   string
	NodeID    string
	Validator []byte // consensus address
}

var _ rpc.Backend = (*Backend)(nil)

func (b *Backend) Network() *ledger.Network { return b.Net }

func (b *Backend) Height() ledger.Height { return b.Index.Height() }

func (b *Backend) Status(context.Context) (*wire.Status, error) {
	s := &wire.Status{
		ChainID: b.Net.ChainID, NetworkID: b.Net.ID, CatchingUp: b.Behind(), Reason: b.Explain(),
		Version: b.Version, NodeID: b.NodeID, ValidatorAddress: b.Validator,
		SettlementAsset: b.Net.Settlement, Protocols: b.App.Protocols(), Halted: b.halted(),
	}
	block, err := b.Index.Block(b.Height())
	if err != nil || block == nil {
		return s, err
	}
	s.Height, s.BlockHash, s.BlockTime, s.AppHash = uint64(block.Height), block.Hash, uint64(block.Time), block.Root
	earliest, err := b.earliestBlock()
	if earliest != nil {
		s.EarliestHeight, s.EarliestBlockTime = uint64(earliest.Height), uint64(earliest.Time)
	}
	return s, err
}

// earliestBlock returns the first block whose receipts are retained, or nil if there is none.
func (b *Backend) earliestBlock() (*index.BlockInfo, error) {
	for {
		base := b.Index.Base()
		block, err := b.Index.Block(base + 1)
		if block != nil || err != nil || b.Index.Base() == base { // otherwise it was just pruned
			return block, err
		}
	}
}

// halted is why the node runs no further block; empty while it does.
func (b *Backend) halted() string {
	if err := b.App.Outdated(); err != nil {
		return err.Error()
	}
	return ""
}

// Submit hands raw to the application, where it waits for a block if it may.
func (b *Backend) Submit(ctx context.Context, raw []byte) (native.Verdict, error) {
	if reason := b.halted(); reason != "" {
		return b.unlessCommitted(crypto.Keccak256(raw), &native.HaltedError{Reason: reason})
	}
	if b.Behind() {
		hash := crypto.Keccak256(raw)
		if _, pending := b.App.Pending(hash); pending {
			return native.Verdict{Hash: hash}, nil
		}
		return b.unlessCommitted(hash, native.ErrCatchingUp)
	}
	v, err := b.App.Admit(raw)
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

// unlessCommitted answers for bytes that cannot be taken now: the reason, but
// none for those that are committed, which may be sent again at any time.
func (b *Backend) unlessCommitted(hash crypto.Hash, reason error) (native.Verdict, error) {
	_, committed, err := b.Index.Place(hash)
	if !committed && err == nil {
		err = reason
	}
	return native.Verdict{Hash: hash}, err
}

// verdict adds the transaction that holds the nonce to an admission. Bytes that are
// already committed are never rejected, whatever has happened to the sender since.
func (b *Backend) verdict(ctx context.Context, a app.Admission) (native.Verdict, error) {
	v := native.Verdict{Hash: a.Hash, Code: a.Code}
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
	case ledger.CodeTooLarge: // for this node's mempool; another node may have accepted it
		if _, committed, err := b.Index.Place(a.Hash); committed || err != nil {
			return native.Verdict{Hash: a.Hash}, err
		}
	}
	return v, nil
}

func (b *Backend) Receipt(hash crypto.Hash) (*wire.Receipt, error) { return b.Index.Receipt(hash) }

// ReceiptByNonce implements native.Backend. A nonce that may have been spent before this node
// begins is not called free.
func (b *Backend) ReceiptByNonce(sender crypto.Address, nonce ledger.Nonce) (*wire.Receipt, error) {
	r, err := b.Index.ReceiptByNonce(sender, nonce)
	base := b.Index.Base()
	if r != nil || err != nil || base == 0 {
		return r, err
	}
	account, _, err := b.Index.AccountAt(sender, base)
	if b.Index.Base() != base { // the state at that height has gone meanwhile
		return b.ReceiptByNonce(sender, nonce)
	}
	if err == nil && nonce < account.NextNonce {
		err = &native.NotKeptError{From: base + 1}
	}
	return nil, err
}

func (b *Backend) WaitReceipt(ctx context.Context, hash crypto.Hash) (*wire.Receipt, error) {
	return b.Index.WaitReceipt(ctx, hash, func() bool {
		_, pending := b.App.Pending(hash)
		return pending
	})
}

func (b *Backend) Transaction(hash crypto.Hash) (*native.Transaction, error) {
	at, committed, err := b.Index.Place(hash)
	if err != nil {
		return nil, err
	}
	if !committed {
		if raw, pending := b.App.Pending(hash); pending {
			return &native.Transaction{Raw: raw}, nil
		}
		return nil, nil
	}
	_, block, err := b.load(at.Height)
	if errors.Is(err, feed.ErrNotKept) { // it was removed meanwhile
		return nil, nil
	}
	if err == nil && int(at.Index) >= len(block.Txs) {
		err = b.damage(fmt.Errorf("block %d has no transaction %d, which is indexed", at.Height, at.Index))
	}
	if err != nil {
		return nil, err
	}
	return &native.Transaction{Raw: block.Txs[at.Index], Height: at.Height, Index: at.Index, BlockHash: hash32(block.Hash())}, nil
}

const (
	// indexLag is how many blocks the index can be behind the state as a matter of
	// course. One that is further behind is being made anew.
	indexLag = 4
	// indexPatience bounds the wait for it.
	indexPatience = time.Second
)

func (b *Backend) Follow(ctx context.Context) {
	top := b.Store.Height()
	if top > b.Height()+indexLag {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, indexPatience)
	defer cancel()
	_ = b.Index.WaitHeight(ctx, top) // in vain: then the answer is about the height that there is
}

func (b *Backend) BlockByHash(hash crypto.Hash) (*wire.Block, error) {
	height, ok, err := b.Index.HeightOf(hash)
	if err != nil || !ok {
		return nil, err
	}
	return b.Block(height)
}

// kept refuses a block that this node does not have.
func (b *Backend) kept(height ledger.Height) error {
	if base := b.Index.Base(); height > 0 && height <= base {
		return &native.NotKeptError{From: base + 1}
	}
	return nil
}

func (b *Backend) Block(height ledger.Height) (*wire.Block, error) {
	if height == 0 || height > b.Height() {
		return nil, nil
	}
	meta, block, err := b.load(height)
	if err != nil {
		return nil, err
	}
	out := blockOf(meta)
	for _, tx := range block.Txs {
		out.Transactions = append(out.Transactions, crypto.Keccak256(tx))
	}
	return &out, nil
}

func (b *Backend) WaitHeight(ctx context.Context, height ledger.Height) error {
	return b.Index.WaitHeight(ctx, height)
}

func (b *Backend) BlockResults(height ledger.Height) (*feed.BlockResults, error) {
	if height == 0 {
		return b.Genesis, nil
	}
	results, err := b.results(height)
	if err := b.kept(height); err != nil { // asked last: nothing was removed before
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
	events, err := b.Index.BlockEvents(height)
	return &feed.BlockResults{Height: height, Hash: block.Hash, Time: block.Time, Receipts: receipts, Events: events}, err
}

func (b *Backend) Raw(height ledger.Height) ([][]byte, error) {
	if height == 0 || height > b.Height() {
		return nil, nil
	}
	_, block, err := b.load(height)
	if err != nil {
		return nil, err
	}
	raw := make([][]byte, len(block.Txs))
	for i, tx := range block.Txs {
		raw[i] = tx
	}
	return raw, nil
}

// load reads a block that is indexed. If it cannot be, the node has failed,
// unless the block is of those that are no longer kept.
func (b *Backend) load(height ledger.Height) (*cmttypes.BlockMeta, *cmttypes.Block, error) {
	meta, block, err := loadBlock(b.Blocks, height)
	if err := b.kept(height); err != nil { // asked last: blocks go after what the index has of them
		return nil, nil, err
	}
	if err != nil && int64(height) >= b.Blocks.Base() {
		err = b.damage(err)
	}
	return meta, block, err
}

// damage says that the node must not go on because of err, and returns it.
func (b *Backend) damage(err error) error {
	b.Failed(err)
	return err
}

// hash32 takes over one of CometBFT's hashes; an absent one is zero.
func hash32(b []byte) (h crypto.Hash) {
	copy(h[:], b)
	return h
}
