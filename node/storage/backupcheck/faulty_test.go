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

// A block that was restored from an archive may lack its signed bytes.
func TestBackupCheckAcceptsSubstituteEncodingsButNotDamagedOnes(t *testing.T) {
	c := chaintest.NewFaulty(t, rand.New(rand.NewPCG(1, 0)), 8, nil, map[int64]chaintest.Fault{
		1: {Padded: true},
		3: {Padded: true},
		6: {Short: true},
		7: {Short: true, LastCommit: func(c *types.Commit) { c.Height, c.BlockID = 0, types.BlockID{} }},
	})
	for _, damaged := range []int64{0, 3, 4} {
		restored := cometstore.NewBlockStore(cometdb.NewMemDB())
		for height := int64(1); height <= 8; height++ {
			b := &archive.Block{Block: c.LoadBlock(height), Commit: c.LoadSeenCommit(height)}
			signed, err := b.VerifyCommit(chaintest.ID, c.After[height-1].Validators)
			if err != nil {
				t.Fatal(err)
			}
			block, parts, err := b.ToStore(signed, c.After[height-1].LastValidators)
			if err != nil {
				t.Fatal(err)
			}
			if height == damaged {
				parts.GetPart(0).Bytes = chaintest.Fault{LastCommit: func(c *types.Commit) { c.Round++ }}.Apply(t, c.LoadBlock(height)).GetPart(0).Bytes
			}
			restored.SaveBlock(block, parts, signed.Commit)
		}
		if err := Blocks(t.Context(), restored, c.Store, c.After[8], func(string) {}); (err == nil) != (damaged == 0) {
			t.Errorf("with block %d damaged: %v", damaged, err)
		}
	}
}

func TestDamagedLastCommitOfTheOldestBlockIsDetected(t *testing.T) {
	c := chaintest.NewFaulty(t, rand.New(rand.NewPCG(1, 0)), 5, nil, nil)
	block, pruned := c.LoadBlock(4), cometstore.NewBlockStore(cometdb.NewMemDB())
	parts := chaintest.Fault{}.Apply(t, block)
	parts.GetPart(0).Bytes = chaintest.Fault{LastCommit: func(c *types.Commit) { c.Round++ }}.Apply(t, c.LoadBlock(4)).GetPart(0).Bytes
	pruned.SaveBlock(block, parts, c.LoadSeenCommit(4))
	if _, err := Block(pruned, sm.NewStore(cometdb.NewMemDB(), sm.StoreOptions{}), 4); err == nil {
		t.Error("the damage was not detected without the parent's validators")
	}
}
