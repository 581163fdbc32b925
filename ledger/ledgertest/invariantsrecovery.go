package ledgertest

import (
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// The invariants of recoveries, checked after every block:
//
//   - the pending recoveries are exactly those that events started and did not end, and each is scheduled once;
//   - a recovery starts and completes only for an active, confirmed member, and never completes early;
//   - the unconfirmed members are exactly the admitted members that have not signed a governance operation.

// enterRecovery records a recovery event.
func (b *governBook) enterRecovery(t testing.TB, e *ledger.Event) {
	t.Helper()
	r, m := b.recoveries[e.Other], b.members[e.Other]
	eligible := m != nil && m.Status == ledger.MemberActive && !b.unconfirmed[e.Other] && b.protocol >= ledger.ProtocolAllowances
	switch {
	case e.Type == ledger.EventRecoveryStarted && r == nil && eligible && e.Until == b.now+ledger.RecoveryDelay:
		keys, _ := ledger.ParseKeys(e.Keys)
		action := ledger.RecoverAdminAction{Member: e.Other, Threshold: e.Number, Keys: keys}
		b.recoveries[e.Other] = &ledger.Recovery{RecoverAdminAction: action, Started: b.now, Effect: e.Until}
	case e.Type == ledger.EventRecoveryPostponed && r != nil && e.Until > r.Effect:
		r.Effect = e.Until
	case e.Type == ledger.EventRecoveryEnded && r != nil && (e.Symbol != string(ledger.RecoveryCompleted) || eligible && r.Effect <= b.now):
		delete(b.recoveries, e.Other)
	default:
		t.Fatalf("event %+v at %d, with the recovery %+v of the member %+v", *e, b.now, r, m)
	}
}

// trackConfirmation updates the set of unconfirmed members for any event. It runs before the event is recorded.
func (b *governBook) trackConfirmation(e *ledger.Event) {
	switch e.Type {
	case ledger.EventMemberAdmitted:
		if b.now != 0 {
			b.unconfirmed[e.Other], b.admittedNodes[e.Other] = true, e.Nodes
		}
	case ledger.EventVoteCast, ledger.EventValidatorKeyChanged:
		delete(b.unconfirmed, e.Other)
		delete(b.admittedNodes, e.Other)
	case ledger.EventNodesChanged:
		// Earlier protocol versions leave no trace of a change of nodes that the member has reverted.
		if nodes, admitted := b.admittedNodes[e.Other]; admitted && nodes == e.Nodes && b.protocol < ledger.ProtocolAllowances {
			b.unconfirmed[e.Other] = true
		} else {
			delete(b.unconfirmed, e.Other)
		}
	}
}

// checkRecoveries checks the recovery records, their schedule and the unconfirmed members against the events.
func (c *Chain) checkRecoveries(t testing.TB, b *governBook) {
	t.Helper()
	entries := c.State.Under("recovery/")
	if len(entries) != len(b.recoveries) {
		t.Fatalf("the state has %d recoveries, the events make %d", len(entries), len(b.recoveries))
	}
	due := map[string]ledger.UnixTime{}
	for _, e := range entries {
		got, err := ledger.DecodeRecovery(e.Value)
		due[e.Key] = min(got.Checked+ledger.RecoveryCheckInterval, got.Effect)
		got.Checked = 0 // an ordinary check emits no event
		if want := b.recoveries[crypto.Address([]byte(e.Key))]; err != nil || !reflect.DeepEqual(&got, want) {
			t.Fatalf("recovery %x is %+v (%v), the events make %+v", e.Key, got, err, want)
		}
	}
	c.checkSchedule(t, dueRecovery, due)
	var got, want []crypto.Address
	for _, e := range c.State.Under("unconfirmed/") {
		got = append(got, crypto.Address([]byte(e.Key)))
	}
	if b.protocol >= ledger.ProtocolAllowances {
		want = slices.SortedFunc(maps.Keys(b.unconfirmed), crypto.Address.Compare)
	}
	if !slices.Equal(got, want) {
		t.Fatalf("the unconfirmed members are %v, the events make %v", got, want)
	}
}
