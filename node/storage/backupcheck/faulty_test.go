package backupcheck

import (
	"math/rand/v2"
	"testing"

	cometdb "github.com/cometbft/cometbft-db"
	sm "github.com/cometbft/cometbft/state"
	cometstore "github.com/cometbft/cometbft/store"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

// alteredChain changes the stored bytes or the separately stored commit of block 5.
type alteredChain struct {
	sm.BlockStore
	part   func(*types.Part)
	commit func(*types.Commit)
}

func (c alteredChain) LoadBlockPart(height int64, index int) *types.Part {
	part := c.BlockStore.LoadBlockPart(height, index)
	if height == 5 && c.part != nil {
		c.part(part)
	}
	return part
}

func (c alteredChain) LoadBlockCommit(height int64) *types.Commit {
	commit := c.BlockStore.LoadBlockCommit(height).Clone()
	if height == 5 && c.commit != nil {
		c.commit(commit)
	}
	return commit
}

// The backup check accepts malformed blocks that the validators really committed, but detects later changes to stored
// blocks.
func TestBackupCheckRejectsCorruptionButAcceptsCommittedMalformedBlocks(t *testing.T) {
	c := chaintest.NewFaulty(t, rand.New(rand.NewPCG(1, 0)), 9, nil, map[int64]chaintest.Fault{
		3: {Padded: true},
		7: {Round: 1, LastCommit: func(c *types.Commit) { c.Height, c.BlockID.Hash = 0, make([]byte, 32) }},
	})
	check := func(chain sm.BlockStore) error {
		return Blocks(t.Context(), chain, c.Store, c.After[9], func(string) {})
	}
	if err := check(c); err != nil {
		t.Error(err)
	}
	for name, altered := range map[string]alteredChain{
		"bytes":  {BlockStore: c, part: func(p *types.Part) { p.Bytes = append(p.Bytes, 0xa0, 0x06, 1) }},
		"round":  {BlockStore: c, commit: func(c *types.Commit) { c.Round++ }},
		"height": {BlockStore: c, commit: func(c *types.Commit) { c.Height++ }},
	} {
		if check(altered) == nil {
			t.Errorf("a change of the %s was not detected", name)
		}
	}
}

// A block that was restored from an archive may lack its signed bytes. Only the votes then cover the round of its last commit.
func TestBackupCheckAcceptsAReencodedBlockOnlyWithAValidLastCommit(t *testing.T) {
	c := chaintest.NewFaulty(t, rand.New(rand.NewPCG(1, 0)), 6, nil, map[int64]chaintest.Fault{1: {Padded: true}, 3: {Padded: true}})
	for _, altered := range []int64{0, 1, 3, 4} {
		restored := cometstore.NewBlockStore(cometdb.NewMemDB())
		for height := int64(1); height <= 6; height++ {
			block, id := c.LoadBlock(height), c.LoadBlockMeta(height).BlockID
			if height == altered {
				block.LastCommit.Round++
			}
			canonical := chaintest.Fault{}.Apply(t, block)
			signed := archive.Signed{ID: id, Commit: c.LoadSeenCommit(height), Parts: canonical, NonCanonical: !canonical.HasHeader(id.PartSetHeader)}
			parts, err := signed.PartsToStore()
			if err != nil {
				t.Fatal(err)
			}
			restored.SaveBlock(block, parts, signed.Commit)
		}
		if err := Blocks(t.Context(), restored, c.Store, c.After[6], func(string) {}); (err == nil) != (altered == 0) {
			t.Errorf("with block %d altered: %v", altered, err)
		}
	}
}
