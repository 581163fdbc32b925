package client

import (
	"context"
	"testing"
	"time"

	"github.com/tallystick/tallystick/rpc/wire"
)

func setOptionalWait(t *testing.T, wait time.Duration) {
	before := maxOptionalWait
	maxOptionalWait = wait
	t.Cleanup(func() { maxOptionalWait = before })
}

// ledgerFrom returns a fake node whose oldest block has the given height. Its payment lookups find nothing.
func ledgerFrom(t *testing.T, earliest uint64) *nonceLedger {
	l := newNonceLedger(t)
	l.returns("ledger_status", statusFrom(earliest))
	return l
}

func TestLookupQueriesASecondNodeOnlyIfItMayHaveOlderBlocks(t *testing.T) {
	setOptionalWait(t, time.Hour)
	for earliest, lookups := range map[[2]uint64]int{{1, 1}: 0, {1, 0}: 0, {5, 5}: 0, {5, 6}: 0, {5, 4}: 1, {5, 0}: 1, {0, 5}: 1} {
		first, second := ledgerFrom(t, earliest[0]), ledgerFrom(t, earliest[1])
		newKeptPayment(t).mustPay(t, dial(t, first.fakeNode, second.fakeNode))
		if first.wantPayments(t, 1); second.count(findPayment) != lookups {
			t.Errorf("%v: %d lookups", earliest, second.count(findPayment))
		}
	}
}

func TestPayProceedsIfTheLookupInOlderBlocksHangs(t *testing.T) {
	setOptionalWait(t, 10*time.Millisecond)
	joined, full := ledgerFrom(t, 5), ledgerFrom(t, 1)
	full.hangs(t, findPayment, func() {})
	newKeptPayment(t).mustPay(t, dial(t, joined.fakeNode, full.fakeNode))
	joined.wantPayments(t, 1)
}

func TestPayReportsAnUnknownOutcomeIfCancelledWhileSearchingOldBlocks(t *testing.T) {
	setOptionalWait(t, time.Hour)
	joined, full := ledgerFrom(t, 5), ledgerFrom(t, 1)
	ctx, cancel := context.WithCancel(t.Context())
	full.hangs(t, findPayment, cancel)
	p := newKeptPayment(t)
	_, err := dial(t, joined.fakeNode, full.fakeNode).Pay(ctx, p.sender, p.op, p.options, p.signers...)
	if wants(t, err, NameTimeout).Outcome != wire.OutcomeUnknown {
		t.Error(err)
	}
}
