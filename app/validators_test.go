package app

import (
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// Double-signing evidence from before a member's punishment must not punish it again after its voting power is restored.
// Evidence of a later offence must.
func TestOldEvidenceDoesNotPunishARestoredMember(t *testing.T) {
	const million = ledger.MinFoundingPower
	c := newChain(t, Options{}, func(g *ledger.Genesis) {
		membersOf(million, million, million, million)(g)
		g.Protocol = ledger.ProtocolGrowthLimit
	})
	wantTarget := func(want uint64) {
		t.Helper()
		if m, _, err := ledger.ReadMember(c.store.Latest(), address("alice")); err != nil || m.Target != want {
			t.Fatalf("the target power is %d (%v), want %d", m.Target, err, want)
		}
	}
	c.block()
	c.accuse(true, ledger.ConsensusKey{1})
	wantTarget(0)
	c.pass(&ledger.SetPowerAction{Member: address("alice"), Power: million})
	c.accuse(true, ledger.ConsensusKey{1}) // this offence predates the effect of the first punishment
	wantTarget(million)
	c.block()
	c.accuse(true, ledger.ConsensusKey{1})
	wantTarget(0)
}
