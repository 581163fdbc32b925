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
	for diagnosis, fault := range map[string]chaintest.Fault{
		"block 7 was committed in a non-canonical encoding":        {Padded: true},
		"block 7 contains a commit for block 6 with a wrong round": {Round: 1, LastCommit: func(c *types.Commit) { c.Round++ }},
	} {
		faulty := &chain{Chain: chaintest.NewFaulty(t, rand.New(rand.NewPCG(1, 0)), 11, nil, map[int64]chaintest.Fault{7: fault})}
		w := writer(t.TempDir(), faulty)
		extend(t, w, 10, 10)
		err := check(t, w.Dir, faulty)
		for _, want := range []string{diagnosis, "`tally audit`", "snapshot of height 8 or later"} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
		}
	}
}
