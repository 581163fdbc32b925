//go:build long

package doctor

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/validator/signer"
	"github.com/tallystick/tallystick/rpc/wire"
)

// report sets the causes in the node's status, as a node does.
func (e *evidence) report(causes ...wire.Cause) {
	e.status.Causes, e.status.Reason = causes, wire.Causes(causes).String()
}

// pausedInLongHalt returns the evidence from a validator that has paused voting, on a chain that halted a day ago.
func pausedInLongHalt(t *testing.T) *evidence {
	e := &evidence{home: newNetwork(t, 1).Home(0), now: time.Now(), running: true, settings: config.Default()}
	e.status = &wire.Status{Height: 9, BlockTime: uint64(e.now.Add(-day).Unix()), Version: "v0.8.0"}
	if err := os.WriteFile(e.home.ValidatorPauseFile(), []byte(`{"height":10,"waiting":10,"reason":"its data was restored"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	return e
}

func TestDiagnosisDependsOnTheNameOfACauseAndNotOnItsMessage(t *testing.T) {
	t.Parallel()
	for name, words := range map[string]string{
		wire.CauseCommitStuck:   "the node commits no blocks",
		wire.CausePeersPruned:   "`tally archive restore`",
		wire.CauseChainStalled:  "contact the operators",
		wire.CauseKeyRotated:    "install the current key",
		wire.CauseSignerFailing: "once the signer works",
		wire.CauseLostVotes:     signer.LostVotesRemedy,
	} {
		e := pausedInLongHalt(t)
		e.report(wire.Cause{Name: name, Message: "reworded"})
		if text := (&Report{Findings: e.findings()}).Text(); !strings.Contains(text, words) || !strings.Contains(text, "reworded") {
			t.Errorf("%s: want %q in:\n%s", name, words, text)
		}
	}
}

func TestAdviceDependsOnTheKindOfAPauseAndNotOnItsReason(t *testing.T) {
	t.Parallel()
	e := pausedInLongHalt(t)
	e.status.Height = 0
	const reason = `"reason": "it has no last-sign state and could start a second history"`
	for fields, firstBlock := range map[string]bool{
		`"kind": "firstBlock", "reason": "reworded"`: true,
		`"kind": "unknownVotes", ` + reason:          false,
		reason:                                       true, // a node of 0.9.0 stores no kind
	} {
		write(t, e.home.ValidatorPauseFile(), `{"height": 1, "waiting": 1, `+fields+`}`)
		if r := (&Report{Findings: e.findings()}); r.finds("votes", signer.FirstBlockRemedy) != firstBlock {
			t.Errorf("%s:\n%s", fields, r.Text())
		}
	}
}

func TestUnknownCauseIsAFailureWithoutAdviceThatCouldForkTheChain(t *testing.T) {
	t.Parallel()
	const lost = "voting is paused: block 10 was probably committed; " + signer.LostVotesRemedy
	stalled := wire.Cause{Name: wire.CauseChainStalled, Message: "no block for 24h"}
	for name, c := range map[string]struct {
		unknown bool
		cause   func(*evidence)
	}{
		"a known cause":          {false, func(e *evidence) { e.report(stalled) }},
		"no names":               {true, func(e *evidence) { e.status.Reason = lost }},
		"no names, while behind": {true, func(e *evidence) { e.status.Reason, e.status.CatchingUp = lost, true }},
		"a later release's name": {true, func(e *evidence) { e.report(stalled, wire.Cause{Name: "other", Message: lost}) }},
	} {
		e := pausedInLongHalt(t)
		c.cause(e)
		r := &Report{Findings: e.findings()}
		if reported := r.finds("chain", lost, "v0.8.0") && r.Findings[0].Severity == Failure; reported != c.unknown {
			t.Errorf("%s:\n%s", name, r.Text())
		}
		for _, advice := range []string{"resume-votes", "successor"} {
			if strings.Contains(r.Text(), advice) == c.unknown {
				t.Errorf("%s: wrong advice about %q:\n%s", name, advice, r.Text())
			}
		}
	}
}
