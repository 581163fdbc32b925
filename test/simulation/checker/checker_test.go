package checker

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/test/simulation/report"
)

var values = map[string]Value{"nil": {}, "x": {"x", "p", 1}, "y": {"y", "q", 1}, "x-variant": {"x", "q", 1}, "x-longer": {"x", "p", 2}}

// play feeds consensus messages to a new checker, and returns the kind of violation found, if any. Each event has the
// form "SIGNERS STEP HEIGHT/ROUND VALUE". Messages from A count as signed by A, and all others as received by A. Only
// the last event may cause a violation.
func play(t *testing.T, events string, powers Powers) (kind report.Kind) {
	c := New()
	for event := range strings.SplitSeq(events, "; ") {
		if kind != "" {
			t.Fatalf("failure %q before %q", kind, event)
		}
		var signers, step, value string
		var m Message
		if _, err := fmt.Sscanf(event, "%s %s %d/%d %s", &signers, &step, &m.Height, &m.Round, &value); err != nil {
			t.Fatal(err)
		}
		m.Step, m.Value = map[string]Step{"propose": Proposal, "prevote": Prevote, "precommit": Precommit}[step], values[value]
		for _, signer := range signers {
			if m.Signer = string(signer); signer != 'A' {
				c.Received("A", m)
			} else if f := c.Signed(m, powers); f != nil {
				kind = f.Kind
			}
		}
	}
	return kind
}

func TestCheckerDetectsVotesThatViolateConsensusRules(t *testing.T) {
	const locked = "ABC prevote 1/1 x; A precommit 1/1 x; "
	for _, c := range []struct {
		name, events string
		want         report.Kind
	}{
		{"repeat", locked + "A prevote 1/1 x", ""},
		{"two prevotes", "A prevote 1/0 x; A prevote 1/0 nil", report.DoubleSign},
		{"two proposals", "A propose 1/0 x; A propose 1/0 y", report.DoubleSign},
		{"earlier step", "A precommit 1/0 nil; A prevote 1/0 x", report.DoubleSign},
		{"earlier round", locked + "A prevote 1/0 x", report.DoubleSign},
		{"earlier height", "A prevote 2/0 x; A prevote 1/5 x", report.DoubleSign},

		{"repeated and foreign prevotes", "ABBZ prevote 1/0 x; A precommit 1/0 x", report.NoMajority},
		{"majority of another round", locked + "A precommit 1/2 x", report.NoMajority},
		{"majority of precommits", "BCD precommit 1/0 x; A precommit 1/0 x", report.NoMajority},
		{"majority with a conflicting vote", "C prevote 1/0 nil; ABC prevote 1/0 x; A precommit 1/0 x", ""},

		{"locked block", locked + "A prevote 1/2 x", ""},
		{"proposal and nil precommit", locked + "A propose 1/2 y; A precommit 1/2 nil", ""},
		{"next height", locked + "A prevote 2/0 y", ""},
		{"another block", locked + "A prevote 1/2 y", report.Lock},
		{"nil", locked + "A prevote 1/2 nil", report.Lock},
		{"other parts", locked + "A prevote 1/2 x-variant", report.Lock},
		{"other number of parts", locked + "A prevote 1/2 x-longer", report.Lock},
		{"after a nil precommit", locked + "A precommit 1/2 nil; A prevote 1/3 y", report.Lock},

		{"released by nil", locked + "BCD prevote 1/2 nil; A prevote 1/3 y", ""},
		{"released in the same round", locked + "BCD prevote 1/2 y; A prevote 1/2 nil", ""},
		{"majority before the lock", locked + "BCD prevote 1/0 y; A prevote 1/2 y", report.Lock},
		{"majority after the prevote", locked + "BCD prevote 1/3 y; A prevote 1/2 y", report.Lock},
		{"majority for the locked block", locked + "BCD prevote 1/2 x; A prevote 1/3 y", report.Lock},
		{"majority that needs the prevote", locked + "BCA prevote 1/2 y", report.Lock},
		{"mixed values", locked + "BC prevote 1/2 y; D prevote 1/2 nil; A prevote 1/3 y", report.Lock},
		{"mixed rounds", locked + "BC prevote 1/2 y; D prevote 1/3 y; A prevote 1/4 y", report.Lock},
		{"renewed lock", locked + "ABC prevote 1/3 x; A precommit 1/3 x; BCD prevote 1/2 y; A prevote 1/4 y", report.Lock},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := play(t, c.events, Powers{"A": 1, "B": 1, "C": 1, "D": 1}); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestQuorumRequiresMoreThanTwoThirdsOfTheVotingPower(t *testing.T) {
	for signers, want := range map[string]report.Kind{"AB": "", "ACD": report.NoMajority} {
		if got := play(t, signers+" prevote 1/0 x; A precommit 1/0 x", Powers{"A": 4, "B": 3, "C": 1, "D": 1}); got != want {
			t.Errorf("prevotes of %s: got %q, want %q", signers, got, want)
		}
	}
}

func TestDifferentBlocksAtOneHeightAreAFork(t *testing.T) {
	c := New()
	if c.Committed("A", 1, values["x"]) != nil || c.Committed("B", 1, values["x"]) != nil || c.Committed("A", 2, values["y"]) != nil {
		t.Error("one chain was reported as a fork")
	}
	if f := c.Committed("C", 1, values["x-variant"]); f == nil || f.Kind != report.Fork {
		t.Errorf("got %v, want a fork", f)
	}
}
