//go:build long

package leak

import (
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// A subject is one set of identifiers from which the test derives the arguments of its calls.
type subject struct {
	name      string // the account's name
	tx        *ledger.Tx
	hold      crypto.Address
	payment   string
	reference string
	amount    ledger.Amount
	height    ledger.Height
	// thorough enables the full set of requests, which is too large to send for every subject. It adds optional
	// parameters, more transactions, and the endpoints that are always allowed or always denied.
	thorough bool
}

func (s subject) account() crypto.Address { return address(s.name) }

// absent returns a copy of s that refers to a nonexistent account, hold, payment and transaction.
func (c *chain) absent(s subject) subject {
	s.name = missing
	s.hold = address("missing hold")
	s.payment = "P1-99-0"
	s.tx = c.sign(ledger.Body{Sender: address(missing), Op: transfer(leg(missing, supplier, c.eur, 1))}, missing)
	s.reference, s.amount = "Z0000000000000000 <ü&+/?>", ledger.NewAmount(1111111111111111)
	return s
}

// identifiers lists the customer's holds and payments if own is true, and everyone else's otherwise. For a large batch
// transfer, it lists only the first and last few legs.
func (c *chain) identifiers(own bool) (holds []crypto.Address, payments []string, moved []ledger.Event) {
	for _, height := range []ledger.Height{0, 2} { // block 0 has the genesis balances, and holds expire in block 2
		for n, e := range must(c.Backend().BlockResults(height)).Events {
			if !e.Type.Movement().IsZero() && namesCustomer(e) == own {
				payments = append(payments, fmt.Sprintf("P%d-0-%d", height, n))
				break
			}
		}
	}
	for _, tx := range slices.Concat(c.shared, c.hidden) {
		receipt := must(c.Backend().Receipt(tx.Hash))
		if receipt == nil {
			continue
		}
		for n, e := range receipt.Events {
			// The customer sees all of a transaction that it sent.
			if (namesCustomer(e.Event) || isOwn(tx.Sender)) != own || n > 1 && n < len(receipt.Events)-6 {
				continue
			}
			if e.Type == ledger.EventHoldCreated {
				holds = append(holds, e.Other)
			}
			if !e.Type.Movement().IsZero() {
				payments = append(payments, fmt.Sprintf("P%d-%d-%d", receipt.Height, receipt.Index+1, n))
				moved = append(moved, e.Event)
			}
		}
	}
	return holds, payments, moved
}

// subjects groups the chain's identifiers into sets of request arguments. Every account name, transaction, hold, payment
// and height appears in at least one set.
func (c *chain) subjects(own bool, names ...string) []subject {
	txs := c.hidden
	if own {
		txs = c.shared
	}
	holds, payments, moved := c.identifiers(own)
	moved = slices.DeleteFunc(moved, func(e ledger.Event) bool { return e.Reference == "" || !own && e.Reference == ownReference })
	subjects := make([]subject, max(len(txs), len(payments)))
	for i := range subjects {
		subjects[i] = subject{
			name: cycle(names, i), tx: cycle(txs, i), hold: cycle(holds, i), payment: cycle(payments, i),
			reference: cycle(moved, i).Reference, amount: cycle(moved, i).Amount, height: ledger.Height(i+2) % (c.Height() + 1),
		}
	}
	subjects[0].thorough = true
	for _, id := range holds { // prefer an open hold, so that operations on it can be simulated
		state, _, _ := c.Backend().StateAt(c.Height())
		if must(state.Get(ledger.KeyHold(id))) != nil {
			subjects[0].hold = id
			break
		}
	}
	return subjects
}

func cycle[T any](list []T, i int) T { return list[i%len(list)] }
