package native

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
)

// History is the part of the chain that HoldHistory reads. Chain documents the first three methods.
type History interface {
	Height() ledger.Height
	Places(q PlaceQuery) ([]ledger.Place, error)
	ResultsAt(at ledger.Place) (*feed.BlockResults, error)
	// HaveHistory reports for each address whether a retained block involves it. A successor's opening events do not count.
	HaveHistory(addresses []crypto.Address) ([]bool, error)
}

// HoldHistory checks whether an address is the ID of a hold that has ended, by searching the node's retained
// history. History that is pruned or unreadable counts as empty, so that
// missing history cannot block payments to new accounts.
func HoldHistory(chain History) ledger.HoldHistory {
	return func(addresses []crypto.Address) int {
		holds, loaded := map[crypto.Address]bool{}, map[ledger.Place]bool{}
		have, err := chain.HaveHistory(addresses)
		if err != nil {
			return -1
		}
		for i, address := range addresses {
			if !have[i] {
				continue
			}
			last, err := chain.Places(PlaceQuery{
				Account: &address, From: ledger.FirstPlace(0), To: ledger.LastPlace(chain.Height()), Descending: true, Limit: 1,
			})
			// Arbiters and signing keys also have a history, so check whether the events name a hold.
			if err == nil && len(last) > 0 && !loaded[last[0]] {
				loaded[last[0]] = true
				collectHoldIDs(chain, last[0], holds)
			}
			if holds[address] {
				return i
			}
		}
		return -1
	}
}

// collectHoldIDs reads the events at a chain position, and adds the hold IDs that they name to `holds`.
func collectHoldIDs(chain History, at ledger.Place, holds map[crypto.Address]bool) {
	results, err := chain.ResultsAt(at)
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
