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
	if len(events) != 2 || !strings.Contains(events[1], "block 7 was committed in a non-canonical encoding, or this copy was altered") {
		t.Errorf("%q, want the start of the archive and one warning", events)
	}
}

// The verification error names the malformed block, and tells the operator which command or snapshot to use.
func TestArchiveVerificationNamesTheMalformedBlock(t *testing.T) {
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

// Confirm, and Open without a manifest, must accept an archive file whose last block has a non-canonical encoding or a
// commit with wrong metadata. A faulty proposer can cause both.
func TestArchiveMayEndWithAMalformedBlockThatValidatorsCommitted(t *testing.T) {
	for name, faults := range map[string]map[int64]chaintest.Fault{
		"encoding": {10: {Padded: true}},
		"round":    {11: {Round: 1, LastCommit: func(c *types.Commit) { c.Round++ }}},
		"height":   {11: {Round: 1, LastCommit: func(c *types.Commit) { c.Height = 0 }}},
		"parts":    {11: {Round: 1, LastCommit: func(c *types.Commit) { c.BlockID.PartSetHeader.Total++ }}},
	} {
		w := writer(t.TempDir(), &chain{Chain: chaintest.NewFaulty(t, rand.New(rand.NewPCG(1, 0)), 11, nil, faults)})
		extend(t, w, 10, 10)
		if err := w.Confirm(1, 10); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		remove(t, w.Dir, manifestName)
		if a, err := Open(w.Dir); err != nil || a.Last() != 10 {
			t.Errorf("%s, without a manifest: %v", name, err)
		}
	}
}
