package audit

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
)

// Opening summarises what a successor network carried over from its predecessor. It is not part of any Period,
// because the issues, freezes and grants behind it happened on the predecessor.
type Opening struct {
	Predecessor string `json:"predecessor"` // its network ID
	Height      uint64 `json:"height"`      // of its last block

	Accounts   uint64                           `json:"accounts"`
	Holds      uint64                           `json:"holds"`
	Allowances uint64                           `json:"allowances"`
	Balances   map[crypto.Address]ledger.Amount `json:"balances"` // their sum by asset, including held amounts
}

// openingOf returns nil if the network is not a successor.
func openingOf(g *genesis.Document) (*Opening, error) {
	p := g.Ledger.Predecessor
	if p == nil {
		return nil, nil
	}
	events, err := g.OpeningEvents()
	if err != nil {
		return nil, err
	}
	o := &Opening{Predecessor: p.NetworkID, Height: p.Height, Balances: map[crypto.Address]ledger.Amount{}}
	o.count(events)
	return o, nil
}

func (o *Opening) count(events ledger.EventList) {
	for i := range events.Len() {
		switch e := events.At(i); e.Type {
		case ledger.EventAccountCreated:
			o.Accounts++
		case ledger.EventHoldCreated:
			o.Holds++
		case ledger.EventAllowanceGranted:
			o.Allowances++
		case ledger.EventIssue:
			sum := o.Balances[e.Asset]
			add(&sum, e.Amount)
			o.Balances[e.Asset] = sum
		}
	}
}
