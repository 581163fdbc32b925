package index

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Prune removes the history up to a height, leaving the index as if it had started at that height (see Start).
// The Run goroutine does the removal one block at a time, whenever it has no new block to index. Prune waits
// until the history is removed or ctx ends.
func (x *Index) Prune(ctx context.Context, upTo ledger.Height) error {
	x.pruneTo.Store(uint64(upTo))
	x.Notify()
	return x.wait(ctx, func() bool { return x.Base() >= upTo })
}

// prune removes the block after the index's base height, if Prune has requested that block's removal.
func (x *Index) prune() (more bool, err error) {
	if x.Base() >= min(ledger.Height(x.pruneTo.Load()), x.Height()) {
		return false, nil
	}
	batch := x.db.NewBatch()
	defer batch.Close()
	p := &pruner{index: x, delete: batch.Delete, counts: x.counts}
	base := x.Base() + 1
	if err := p.block(base); err != nil {
		return false, fmt.Errorf("remove block %d: %w", base, err)
	}
	supplement, err := x.supplementWithout(batch, base, max(x.supplement.Height, base))
	if err != nil {
		return false, fmt.Errorf("remove block %d: %w", base, err)
	}
	cursor, err := rlp.EncodeToBytes(&metaRecord{formatVersion, x.net.Hash, uint64(x.Height()), p.counts.list(), x.unspent, uint64(base)})
	if err != nil {
		return false, err
	}
	x.base.Store(uint64(base)) // before the write: readers check the base afterwards to detect a pruned block
	if err := errors.Join(batch.Set(keyMeta, cursor), batch.Write()); err != nil {
		return false, fmt.Errorf("remove block %d: %w", base, err)
	}
	x.counts, x.supplement = p.counts, supplement
	x.mu.Lock()
	defer x.mu.Unlock()
	x.wake()
	return true, nil
}

// pruner removes the keys that one block wrote, except those that record the state after the block.
type pruner struct {
	index    *Index
	delete   func(key []byte) error
	counts   keyCounts
	subjects subjects // of the current place

	balances []balanceID // this and the following fields list what the block may have changed
	accounts []crypto.Address
	assets   []crypto.Address
}

func (p *pruner) remove(key []byte) error {
	p.counts[key[0]]--
	return p.delete(key)
}

func (p *pruner) block(height ledger.Height) error {
	if err := p.removeBase(height); err != nil {
		return err
	}
	own, err := p.index.BlockEvents(height)
	if err == nil && len(own) > 0 {
		err = errors.Join(p.remove(key(spaceEvents, height8(height))), p.removeHistory(own, ledger.FirstPlace(height)))
	}
	if err != nil {
		return err
	}
	prefix := key(spaceReceipt, height8(height))
	for it := range scan(p.index.db.Iterator, prefix, nextPrefix(prefix), &err) {
		if err := p.receipt(it.Key(), it.Value()); err != nil {
			return err
		}
	}
	return errors.Join(err, p.states(height))
}

// removeBase removes the block that was the index's base.
func (p *pruner) removeBase(height ledger.Height) error {
	if height == 1 {
		return p.removeHistory(p.index.genesis, ledger.FirstPlace(0))
	}
	before, err := p.index.Block(height - 1)
	if err == nil && before == nil {
		err = errors.New("the previous block is missing")
	}
	if err != nil {
		return err
	}
	return errors.Join(p.remove(key(spaceBlock, height8(height-1))), p.remove(key(spaceBlockHash, before.Hash[:])))
}

// The `receipt` method removes a transaction's receipt, lookup keys and history entries.
func (p *pruner) receipt(k, value []byte) error {
	var r receiptRecord
	at, err := decodePlace(k[1:])
	if err == nil {
		err = rlp.DecodeBytes(value, &r)
	}
	events := make([]ledger.Event, len(r.Events))
	for i := range r.Events {
		if err == nil {
			events[i], err = r.Events[i].event()
		}
	}
	if err != nil {
		return fmt.Errorf("receipt %x: %w", k[1:], err)
	}
	place, err := p.index.db.Get(key(spaceTx, r.Hash[:]))
	if err == nil && string(place) == string(k[1:]) { // the key may point to a later duplicate
		err = p.remove(key(spaceTx, r.Hash[:]))
	}
	if err != nil {
		return err
	}
	if ledger.Code(r.Code).SpendsNonce() {
		if err := p.remove(key(spaceNonce, r.Sender[:], be64(r.Nonce))); err != nil {
			return err
		}
	}
	p.subjects.accounts = append(p.subjects.accounts, r.Sender)
	return errors.Join(p.remove(append([]byte{}, k...)), p.removeHistory(events, at))
}

// removeHistory removes the history entries of events.
func (p *pruner) removeHistory(events []ledger.Event, at ledger.Place) error {
	for i := range events {
		e := &events[i]
		p.subjects.add(e)
		for _, party := range e.Parties() {
			p.balances = append(p.balances, balanceID{party, e.Asset})
		}
	}
	p.accounts = append(p.accounts, p.subjects.accounts...)
	p.assets = append(p.assets, p.subjects.assets...)
	var problems []error
	p.subjects.histories(position(at), func(key []byte) { problems = append(problems, p.remove(key)) })
	return errors.Join(problems...)
}

// The `states` method removes the state entries that the block superseded.
func (p *pruner) states(height ledger.Height) error {
	var problems []error
	for _, id := range distinct(p.balances, compareBalances) {
		problems = append(problems, p.removeSuperseded(key(spaceBalance, id.account[:], id.asset[:]), height))
	}
	for _, a := range distinct(p.accounts, crypto.Address.Compare) {
		problems = append(problems, p.removeSuperseded(key(spaceAccount, a[:]), height))
	}
	for _, a := range distinct(p.assets, crypto.Address.Compare) {
		problems = append(problems, p.removeSuperseded(key(spaceAsset, a[:]), height))
	}
	return errors.Join(problems...)
}

// removeSuperseded removes the previous entry of a balance, account or asset, if it has an entry at this height. All
// earlier entries have been pruned, and a further step of the iterator would pass every one of them.
func (p *pruner) removeSuperseded(subject []byte, height ledger.Height) (err error) {
	superseded := false
	for it := range scan(p.index.db.ReverseIterator, subject, slices.Concat(subject, height8(height+1)), &err) {
		if superseded {
			return p.remove(it.Key())
		}
		if superseded = bytes.HasSuffix(it.Key(), height8(height)); !superseded {
			break
		}
	}
	return err
}

func compareBalances(a, b balanceID) int {
	return cmp.Or(a.account.Compare(b.account), a.asset.Compare(b.asset))
}
