package chaindb

import (
	"bytes"
	"math/rand/v2"
	"testing"

	cometdb "github.com/cometbft/cometbft-db"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

// CometBFT stores the full validator set at periodic checkpoint heights, and later heights refer to it. RemoveHeaders
// must delete old records, but keep the checkpoint that is still referenced.
func TestRemovingHeadersKeepsAValidatorSetThatIsStillReferenced(t *testing.T) {
	const from, to = validatorCheckpointInterval - 2, validatorCheckpointInterval + 2
	c := chaintest.New(t, rand.New(rand.NewPCG(1, 1)), 0)
	state := c.After[0]
	for height := int64(from); height <= to; height++ {
		state.LastBlockHeight = height - 2 // Save stores the validator set of LastBlockHeight+2
		if err := c.Save(state); err != nil {
			t.Fatal(err)
		}
	}
	if err := RemoveHeaders(cometdb.NewMemDB(), c.States, from, to); err != nil {
		t.Fatal(err)
	}
	if err := c.States.Delete(validatorsKey(1)); err != nil { // leaves the checkpoint as the only copy of the validator set
		t.Fatal(err)
	}
	if _, err := c.LoadValidators(to); err != nil {
		t.Errorf("the retained height has no validators: %v", err)
	}
	if _, err := c.LoadValidators(to - 1); err == nil {
		t.Error("the removed height still has validators")
	}
}

// CometBFT's stores must be able to read the records that SaveHeaders writes. The heights span a checkpoint, at which
// CometBFT expects a full validator set.
func TestSavedHeadersAreReadByCometBFT(t *testing.T) {
	const lowest, top = validatorCheckpointInterval - 2, validatorCheckpointInterval + 1
	source, c := chaintest.New(t, rand.New(rand.NewPCG(1, 1)), 2), emptyChain(t)
	var list []*types.LightBlock
	for height := int64(top); height >= lowest; height-- {
		header, commit := source.LoadBlockMeta(1).Header, source.LoadBlockCommit(1).Clone()
		header.Height, commit.Height = height, height
		commit.BlockID.Hash = header.Hash()
		list = append(list, &types.LightBlock{SignedHeader: &types.SignedHeader{Header: &header, Commit: commit}})
	}
	list[len(list)-1].ValidatorSet = source.Founders
	must(t, SaveHeaders(c.BlockDB, c.StateDB, list))
	for _, h := range list {
		meta, commit := c.LoadBlockMeta(h.Height), c.LoadBlockCommit(h.Height)
		if meta == nil || commit == nil || !bytes.Equal(meta.Header.Hash(), h.Hash()) || commit.Height != h.Height {
			t.Errorf("height %d has the header %v and the commit %v", h.Height, meta, commit)
		}
		if set, err := c.LoadValidators(h.Height); err != nil || !bytes.Equal(set.Hash(), source.Founders.Hash()) {
			t.Errorf("height %d has the validators %v: %v", h.Height, set, err)
		}
	}
	for height, want := range map[int64]int64{lowest + 1: lowest, top: validatorCheckpointInterval} {
		if since, err := c.ValidatorsSince(height); err != nil || since != want {
			t.Errorf("height %d refers to the set at %d, want %d: %v", height, since, want, err)
		}
	}
}
