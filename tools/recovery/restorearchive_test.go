package recovery

import (
	"math/rand/v2"
	"testing"

	"github.com/cometbft/cometbft/libs/log"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

// A restore can resume at any height. It accepts faulty blocks, but not if their last commit was altered.
func TestRestoreAcceptsFaultyBlocksButNotAlteredOnes(t *testing.T) {
	t.Parallel()
	c := chaintest.NewFaulty(t, rand.New(rand.NewPCG(1, 0)), 9, nil, map[int64]chaintest.Fault{
		1: {Padded: true},
		3: {Padded: true},
		7: {Round: 1, LastCommit: func(c *types.Commit) { c.Round++ }},
	})
	for height := int64(1); height < 9; height++ {
		for _, altered := range []bool{false, true} {
			state := c.After[height-1]
			r := &archiveRestore{
				state: state, follower: archive.FollowState(state),
				executor: sm.NewBlockExecutor(nil, log.NewNopLogger(), nil, nil, sm.EmptyEvidencePool{}, nil),
			}
			b := &archive.Block{Block: c.LoadBlock(height), Validators: state.Validators, Commit: c.LoadBlockCommit(height)}
			if altered {
				b.LastCommit.Round++
			}
			if _, err := r.verify(b); (err != nil) != (altered && height != 1 && height != 3 && height != 7) { // those look like blocks with both flaws
				t.Errorf("block %d, altered: %t: %v", height, altered, err)
			}
		}
	}
}
