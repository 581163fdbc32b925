package archive

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

func TestWriterWarnsOfNonCanonicalBlock(t *testing.T) {
	w := writer(t.TempDir(), &chain{Chain: chaintest.NewFaulty(t, rand.New(rand.NewPCG(1, 0)), 11, nil, map[int64]chaintest.Fault{7: {Padded: true}})})
	var events []string
	w.Notify = func(event string) { events = append(events, event) }
	extend(t, w, 10, 10)
	if len(events) != 2 || !strings.HasPrefix(events[1], "Warning: block 7 was committed in a non-canonical encoding") {
		t.Errorf("%q, want the start of the archive and one warning", events)
	}
}

// Verification names a faulty block and says how to continue.
func TestVerifyDiagnosesFlaws(t *testing.T) {
	for diagnosis, c := range map[string]struct {
		fault  chaintest.Fault
		advice string
	}{
		"block 7 was committed in a non-canonical encoding":        {chaintest.Fault{Padded: true}, "snapshot of height 8 or later"},
		"block 7 contains a commit for block 6 with a wrong round": {chaintest.Fault{Round: 1, LastCommit: func(c *types.Commit) { c.Round++ }}, "snapshot of height 1006 or later"},
	} {
		faulty := &chain{Chain: chaintest.NewFaulty(t, rand.New(rand.NewPCG(1, 0)), 11, nil, map[int64]chaintest.Fault{7: c.fault})}
		w := writer(t.TempDir(), faulty)
		extend(t, w, 10, 10)
		err := check(t, w.Dir, faulty)
		for _, want := range []string{diagnosis, "`tally audit`", c.advice} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
		}
	}
}
