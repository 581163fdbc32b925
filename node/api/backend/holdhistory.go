package backend

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/native"
)

// HoldHistory implements ledger.HoldHistory for the mempool and for simulations, by searching the node's retained history.
// History that is pruned or unreadable counts as empty, so that missing history cannot block payments to new accounts.
func (b *Backend) HoldHistory(addresses []crypto.Address) int {
	holds, loaded := map[crypto.Address]bool{}, map[ledger.Place]bool{}
	have, err := b.Index.HaveHistory(addresses)
	if err != nil {
		return -1
	}
	for i, address := range addresses {
		if !have[i] {
			continue
		}
		last, err := b.Places(native.PlaceQuery{
			Account: &address, From: ledger.FirstPlace(0), To: ledger.LastPlace(b.Height()), Descending: true, Limit: 1,
		})
		// Arbiters and signing keys also have a history, so check whether the events name a hold.
		if err == nil && len(last) > 0 && !loaded[last[0]] {
			loaded[last[0]] = true
			b.collectHoldIDs(last[0], holds)
		}
		if holds[address] {
			return i
		}
	}
	return -1
}

// collectHoldIDs reads the events at a chain position, and adds the hold IDs that they name to `holds`.
func (b *Backend) collectHoldIDs(at ledger.Place, holds map[crypto.Address]bool) {
	results, err := b.ResultsAt(at)
	if err != nil || results == nil {
		return
	}
	add := func(e *ledger.Event) {
		if e.Type.Movement().UsesHold() {
			holds[e.Other] = true
		}
	}
	for i := range results.Events {
		add(&results.Events[i])
	}
	for _, receipt := range results.Receipts {
		for i := range receipt.Events {
			add(&receipt.Events[i].Event)
		}
	}
}
