package ledger

import (
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
)

// An event type must declare a Movement of funds if and only if it has an amount and a payer or recipient. It must also
// have every field that its Movement refers to.
func TestEventFundMovementsAreConsistentWithEventFields(t *testing.T) {
	for _, spec := range eventSpecs {
		has := func(key string) bool {
			return slices.ContainsFunc(spec.fields, func(f field) bool { return f.key == key })
		}
		m := spec.kind.Movement()
		if moves := has("amount") && (has("from") || has("to")); moves == m.IsZero() {
			t.Errorf("%s has the movement %+v, which does not match its fields", spec.name, m)
		}
		if m.IsZero() {
			continue
		}
		namesHold := m.UsesHold() || spec.kind == EventPaidIn // paidIn names the hold that the preceding holdPaidOut debits
		if !has("asset") || has("from") != (m.From != BalanceUnchanged) || has("hold") != namesHold ||
			!m.UsesHold() && has("to") != (m.To != BalanceUnchanged) {
			t.Errorf("%s has the movement %+v, which uses different fields", spec.name, m)
		}
	}
	if !EventType(200).Movement().IsZero() {
		t.Error("an unknown event type moves funds")
	}
}

// Every movement changes the sum of the balances by exactly the change in supply.
func TestMovementsConserveFunds(t *testing.T) {
	amount, before := NewAmount(3), Balance{NewAmount(10), NewAmount(20)}
	total := func(b Balance) uint64 { return b.Available.low + b.Held.low }
	for _, kind := range MovementTypes() {
		m := kind.Movement()
		from, fromOK := before.After(m.From, amount)
		to, toOK := before.After(m.To, amount)
		supply, supplyOK := m.SupplyAfter(NewAmount(2*total(before)), amount)
		if !fromOK || !toOK || !supplyOK || total(from)+total(to) != supply.low {
			t.Errorf("%s leaves %+v and %+v with a supply of %s", kind.Name(), from, to, supply)
		}
		if changed := total(from) != total(before) || total(to) != total(before); changed != m.ChangesOwner() {
			t.Errorf("%s: ChangesOwner is %v", kind.Name(), m.ChangesOwner())
		}
	}
}

func TestBalanceAfterRejectsImpossibleChanges(t *testing.T) {
	one := NewAmount(1)
	for change, b := range map[BalanceChange]Balance{
		BalanceDebit: {Held: one}, BalanceHold: {Held: one}, BalanceRelease: {Available: one}, BalanceDebitHeld: {Available: one},
		BalanceCredit: {Held: MaxAmount},
	} {
		if after, ok := b.After(change, one); ok {
			t.Errorf("change %d turns %+v into %+v", change, b, after)
		}
	}
}

// Every operation that moves funds needs a steps method. The ledger uses that method to find which leg caused a
// refusal, and to detect recipient addresses that no key controls.
func TestOperationsThatMoveFundsImplementTheStepsMethod(t *testing.T) {
	for _, spec := range kindSpecs {
		_, has := spec.empty().(interface{ steps(crypto.Address) []step })
		setsLimit := spec.kind == KindFreezeBalance || spec.kind == KindGrantAllowance || spec.kind == KindApprove
		moves := strings.Contains(spec.typ.encoded(), " amount") && !setsLimit
		if has != moves {
			t.Errorf("%s: has an amount to move: %v; has a steps method: %v", spec.name, moves, has)
		}
	}
}
