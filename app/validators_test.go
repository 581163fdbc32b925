package app

import (
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// A member loses its voting power for double-signing, and regains it by vote. Evidence of an earlier offence must then be
// ignored, but a new offence must be punished.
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
	c.accuse(true, ledger.ConsensusKey{1}) // ignored: this offence occurred before alice's power was removed
	wantTarget(million)
	c.block()
	c.accuse(true, ledger.ConsensusKey{1})
	wantTarget(0)
}
