package archive

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/libs/protoio"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/storage/chainproof"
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

// uncorrect rewrites the last commit of each file as c supplies it, which is what releases up to 0.8.0 wrote.
func uncorrect(t *testing.T, w *Writer, c chainproof.Chain) {
	t.Helper()
	a, err := Open(w.Dir)
	must(t, err)
	for i, r := range a.Ranges {
		var content []byte
		must(t, a.read(r, func(from io.Reader) (err error) { content, err = io.ReadAll(from); return err }))
		var written *types.Commit
		must(t, a.Blocks(r, func(b *Block) error { written = b.Commit; return nil }))
		old, err := protoio.MarshalDelimited(written.ToProto())
		must(t, err)
		supplied, err := protoio.MarshalDelimited(c.LoadBlockCommit(int64(r.Last)).ToProto())
		must(t, err)
		content = append(bytes.TrimSuffix(content, old), supplied...)
		var file bytes.Buffer
		packed := gzip.NewWriter(&file)
		_, err = packed.Write(content)
		must(t, errors.Join(err, packed.Close(), os.WriteFile(a.File(r), file.Bytes(), 0o600)))
		a.Ranges[i].Bytes, a.Ranges[i].SHA256 = int64(len(content)), sha256.Sum256(content)
	}
	must(t, w.writeManifest(a))
	w.cache = cache{}
}

func faultyChain(t *testing.T, height int64, f faults) *chain {
	return &chain{Chain: chaintest.NewFaulty(t, rand.New(rand.NewPCG(1, 0)), height, nil, f)}
}

var (
	padded     = chaintest.Fault{Padded: true}
	misstating = chaintest.Fault{Round: 1, LastCommit: wrongRound}
	bothFlaws  = chaintest.Fault{Round: 1, LastCommit: wrongRound, Padded: true}
	wrongParts = chaintest.Fault{Round: 1, LastCommit: func(c *types.Commit) { c.BlockID.PartSetHeader.Total++ }}
	wrongHash  = chaintest.Fault{Round: 1, LastCommit: func(c *types.Commit) { c.BlockID.Hash = make([]byte, 32) }}
)

// The files end at blocks 10 and 20.
func TestVerificationAcceptsFaultyBlocksButNotAlteredOnes(t *testing.T) {
	for name, c := range map[string]struct {
		faults         faults
		inBlock, atEnd int64
		want           string
	}{
		"encoding":                            {faults: faults{1: padded, 7: padded, 10: padded, 11: padded, 20: padded}},
		"last commit":                         {faults: faults{7: misstating, 8: misstating, 11: misstating}},
		"both flaws":                          {faults: faults{7: bothFlaws, 8: bothFlaws, 11: bothFlaws, 20: bothFlaws}},
		"both flaws in block 1":               {faults: faults{1: bothFlaws}},
		"misstated encoding":                  {faults: faults{6: padded, 7: wrongParts}},
		"misstated encoding that ends a file": {faults: faults{10: padded, 11: wrongParts}},
		"faulty block after the end":          {faults: faults{21: misstating}},
		"misstated hash at the end":           {faults: faults{20: padded, 21: wrongHash}},
		"misstated parts at the end":          {faults: faults{20: padded, 21: wrongParts}, want: "add it with `tally archive create`"},
		"altered block":                       {inBlock: 6, want: "block 7 is not part"},
		"altered start of a file":             {inBlock: 10, want: "invalid commit for block 10"},
		"altered end of a file":               {atEnd: 10, want: "differs from the commit in block 11"},
		"altered faulty commit":               {faults{11: misstating}, 0, 10, "differs from the commit in block 11"},
	} {
		faulty := faultyChain(t, 21, c.faults)
		w := writer(t.TempDir(), faulty)
		w.Chain = alteredChain{faulty, c.inBlock, c.atEnd}
		extend(t, w, 20, 20)
		uncorrect(t, w, w.Chain)
		if err := check(t, w.Dir, faulty); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

func TestAlteredFirstBlockIsDetectedWithoutItsParent(t *testing.T) {
	c := &chain{Chain: chaintest.NewPlanned(t, rand.New(rand.NewPCG(1, 0)), 11, map[int64]int64{}), base: 4}
	w := writer(t.TempDir(), c)
	w.Chain = alteredChain{chain: c, inBlock: 3}
	extend(t, w, 10, 10)
	if err := check(t, w.Dir, c); err == nil || !strings.Contains(err.Error(), "invalid commit for block 3") {
		t.Errorf("with an altered first block: %v", err)
	}
}

// The ID that the next file claims for a block has not been checked.
func TestWrongClaimedIDDoesNotFailAnIntactBlock(t *testing.T) {
	c := faultyChain(t, 3, faults{2: padded})
	b := &Block{Block: c.LoadBlock(2), Commit: c.LoadBlockCommit(2), ClaimedID: c.LoadBlockMeta(2).BlockID}
	b.ClaimedID.PartSetHeader.Total++
	_, err := b.VerifyCommit(chaintest.ID, c.After[1].Validators)
	must(t, err)
}

// The signed ID of block 10 is then only in block 11.
func TestFileThatEndsWithAMisstatedEncodingIsVerifiedWithTheNextBlock(t *testing.T) {
	c := faultyChain(t, 21, faults{10: padded, 11: wrongParts})
	w := writer(t.TempDir(), c)
	extend(t, w, 10, 10)
	uncorrect(t, w, c)

	rest := writer(t.TempDir(), &chain{Chain: c.Chain, base: 8})
	rest.RangeBlocks = 20 // block 11 is in the middle of a file
	extend(t, rest, 20, 20)
	first, err := Open(w.Dir)
	must(t, err)
	second, err := Open(rest.Dir)
	must(t, err)
	next := Follower{network: chaintest.ID}
	for b, err := range Walk([]*Archive{first, second}, 1) {
		must(t, err)
		_, err = next.Take(b.Block)
		must(t, err)
	}
	if !next.last.Equals(c.LoadBlockMeta(20).BlockID) {
		t.Errorf("two archives end with block %s", next.last)
	}

	extend(t, w, 20, 20)
	must(t, check(t, w.Dir, c))
	w.Chain = &chain{Chain: c.Chain, base: 5} // which cannot repair the file
	must(t, w.Confirm(5, 10))
	remove(t, w.Dir, manifestName)
	must(t, check(t, w.Dir, c))
}

// Confirm and Open must accept a file whose last block has a non-canonical encoding or a misstated commit.
func TestNewFileVerifiesWithoutTheNextBlock(t *testing.T) {
	for name, faults := range map[string]faults{
		"encoding":           {10: padded},
		"round":              {11: misstating},
		"height":             {11: {Round: 1, LastCommit: func(c *types.Commit) { c.Height = 0 }}},
		"parts":              {11: wrongParts},
		"encoding and parts": {10: padded, 11: wrongParts},
	} {
		for _, old := range []bool{false, true} {
			c := faultyChain(t, 11, faults)
			w := writer(t.TempDir(), c)
			extend(t, w, 10, 10)
			if old { // Confirm rewrites such a file if necessary
				uncorrect(t, w, c)
			}
			if err := w.Confirm(1, 10); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			remove(t, w.Dir, manifestName)
			if err := check(t, w.Dir, c); err != nil {
				t.Errorf("%s, without a manifest: %v", name, err)
			}
		}
	}
}
