package ledgertest

import (
	"maps"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// checkPowers checks that the powers change gradually, that some power remains, and that the updates for
// CometBFT are exactly the differences in the consensus keys' powers.
func checkPowers(t testing.TB, before, after *State, result *ledger.BlockResult) {
	t.Helper()
	old, now := membersOf(t, before), membersOf(t, after)
	protocol, err := ledger.ReadProtocol(after)
	if err != nil {
		t.Fatal(err)
	}
	checkPowerStep(t, old, now, result.Events, protocol >= ledger.ProtocolAllowances)
	if len(now) > 0 && len(keyPowers(now)) == 0 {
		t.Fatal("no power is left")
	}
	want := map[ledger.ConsensusKey]uint64{}
	for key := range keyPowers(old) {
		want[key] = 0
	}
	maps.Copy(want, keyPowers(now))
	for key, power := range keyPowers(old) {
		if want[key] == power {
			delete(want, key)
		}
	}
	got := map[ledger.ConsensusKey]uint64{}
	for _, u := range result.Validators {
		if _, twice := got[u.Key]; twice {
			t.Fatalf("key %s is updated twice", u.Key)
		}
		got[u.Key] = u.Power
	}
	if !maps.Equal(got, want) {
		t.Fatalf("the updates are %v, the powers make %v", got, want)
	}
}

// checkPowerStep checks that the powers of unpunished members change by less than a third of their total. If powers
// must be even, a step of 2 is always allowed, and a block that starts with odd powers only rounds them up.
func checkPowerStep(t testing.TB, old, now map[crypto.Address]ledger.Member, events []ledger.Event, even bool) {
	t.Helper()
	punished := map[crypto.Address]bool{}
	for _, e := range events {
		if e.Type == ledger.EventValidatorPunished {
			punished[e.Other] = true
		}
	}
	var total, moved, odd uint64 // MaxMembers powers of at most MaxPower cannot overflow
	for a, m := range now {
		if was := old[a].Power; !punished[a] {
			total = total + was
			moved = moved + max(m.Power, was) - min(m.Power, was)
			odd = odd + was%2
		}
	}
	switch {
	case even && odd > 0:
		for a, m := range now {
			if was := old[a].Power; !punished[a] && m.Power != was+was%2 {
				t.Fatalf("the power of %s is rounded from %d to %d", a, was, m.Power)
			}
		}
	case moved > 0 && 3*moved >= total && !(even && moved == 2):
		t.Fatalf("%d of %d moved in one block", moved, total)
	}
}

func membersOf(t testing.TB, s *State) map[crypto.Address]ledger.Member {
	t.Helper()
	members := map[crypto.Address]ledger.Member{}
	for _, e := range s.Under("member/") {
		m, err := ledger.DecodeMember(e.Value)
		if err != nil {
			t.Fatal(err)
		}
		members[crypto.Address([]byte(e.Key))] = m
	}
	return members
}

// keyPowers returns the validator set as CometBFT sees it.
func keyPowers(members map[crypto.Address]ledger.Member) map[ledger.ConsensusKey]uint64 {
	powers := map[ledger.ConsensusKey]uint64{}
	for _, m := range members {
		if m.Power > 0 {
			powers[m.Key] = m.Power
		}
	}
	return powers
}
