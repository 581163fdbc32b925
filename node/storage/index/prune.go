package index

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/ledger"
)

// Small blocks are pruned together, because most of their cost is in opening iterators and committing a batch. A new
// block waits for the batch, so the batch ends with the block that reaches any limit.
const (
	pruneBatchBlocks   = 100
	pruneBatchKeys     = 512
	pruneBatchSearches = 32 // each may wait for the disk
)

// Prune removes the history up to a height, leaving the index as if it had started at that height (see Start).
// The Run goroutine does the removal one batch at a time, whenever it has no new block to index. Prune waits
// until the history is removed or ctx ends.
func (x *Index) Prune(ctx context.Context, upTo ledger.Height) error {
	x.pruneTo.Store(uint64(upTo))
	x.Notify()
	return x.wait(ctx, func() bool { return x.Base() >= upTo })
}

// prune removes one batch of blocks after the index's base height, if Prune has requested their removal.
func (x *Index) prune() (more bool, err error) {
	first, last := x.Base()+1, min(ledger.Height(x.pruneTo.Load()), x.Height(), x.Base()+pruneBatchBlocks)
	if first > last {
		return false, nil
	}
	x.writes.reset()
	p := &pruner{index: x, first: first, last: last, counts: x.counts}
	if err = p.collect(); err == nil {
		err = p.commit()
	}
	if err != nil {
		return false, fmt.Errorf("remove blocks %d to %d: %w", p.first, p.last, err)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.wake()
	return true, nil
}

// pruner removes the keys that consecutive blocks wrote, except those that record the state after the last block.
type pruner struct {
	index       *Index
	first, last ledger.Height // collect may lower last
	counts      keyCounts
	uncached    []stateID // changed by these blocks, with an unknown entry at the base

	key      []byte   // buffer for the current key
	decoded  Receipt  // buffer for the current receipt
	subjects subjects // of the current place
}

// The `at` method builds a database key, which is valid until the method's next call.
func (p *pruner) at(space byte, parts ...[]byte) []byte {
	p.key = appendKey(p.key[:0], space, parts...)
	return p.key
}

func (p *pruner) remove(key []byte) {
	p.counts[key[0]]--
	p.index.writes.set(key, nil)
}

// collect chooses the last block of the batch, and buffers the keys to delete.
func (p *pruner) collect() error {
	if kept := p.index.current.kept; len(kept) > maxCached {
		clear(kept)
	}
	for _, step := range []func() error{p.endAtBlockEvents, p.receipts, p.blockEvents, p.blocks, p.removeUncached} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// commit deletes the collected keys, and moves the base in the same batch.
func (p *pruner) commit() error {
	x := p.index
	batch := x.db.NewBatch()
	defer batch.Close()
	if err := x.writes.deleteFrom(batch); err != nil {
		return err
	}
	supplement, err := x.supplementWithout(batch, p.first, p.last, max(x.supplement.Height, p.last))
	if err != nil {
		return err
	}
	cursor, err := rlp.EncodeToBytes(&metaRecord{formatVersion, x.net.Hash, uint64(x.Height()), p.counts.list(), x.unspent, uint64(p.last)})
	if err != nil {
		return err
	}
	x.base.Store(uint64(p.last)) // before the write: readers check the base afterwards to detect a pruned block
	if err := errors.Join(batch.Set(keyMeta, cursor), batch.Write()); err != nil {
		return err
	}
	x.counts, x.supplement = p.counts, supplement
	return nil
}

// endAtBlockEvents ends the batch at the first block that has block-level events, because there can be many.
func (p *pruner) endAtBlockEvents() (err error) {
	for it := range scan(p.index.db.Iterator, key(spaceEvents, height8(p.first)), key(spaceEvents, height8(p.last)), &err) {
		k := it.Key()
		if len(k) != 1+8 {
			return fmt.Errorf("the key %x is damaged", k)
		}
		p.last = ledger.Height(binary.BigEndian.Uint64(k[1:]))
		break
	}
	return err
}

// The `receipts` method removes the transactions of whole blocks, and ends the batch once it is large enough.
func (p *pruner) receipts() (err error) {
	for it := range scan(p.index.db.Iterator, key(spaceReceipt, height8(p.first)), key(spaceReceipt, height8(p.last+1)), &err) {
		k, value := it.(rowReader).Row()
		at, err := decodePlace(k[1:])
		if err == nil && at.Index == 0 && p.isFull() {
			p.last = at.Height - 1
			break
		}
		if err == nil {
			err = p.receipt(at, value)
		}
		if err != nil {
			return fmt.Errorf("receipt %x: %w", k[1:], err)
		}
	}
	return err
}

func (p *pruner) isFull() bool {
	return len(p.index.writes.writes) >= pruneBatchKeys || len(p.uncached) >= pruneBatchSearches
}

// The `receipt` method removes a transaction's receipt, lookup keys and history entries.
func (p *pruner) receipt(at ledger.Place, value []byte) error {
	r, place := &p.decoded, placeBytes(at)
	if err := r.decode(value); err != nil {
		return err
	}
	p.remove(p.at(spaceReceipt, place))
	if r.Code.SpendsNonce() {
		p.remove(p.at(spaceTx, r.Hash[:])) // points to this inclusion: see locate
		p.remove(p.at(spaceNonce, r.Sender[:], be64(uint64(r.Nonce))))
		p.supersede(stateID{space: spaceAccount, address: r.Sender}, at.Height)
	} else {
		located, err := p.index.db.Get(p.at(spaceTx, r.Hash[:]))
		if err != nil {
			return err
		}
		if bytes.Equal(located, place) {
			p.remove(p.at(spaceTx, r.Hash[:]))
		}
	}
	p.subjects.accounts = append(p.subjects.accounts, r.Sender)
	p.removeHistory(r.Events, at)
	return p.supersedeAll(r.Events, at.Height)
}

// blockEvents removes the block-level events, which only the last block can have.
func (p *pruner) blockEvents() error {
	events, err := p.index.BlockEvents(p.last)
	if err != nil || len(events) == 0 {
		return err
	}
	p.remove(p.at(spaceEvents, height8(p.last)))
	p.removeHistory(events, ledger.FirstPlace(p.last))
	return p.supersedeAll(events, p.last)
}

// The `blocks` method removes the records of the base and the later blocks, except the last, which is the new base.
func (p *pruner) blocks() (err error) {
	next := p.first - 1
	if next == 0 { // the genesis has events, but no record
		p.removeHistory(p.index.genesis, ledger.FirstPlace(0))
		next++
	}
	for it := range scan(p.index.db.Iterator, key(spaceBlock, height8(next)), key(spaceBlock, height8(p.last)), &err) {
		k, value := it.(rowReader).Row()
		if !bytes.Equal(k[1:], height8(next)) {
			break
		}
		var r blockRecord
		if err := rlp.DecodeBytes(value, &r); err != nil {
			return fmt.Errorf("block record %d: %w", next, err)
		}
		p.remove(k)
		p.remove(p.at(spaceBlockHash, r.Hash[:]))
		next++
	}
	if err == nil && next < p.last {
		return fmt.Errorf("block record %d is missing", next)
	}
	return err
}

// removeHistory removes the history entries of events.
func (p *pruner) removeHistory(events []ledger.Event, at ledger.Place) {
	for i := range events {
		p.subjects.add(&events[i])
	}
	p.subjects.histories(position(at), p.remove)
}
