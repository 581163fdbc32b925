package archive

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	cometdb "github.com/cometbft/cometbft-db"
	cometstore "github.com/cometbft/cometbft/store"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

type faults = map[int64]chaintest.Fault

func wrongRound(c *types.Commit) { c.Round++ }

// alteredChain changes the round of a commit, in the block that contains it or at the end of a file.
type alteredChain struct {
	*chain
	inBlock, atEnd int64 // the commit's height, or 0
}

func (c alteredChain) LoadBlock(height int64) *types.Block {
	block := c.chain.LoadBlock(height)
	if c.inBlock > 0 && height == c.inBlock+1 {
		wrongRound(block.LastCommit)
	}
	return block
}

func (c alteredChain) LoadBlockCommit(height int64) *types.Commit {
	commit := c.chain.LoadBlockCommit(height).Clone()
	if height == c.atEnd {
		wrongRound(commit)
	}
	return commit
}

// The files end at blocks 10 and 20.
func TestVerificationAcceptsFaultyBlocksButNotAlteredOnes(t *testing.T) {
	padded, misstating := chaintest.Fault{Padded: true}, chaintest.Fault{Round: 1, LastCommit: wrongRound}
	wrongParts := chaintest.Fault{Round: 1, LastCommit: func(c *types.Commit) { c.BlockID.PartSetHeader.Total++ }}
	for name, c := range map[string]struct {
		faults         faults
		inBlock, atEnd int64
		want           string
	}{
		"encoding":                 {faults: faults{1: padded, 7: padded, 10: padded, 11: padded, 20: padded}},
		"last commit":              {faults: faults{7: misstating, 8: misstating, 11: misstating}},
		"misstated encoding":       {faults: faults{6: padded, 7: wrongParts}},
		"altered block":            {inBlock: 6, want: "block 7 is not part"},
		"altered padded block":     {faults{7: padded}, 6, 0, "invalid commit for block 6"},
		"altered start of a file":  {faults{11: padded}, 10, 0, "invalid commit for block 10"},
		"altered end of a file":    {atEnd: 10, want: "block 11 does not prove"},
		"altered faulty commit":    {faults{11: misstating}, 0, 10, "block 11 does not prove"},
		"altered end of the chain": {atEnd: 20, want: "only block 21 shows"},
	} {
		faulty := &chain{Chain: chaintest.NewFaulty(t, rand.New(rand.NewPCG(1, 0)), 21, nil, c.faults)}
		w := writer(t.TempDir(), faulty)
		w.Chain = alteredChain{faulty, c.inBlock, c.atEnd}
		extend(t, w, 20, 20)
		if err := check(t, w.Dir, faulty); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

func TestArchiveThatEndsBeforeAWrongLastCommitVerifiesOnceExtended(t *testing.T) {
	faulty := &chain{Chain: chaintest.NewFaulty(t, rand.New(rand.NewPCG(1, 0)), 12, nil, faults{11: {Round: 1, LastCommit: wrongRound}})}
	w := writer(t.TempDir(), faulty)
	extend(t, w, 10, 10)
	if err := check(t, w.Dir, faulty); err == nil || !strings.Contains(err.Error(), "`tally archive create`") {
		t.Errorf("before the extension: %v", err)
	}
	if _, err := w.ExtendAll(11); err != nil {
		t.Fatal(err)
	}
	if err := check(t, w.Dir, faulty); err != nil {
		t.Error(err)
	}
}

// Padding can give the signed encoding more parts than the canonical one.
func TestReencodedBlockIsStoredUnderItsSignedID(t *testing.T) {
	c := newChain(t, 1, 1)
	block, id := c.LoadBlock(1), c.LoadBlockMeta(1).BlockID
	id.PartSetHeader = types.PartSetHeader{Total: 3, Hash: bytes.Repeat([]byte{1}, 32)}
	signed := Signed{ID: id, Commit: c.LoadSeenCommit(1), Parts: chaintest.Fault{}.Apply(t, block), NonCanonical: true}
	parts, err := signed.PartsToStore()
	if err != nil {
		t.Fatal(err)
	}
	blocks := cometstore.NewBlockStore(cometdb.NewMemDB())
	blocks.SaveBlock(block, parts, signed.Commit)
	b := FromStore(blocks, blocks.LoadBlock(1), blocks.LoadBlockMeta(1).BlockID)
	if !b.ClaimedID.Equals(id) || !b.HashesTo(id.Hash) || !b.Stored.IsZero() {
		t.Errorf("block %s is stored as %s under %s, want %s", b.Hash(), b.Stored, b.ClaimedID, id)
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
