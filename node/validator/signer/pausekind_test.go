package signer

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// test/compat runs the latest release on the same files. Release 0.9.0 finds their kind by their reason.
func TestEachKindOfPauseIsStoredAsInItsGoldenFile(t *testing.T) {
	for kind, pause := range map[PauseKind]func(*validator){
		PauseUnknownVotes:     func(v *validator) { v.restore(); v.withholds(prevote, 1, 0) },
		PauseBeforeFirstBlock: func(v *validator) { v.Lost = true; v.PauseFirstBlock(true) },
		PauseRefusedProbe:     func(v *validator) { v.Remote = &sharedSigner{failing: true}; v.withholds(prevote, 1, 1) },
	} {
		v := newValidator(t)
		pause(v)
		got, err := os.ReadFile(v.path("hold"))
		v.check(err)
		want, err := os.ReadFile(filepath.Join("testdata", "pauses", string(kind)+".json"))
		v.check(err)
		if string(got) != string(want) {
			t.Errorf("%s: got %s, want %s", kind, got, want)
		}
	}
}

// pauseEffects are the ways in which the kinds of pause differ.
type pauseEffects struct {
	endsOnNewNetwork bool // AllowFirstBlock ends it
	endsWithProbe    bool // the validator votes if its signer does
	coversLostState  bool // the loss of the last-sign state does not extend it
	survivesRestore  bool // a restore keeps its height
}

// effectsOf starts validators that have a pause at height 1 with the given JSON fields.
func effectsOf(t *testing.T, fields string) (e pauseEffects) {
	paused := func(lost bool) *validator {
		v := newValidator(t)
		v.check(os.WriteFile(v.path("hold"), fmt.Appendf(nil, `{"height": 1, "waiting": 1, %s}`, fields), 0o600))
		v.lost = lost
		v.start()
		return v
	}
	votes := func(v *validator, height int64) bool {
		_, err := v.vote(prevote, height, 0, 1)
		if !errors.Is(err, ErrPaused) {
			v.check(err)
		}
		return err == nil
	}
	e.endsWithProbe = votes(paused(false), 1)
	e.coversLostState = votes(paused(true), 50)

	v := paused(false)
	v.AllowFirstBlock()
	_, height := v.Paused()
	e.endsOnNewNetwork = height == 0

	v = paused(false)
	v.restore()
	e.survivesRestore = v.hold.Height == 1
	v.withholds(prevote, 1, 0)
	return e
}

var effectsByKind = map[PauseKind]pauseEffects{
	PauseUnknownVotes:     {coversLostState: true, survivesRestore: true},
	PauseBeforeFirstBlock: {endsOnNewNetwork: true},
	PauseRefusedProbe:     {endsWithProbe: true},
}

func TestStoredPauseDependsOnItsKindAndNotOnItsReason(t *testing.T) {
	for _, reason := range []string{"reworded", FirstBlockReason, unseenReason} {
		for kind, want := range effectsByKind {
			if got := effectsOf(t, fmt.Sprintf(`"kind": %q, "reason": %q`, kind, reason)); got != want {
				t.Errorf("%s with the reason %q: got %+v, want %+v", kind, reason, got, want)
			}
		}
	}
}

func TestPauseOfALaterReleasesKindDoesNotEndEarly(t *testing.T) {
	if got := effectsOf(t, fmt.Sprintf(`"kind": "later", "reason": %q`, unseenReason)); got != effectsByKind[PauseUnknownVotes] {
		t.Errorf("got %+v", got)
	}
}

// The table has every reason that releases 0.2.0 to 0.9.0 store. Release 0.1.0 has no pause file.
func TestPausesOfEarlierReleasesKeepTheirKind(t *testing.T) {
	for kind, reasons := range map[PauseKind][]string{
		PauseBeforeFirstBlock: {
			"it has no last-sign state and could start a second history alone",
			"it has no last-sign state and could start a second history",
		},
		PauseRefusedProbe: {"its signer refuses to vote in an earlier round, so it may have signed a precommit that this node has no record of"},
		PauseUnknownVotes: {
			"its consensus log is lost, and with it to which block its newest votes bind it",
			"the record of what it signed last is lost",
			"the network has its prevote at height 1, round 0, of which its own data know nothing: they are of an earlier time",
			"it signed at height 1, but the consensus WAL with those votes is lost or damaged",
			"it signed at height 1, but its record of those votes is lost or damaged",
			"its last-sign state is lost",
			"its data is stale: the network has its prevote at height 1, round 0, but this node has no record of that vote",
			"its data was restored, so it may have cast votes that it has no record of",
		},
	} {
		for _, reason := range reasons {
			if got := effectsOf(t, fmt.Sprintf(`"reason": %q`, reason)); got != effectsByKind[kind] {
				t.Errorf("%q: got %+v, want the effects of %s", reason, got, kind)
			}
		}
	}
}
