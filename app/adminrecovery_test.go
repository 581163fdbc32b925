package app

import (
	"bytes"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// recovering returns a chain with a pending admin key recovery: the members have voted to replace alice's key with
// erin's.
func recovering(t *testing.T) (*chain, ledger.Recovery) {
	t.Helper()
	const million = ledger.MinFoundingPower
	c := newChain(t, Options{}, func(g *ledger.Genesis) {
		atLatest(g)
		membersOf(million, million, million, million)(g)
	})
	vote := &ledger.CastVote{Proposal: 1, Choice: ledger.ChoiceYes}
	c.block(c.govern("bob", 0, &ledger.ProposeRecovery{
		Member: address("alice"), Threshold: 1, Keys: []ledger.Key{{Address: address("erin"), Weight: 1}}, VotingPeriod: ledger.MinVotingPeriod,
	}), c.govern("carol", 0, vote), c.govern("dave", 0, vote))
	r, pending, err := ledger.ReadRecovery(c.store.Latest(), address("alice"))
	if err != nil || !pending {
		t.Fatalf("no recovery is pending: %v", err)
	}
	return c, r
}

// CometBFT produces an extra block whenever the state root changes. A pending admin key recovery must therefore change
// the root only once per RecoveryCheckInterval.
func TestPendingKeyRecoveryDoesNotCauseExtraBlocksOnAnIdleChain(t *testing.T) {
	c, r := recovering(t)
	root, changes := c.block().AppHash, 0
	for c.time < int64(r.Started)+2*ledger.RecoveryCheckInterval+120 {
		c.time += 59
		if next := c.block().AppHash; !bytes.Equal(next, root) {
			root, changes = next, changes+1
		}
	}
	if changes != 2 {
		t.Errorf("the root changed %d times in two check intervals", changes)
	}
}

func TestKeyRecoveryDropsPendingTransactionsSignedByTheOldKey(t *testing.T) {
	c, r := recovering(t)
	for c.time+ledger.RecoveryHaltTime/2 < int64(r.Effect) {
		c.time += ledger.RecoveryHaltTime/2 - 2
		c.block()
	}
	joint := c.transfer("alice", 5, "bob", 1)
	joint.Sender, joint.ValidUntil = address("bob"), r.Effect+3600
	other := c.pay("carol", 5, "bob", 1)
	for _, raw := range [][]byte{
		c.pay("alice", 0, "bob", 1), c.govern("alice", 1, &ledger.CancelRecovery{}), c.sign(joint, ledger.SchemeBodyHash, "alice", "bob"), other,
	} {
		wantCode(t, "before the recovery completes", c.check(raw), ledger.Applied)
	}
	c.time = int64(r.Effect)
	c.block()
	wantTxs(t, "after the recovery", c.pendingNow(), other)
	wantCode(t, "the new key", c.check(c.sign(c.transfer("alice", 0, "bob", 1), ledger.SchemeBodyHash, "erin")), ledger.Applied)
}
