package index

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// A balance, account or asset has an entry for each block that changed it. Pruning keeps only the last entry at or below
// the base, and so removes one entry for each that it passes. Finding that entry searches every level of the database,
// which costs more than the rest of pruning. The pruner therefore caches the height of each entry that it has kept.

// stateID identifies a balance, account or asset.
type stateID struct {
	space   byte
	address crypto.Address
	asset   crypto.Address // only for a balance
}

func (id stateID) compare(other stateID) int {
	return cmp.Or(cmp.Compare(id.space, other.space), id.address.Compare(other.address), id.asset.Compare(other.asset))
}

// entry builds the key of an entry, which is valid until the next key is built.
func (p *pruner) entry(id stateID, height ledger.Height) []byte {
	if id.space == spaceBalance {
		return p.at(id.space, id.address[:], id.asset[:], height8(height))
	}
	return p.at(id.space, id.address[:], height8(height))
}

// supersede removes the entry that an entry at this height replaces. The new entry must exist, and the heights of
// successive calls must not descend.
func (p *pruner) supersede(id stateID, height ledger.Height) {
	kept := p.index.current.kept
	previous, cached := kept[id]
	if !cached {
		p.uncached = append(p.uncached, id)
	} else if previous != height {
		p.remove(p.entry(id, previous))
	}
	kept[id] = height
}

// supersedeAll calls supersede for each entry that writer.apply wrote for the events.
func (p *pruner) supersedeAll(events []ledger.Event, height ledger.Height) error {
	for i := range events {
		e := &events[i]
		if m := e.Type.Movement(); !m.IsZero() {
			p.supersedeMoved(e, m, height)
			continue
		}
		for _, id := range []stateID{{space: spaceAccount, address: e.Account}, {space: spaceAsset, address: e.Asset}} {
			written, err := p.index.db.Has(p.entry(id, height)) // depends on the event's type
			if err != nil {
				return err
			}
			if written {
				p.supersede(id, height)
			}
		}
	}
	return nil
}

// supersedeMoved mirrors writer.move.
func (p *pruner) supersedeMoved(e *ledger.Event, m ledger.Movement, height ledger.Height) {
	if m.From != ledger.BalanceUnchanged {
		p.supersede(stateID{spaceBalance, e.From, e.Asset}, height)
	}
	if m.To != ledger.BalanceUnchanged {
		p.supersede(stateID{spaceBalance, e.To, e.Asset}, height)
	}
	if m.Issues() || m.Redeems() {
		p.supersede(stateID{space: spaceAsset, address: e.Asset}, height)
	}
}

// seeker is an iterator that can move to the end of another range.
type seeker interface{ SeekLast(start, end []byte) }

// removeUncached finds and removes the entries at the base that the cache lacked, if they exist. It reads only the last
// entry of each, because a further step would pass every pruned one.
func (p *pruner) removeUncached() error {
	if len(p.uncached) == 0 {
		return nil
	}
	it, err := p.index.db.ReverseIterator(keyMeta, keyMeta) // empty until the first seek
	if err != nil {
		return err
	}
	defer it.Close()
	slices.SortFunc(p.uncached, stateID.compare)
	for _, id := range slices.Backward(p.uncached) {
		end := bytes.Clone(p.entry(id, p.first))
		if it.(seeker).SeekLast(end[:len(end)-8], end); it.Valid() {
			p.remove(it.Key())
		}
	}
	return it.Error()
}
