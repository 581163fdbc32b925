package chainproof

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

// A node can start from a snapshot that is far enough above a faulty block. The heights are those that
// archive.Flaw.Advice and docs/RECOVERY.md give.
func TestProofAboveFaultyBlock(t *testing.T) {
	t.Parallel()
	const faulty = 7
	wrongRound := chaintest.Fault{Round: 1, LastCommit: func(c *types.Commit) { c.Round++ }}
	wrongBlock := chaintest.Fault{Round: 1, LastCommit: func(c *types.Commit) { c.Height, c.BlockID.Hash = 3, make([]byte, 32) }}
	for name, c := range map[string]struct {
		fault  chaintest.Fault
		change int64 // the last block before a validator set change
		first  int64 // the height of the snapshot
	}{
		"encoding":                      {chaintest.Fault{Padded: true}, faulty, faulty + 1},
		"last commit":                   {wrongRound, faulty, faulty + 999},
		"round of a link":               {wrongRound, faulty - 1, faulty + 999},
		"height and block ID of a link": {wrongBlock, faulty - 1, faulty + 999},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			made := &chain{chaintest.NewFaulty(t, rand.New(rand.NewPCG(1, 0)), c.first+2, map[int64]int64{c.change - 1: 1500}, map[int64]chaintest.Fault{faulty: c.fault})}
			join := func(height int64) error {
				p, err := Links(t.TempDir()).Build(made, height, HeadersFor(made.Genesis.ConsensusParams.Evidence))
				if err != nil {
					return err
				}
				var text bytes.Buffer
				if err := p.Write(&text); err != nil {
					return err
				}
				_, err = made.read(text.Bytes(), height)
				return err
			}
			if join(c.first-1) == nil {
				t.Errorf("block %d was proved", c.first-1)
			}
			if err := join(c.first); err != nil {
				t.Errorf("block %d: %v", c.first, err)
			}
		})
	}
}
