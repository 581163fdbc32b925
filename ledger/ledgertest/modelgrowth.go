package ledgertest

import (
	"maps"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// The limits on state growth, deliberately duplicated from the ledger.
const (
	modelMaxNewRecords  = 4_000_000
	modelDailyProposals = 256
)

// modelUsage is what a member has used today. Unlike the ledger, the model finds new and deleted records by comparing
// two copies of its world.
type modelUsage struct{ records, freezes int }

// plainRecords counts the records that are not part of a hold or an allowance.
func (w *world) plainRecords() int {
	n := len(w.accounts) + len(w.paidFor) + len(w.choices) + 2*len(w.assets) // each asset has a symbol
	for _, a := range w.assets {
		if a.uri != "" || a.hash != (crypto.Hash{}) {
			n++
		}
		if a.bank != nil {
			n++
		}
	}
	for _, h := range w.holders {
		if h.approved || h.frozen || h.amount.Sign() > 0 {
			n++
		}
	}
	return n
}

// records counts a hold's records, without the one that names another member's budget.
func (h *modelHold) records() int {
	if h.committed {
		return 3
	}
	return 2
}

// adoptBalances notes the existing balances, which need not be paid for.
func (w *world) adoptBalances() {
	for id, available := range w.balances {
		if held := w.held[id]; available.Sign() > 0 || held != nil && held.Sign() > 0 {
			w.paidFor[id] = true
		}
	}
}

func (w *world) credit(member crypto.Address, records int) {
	u := w.usage[member]
	u.records = max(0, u.records-records)
	w.usage[member] = u
}

// refund credits the holds and allowances that have ended since the earlier world.
func (w *world) refund(earlier *world) {
	for id, h := range earlier.holds {
		switch {
		case w.holds[id] != nil:
		case h.paidBy != nil:
			w.credit(*h.paidBy, h.records()+1)
		default:
			w.credit(w.accounts[h.from].member, h.records())
		}
	}
	for id := range earlier.allowances {
		if _, exists := w.allowances[id]; !exists {
			w.credit(w.accounts[id.Owner].member, 3)
		}
	}
}

// chargeGrowth charges the sender's member for the difference that a transaction has made to the earlier world.
func (m *Model) chargeGrowth(earlier *world, b *ledger.Body) ledger.Code {
	w, member := &m.world, earlier.accounts[b.Sender].member
	w.refund(earlier)
	if settle, ok := b.Op.(*ledger.Settle); ok && len(settle.Legs)+len(settle.Holds) == 0 || b.Op.Kind() == ledger.KindCaptureHold {
		return ledger.Applied
	}
	added := w.plainRecords() - earlier.plainRecords()
	for id, h := range w.holds {
		switch {
		case earlier.holds[id] != nil:
		case w.accounts[h.from].member == member:
			added += h.records()
		default:
			added, h.paidBy = added+h.records()+1, &member
		}
	}
	for id := range w.allowances {
		if _, existed := earlier.allowances[id]; !existed {
			added += 3
		}
	}
	if added <= 0 {
		w.credit(member, -added)
		return ledger.Applied
	}
	freezes := b.Op.Kind() == ledger.KindFreezeHolder || b.Op.Kind() == ledger.KindFreezeBalance
	u := w.usage[member]
	switch {
	case u.records+added <= m.MaxNewRecords:
		u.records += added
	case freezes && 10*(u.freezes+added-1) < m.MaxNewRecords:
		u.freezes += added
	default:
		return ledger.CodeGrowthLimit
	}
	w.usage[member] = u
	return ledger.Applied
}

func (m *Model) compareGrowth(t testing.TB, c *Chain) {
	t.Helper()
	if got := len(c.State.Under("balance/")) + len(c.State.Under("placeholder/")); m.Protocol >= 4 && got != len(m.world.paidFor) {
		t.Fatalf("the state has %d balances and placeholders, the model %d", got, len(m.world.paidFor))
	}
	for _, member := range append(slices.Collect(maps.Keys(m.world.members)), crypto.Address{}) {
		got, want := c.Growth(t, member), m.world.usage[member]
		if (modelUsage{int(got.Records), int(got.Freezes)}) != want {
			t.Fatalf("the usage of %s is %+v, in the model %+v", member, got, want)
		}
	}
}

// proposalsToday counts a member's proposals under protocol 4 since the start of the day.
func (m *GovernModel) proposalsToday(member crypto.Address) (n uint64) {
	for _, p := range m.world.proposals {
		if p.proposer == member && p.version >= 4 && p.created/day == m.now/day {
			n++
		}
	}
	return n
}

// setsMaxNewRecords reports whether protocols 1 to 3 lack a parameter that the operation proposes to set.
func setsMaxNewRecords(op ledger.Operation) bool {
	if p, ok := op.(*ledger.Propose); ok {
		for _, action := range p.Actions {
			if a, ok := action.(*ledger.SetParameterAction); ok && a.Name == "maxNewRecords" {
				return true
			}
		}
	}
	return false
}
