package recovery

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/libs/log"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

// An archive restore rejects a block with a non-canonical encoding or a wrong commit round. The error names the faulty
// block.
func TestRestoreDiagnosesFaultyBlocks(t *testing.T) {
	t.Parallel()
	c := chaintest.NewFaulty(t, rand.New(rand.NewPCG(1, 0)), 9, nil, map[int64]chaintest.Fault{
		3: {Padded: true},
		7: {Round: 1, LastCommit: func(c *types.Commit) { c.Round++ }},
	})
	const wrongCommit = "block 7 contains a commit for block 6 with a wrong round"
	for height, want := range map[int64]string{3: "block 3 was committed in a non-canonical encoding", 4: "", 6: wrongCommit, 7: wrongCommit, 8: ""} {
		r := &archiveRestore{state: c.After[height-1], executor: sm.NewBlockExecutor(nil, log.NewNopLogger(), nil, nil, sm.EmptyEvidencePool{}, nil)}
		_, err := r.verify(&archive.Block{Block: c.LoadBlock(height), Commit: c.LoadBlockCommit(height)})
		if (err == nil) != (want == "") || err != nil && !strings.HasPrefix(err.Error(), want) {
			t.Errorf("block %d: %v, want %q", height, err, want)
		}
	}
}
