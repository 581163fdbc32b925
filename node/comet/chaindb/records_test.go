package chaindb

import (
	"bytes"
	"math/rand/v2"
	"testing"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func emptyChain(t *testing.T) Chain {
	t.Helper()
	dbs := &Databases{Dir: t.TempDir()}
	t.Cleanup(func() { must(t, dbs.Close()) })
	c, err := dbs.Chain()
	must(t, err)
	return c
}

// storedChain returns a chain that CometBFT's stores have written. The validators change at height 4.
func storedChain(t *testing.T, top int64) Chain {
	t.Helper()
	source, c := chaintest.NewPlanned(t, rand.New(rand.NewPCG(1, 1)), top, map[int64]int64{2: 500}), emptyChain(t)
	must(t, c.States.Save(source.After[0]))
	for h := int64(1); h <= top; h++ {
		block := source.LoadBlock(h)
		parts, err := block.MakePartSet(types.BlockPartSizeBytes)
		must(t, err)
		c.SaveBlock(block, parts, source.LoadSeenCommit(h))
		must(t, c.States.SaveFinalizeBlockResponse(h, resultsAt(h)))
		must(t, c.States.Save(source.After[h]))
	}
	return c
}

func resultsAt(height int64) *abci.ResponseFinalizeBlock {
	return &abci.ResponseFinalizeBlock{AppHash: []byte{byte(height)}}
}

func TestStateRecordsWrittenByCometBFTAreReadCorrectly(t *testing.T) {
	c := storedChain(t, 5)
	for height, want := range map[int64]int64{3: 1, 4: 4, 6: 4} {
		if since, err := c.ValidatorsSince(height); err != nil || since != want {
			t.Errorf("the validators of height %d date from %d, want %d: %v", height, since, want, err)
		}
	}
	if since, err := ParamsSince(c.StateDB, 6); err != nil || since != 1 {
		t.Errorf("the parameters date from %d, want 1: %v", since, err)
	}
	want, err := resultsAt(5).Marshal()
	must(t, err)
	if got, err := EncodedResults(c.StateDB, 5); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the results are %x, want %x: %v", got, want, err)
	}
	if got, err := EncodedLastResults(c.StateDB); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the last results are %x, want %x: %v", got, want, err)
	}
}

func TestDeleteResultsRemovesCometBFTsRecords(t *testing.T) {
	c := storedChain(t, 5)
	if more, err := c.DeleteResults(3); more || err != nil {
		t.Fatal(more, err)
	}
	c = NewChain(c.BlockDB, c.StateDB) // discards the block store's cache of commits
	for h := int64(1); h <= 5; h++ {
		_, missing := c.States.LoadFinalizeBlockResponse(h)
		has, err := c.HasResults(h)
		must(t, err)
		if kept := h > 3; has != kept || (missing == nil) != kept || (c.LoadSeenCommit(h) != nil) != kept {
			t.Errorf("height %d: HasResults is %t, loading them returns %v, and the seen commit is %v", h, has, missing, c.LoadSeenCommit(h))
		}
		if LoadCommit(c, h) == nil {
			t.Errorf("height %d has no commit", h)
		}
	}
}

func TestNewlySavedBlockResultsAreInvisibleToEarlierReleases(t *testing.T) {
	c := storedChain(t, 1)
	raw, key := c.StateDB.db, resultsKey(1) // earlier releases use the database directly
	want := func(when string, visible, read string) {
		t.Helper()
		direct, err := raw.Get(key)
		must(t, err)
		got, err := EncodedResults(c.StateDB, 1)
		must(t, err)
		if string(direct) != visible || string(got) != read {
			t.Errorf("%s: earlier releases read %q and this release reads %q, want %q and %q", when, direct, got, visible, read)
		}
	}
	must(t, raw.Set(key, []byte("legacy")))
	want("after an earlier release wrote", "legacy", "legacy")
	must(t, c.StateDB.Set(key, []byte("current")))
	want("after this release wrote", "", "current")
	must(t, raw.Set(key, []byte("legacy")))
	must(t, c.StateDB.Delete(key))
	want("after a deletion", "", "")
}

// LoadValidatorsFast returns the same validators as LoadValidators, but does not recompute their proposer priorities.
func TestFastValidatorLoadingDoesNotRecomputeProposerPriorities(t *testing.T) {
	c := storedChain(t, 1)
	stored, err := c.LoadValidators(1)
	must(t, err)
	slow, err := c.States.LoadValidators(2)
	must(t, err)
	fast, err := LoadValidatorsFast(c.States, 2)
	must(t, err)
	if got := fast.ProposerPriorityHash(); !bytes.Equal(got, stored.ProposerPriorityHash()) || bytes.Equal(got, slow.ProposerPriorityHash()) {
		t.Error("the priorities were recomputed")
	}
	if !bytes.Equal(fast.Hash(), slow.Hash()) {
		t.Errorf("got the validators %v, want %v", fast, slow)
	}
}
