package native

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// HoldHistory recognises the IDs of ended holds in the history that chain
// retains, at the cost of one index seek per address. History that is pruned or
// unreadable counts as empty, so that it cannot block payments to new accounts.
func HoldHistory(chain Chain) ledger.HoldHistory {
	return func(addresses []crypto.Address) int {
		holds, loaded := map[crypto.Address]bool{}, map[ledger.Place]bool{}
		return slices.IndexFunc(addresses, func(address crypto.Address) bool {
			last, err := chain.Places(PlaceQuery{
				Account: &address, From: ledger.FirstPlace(0), To: ledger.LastPlace(chain.Height()), Descending: true, Limit: 1,
			})
			// History also mentions arbiters and signing keys, so the events decide.
			if err == nil && len(last) > 0 && !loaded[last[0]] {
				loaded[last[0]] = true
				collectHoldIDs(chain, last[0], holds)
			}
			return holds[address]
		})
	}
}

// collectHoldIDs adds the holds named by the events at a place to holds.
func collectHoldIDs(chain Chain, at ledger.Place, holds map[crypto.Address]bool) {
	results, err := chain.ResultsAt(at)
	if err != nil || results == nil {
		return
	}
	add := func(e *ledger.Event) {
		switch e.Type {
		case ledger.EventHoldCreated, ledger.EventHoldCaptured, ledger.EventHoldReleased:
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
