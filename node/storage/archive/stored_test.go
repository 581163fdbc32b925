package archive

import (
	"bytes"
	"testing"

	cometdb "github.com/cometbft/cometbft-db"
	cometstore "github.com/cometbft/cometbft/store"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

func blankCommit(c *types.Commit) { c.Height, c.Round, c.BlockID = 0, 0, types.BlockID{} }

// Block 5 is archived, perhaps with an altered round, and saved in an empty block store.
func TestNonCanonicalBlockIsStoredUnderItsSignedID(t *testing.T) {
	for name, c := range map[string]struct {
		fault          chaintest.Fault
		altered, blank bool
	}{
		"padded":                     {fault: padded},
		"both flaws":                 {fault: bothFlaws},
		"altered":                    {fault: padded, altered: true},
		"fewer parts":                {fault: chaintest.Fault{Short: true}},
		"fewer parts and altered":    {fault: chaintest.Fault{Short: true}, altered: true},
		"fewer parts and both flaws": {fault: chaintest.Fault{Short: true, LastCommit: blankCommit}, blank: true},
	} {
		t.Run(name, func(t *testing.T) {
			chain := faultyChain(t, 6, faults{5: c.fault})
			id, before := chain.LoadBlockMeta(5).BlockID, chain.After[4]
			b := &Block{Block: chain.LoadBlock(5), Validators: before.Validators, Commit: chain.LoadBlockCommit(5)}
			if c.altered {
				wrongRound(b.LastCommit)
			}
			signed, err := FollowState(before).Take(b)
			must(t, err)
			if fewer := id.PartSetHeader.Total < signed.Parts.Total(); fewer != c.fault.Short {
				t.Fatalf("%d parts are signed, and %d are canonical", id.PartSetHeader.Total, signed.Parts.Total())
			}
			block, parts, err := b.ToStore(signed, before.LastValidators)
			must(t, err)
			blocks := cometstore.NewBlockStore(cometdb.NewMemDB())
			blocks.SaveBlock(block, parts, signed.Commit)

			stored := FromStore(blocks, blocks.LoadBlock(5), blocks.LoadBlockMeta(5).BlockID)
			if !stored.ClaimedID.Equals(id) || !stored.HashesTo(id.Hash) || !stored.Stored.IsZero() {
				t.Errorf("block %s is stored as %s under %s, want %s", stored.Hash(), stored.Stored, stored.ClaimedID, id)
			}
			want := chain.LoadSeenCommit(4).Clone()
			if c.blank {
				blankCommit(want)
			}
			if !sameCommit(stored.LastCommit, want) || !sameCommit(blocks.LoadBlockCommit(4), want) {
				t.Errorf("the stored last commit is %v, want %v", stored.LastCommit.ToProto(), want.ToProto())
			}
		})
	}
}

func TestPaddingCanGiveTheSignedEncodingMoreParts(t *testing.T) {
	b := &Block{Block: newChain(t, 1, 1).LoadBlock(1)}
	id := types.BlockID{Hash: b.Hash(), PartSetHeader: types.PartSetHeader{Total: 3, Hash: bytes.Repeat([]byte{1}, 32)}}
	block, parts, err := b.ToStore(Signed{ID: id, NonCanonical: true}, nil)
	must(t, err)
	blocks := cometstore.NewBlockStore(cometdb.NewMemDB())
	blocks.SaveBlock(block, parts, &types.Commit{Height: 1})
	if stored := FromStore(blocks, blocks.LoadBlock(1), blocks.LoadBlockMeta(1).BlockID); !stored.ClaimedID.Equals(id) || !stored.Stored.IsZero() {
		t.Errorf("the block is stored as %s under %s, want %s", stored.Stored, stored.ClaimedID, id)
	}
}

// An absent vote has a zero time, and an empty block has empty lists of transactions and evidence.
func TestShortEncodingOmitsEveryDefaultAndNothingElse(t *testing.T) {
	block, err := newChain(t, 1, 2).LoadBlock(2).ToProto()
	must(t, err)
	absent := types.NewCommitSigAbsent()
	block.Data.Txs, block.LastCommit.Signatures[0] = nil, *absent.ToProto()
	canonical, err := block.Marshal()
	must(t, err)
	shortest := int64(len(canonical) - maxDefaultBytes - 2 - 2)

	encoded, err := encodeWithin(block, shortest)
	must(t, err)
	if again, err := decodeBlock(encoded).Marshal(); err != nil || !bytes.Equal(again, canonical) {
		t.Errorf("the short encoding is of another block: %v", err)
	}
	if _, err := encodeWithin(block, shortest-1); err == nil {
		t.Error("the limit is ignored")
	}
}
