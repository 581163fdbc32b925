package chaindb

import (
	"errors"
	"fmt"
	"slices"
	"sort"

	cometdb "github.com/cometbft/cometbft-db"
	cmtstate "github.com/cometbft/cometbft/proto/tendermint/state"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// CometBFT keeps the header, commit and validator set of a pruned block to verify evidence, but has no
// API to add or delete them. This file writes the records directly.

// validatorCheckpointInterval is the number of blocks after which CometBFT stores the full validator set
// even if it is unchanged.
const validatorCheckpointInterval = 100_000

// SaveHeaders stores the headers of pruned blocks, which must be consecutive and in descending order. A nil
// validator set means that the set is the same as at the previous height.
func SaveHeaders(blocks, states cometdb.DB, list []*types.LightBlock) error {
	headers, validators := blocks.NewBatch(), states.NewBatch()
	defer headers.Close()
	defer validators.Close()
	var since int64 // the latest height at which the full set was written
	var current *types.ValidatorSet
	for _, h := range slices.Backward(list) {
		set := h.ValidatorSet
		if set == nil && h.Height%validatorCheckpointInterval == 0 {
			set = current
		}
		if set != nil {
			since, current = h.Height, set
		}
		if err := errors.Join(saveHeader(headers, h.SignedHeader), saveValidators(validators, h.Height, since, set)); err != nil {
			return fmt.Errorf("save header %d: %w", h.Height, err)
		}
	}
	// Validator sets are written first, because readers assume that every stored header has its validator set.
	err := validators.WriteSync()
	if err == nil {
		err = headers.WriteSync()
	}
	if err != nil {
		return fmt.Errorf("save headers: %w", err)
	}
	return nil
}

func saveHeader(to cometdb.Batch, h *types.SignedHeader) error {
	meta, err := (&cmtproto.BlockMeta{BlockID: h.Commit.BlockID.ToProto(), Header: *h.Header.ToProto()}).Marshal()
	if err != nil {
		return err
	}
	commit, err := h.Commit.ToProto().Marshal()
	if err != nil {
		return err
	}
	return errors.Join(to.Set(headerKey(h.Height), meta), to.Set(commitKey(h.Height), commit))
}

// saveValidators writes the validator record for a height. If set is nil, the record only points to the full
// set stored at height `since`.
func saveValidators(to cometdb.Batch, height, since int64, set *types.ValidatorSet) error {
	info := &cmtstate.ValidatorsInfo{LastHeightChanged: since}
	if set != nil {
		message, err := set.ToProto()
		if err != nil {
			return err
		}
		info.ValidatorSet = message
	}
	value, err := info.Marshal()
	if err != nil {
		return err
	}
	return to.Set(validatorsKey(height), value)
}

// HeaderStore provides a node's stored headers and commits.
type HeaderStore interface {
	Base() int64
	LoadBlockMeta(height int64) *types.BlockMeta
	LoadBlockCommit(height int64) *types.Commit
}

// LoadSignedHeader returns a header with its commit, or nil if either is missing.
func LoadSignedHeader(blocks HeaderStore, height int64) *types.SignedHeader {
	if height < 1 {
		return nil
	}
	meta, commit := blocks.LoadBlockMeta(height), blocks.LoadBlockCommit(height)
	if meta == nil || commit == nil {
		return nil
	}
	return &types.SignedHeader{Header: &meta.Header, Commit: commit}
}

// FirstHeader returns the lowest height with a stored header, even if its block has been pruned. All later
// headers are stored.
func FirstHeader(blocks HeaderStore) int64 {
	return int64(1 + sort.Search(int(blocks.Base()-1), func(i int) bool { return blocks.LoadBlockMeta(int64(i+1)) != nil }))
}

// RemoveHeaders deletes the headers, commits and validator sets of the pruned blocks in [from, to).
func RemoveHeaders(blocks, states cometdb.DB, from, to int64) error {
	since, err := ValidatorsSince(states, to)
	if err != nil {
		return err
	}
	headers, validators := blocks.NewBatch(), states.NewBatch()
	defer headers.Close()
	defer validators.Close()
	for h := from; h < to; h++ {
		err = errors.Join(err, headers.Delete(headerKey(h)), headers.Delete(commitKey(h)))
		if h != since && h != to-to%validatorCheckpointInterval { // later heights refer to these two records
			err = errors.Join(err, validators.Delete(validatorsKey(h)))
		}
	}
	return errors.Join(err, headers.WriteSync(), validators.WriteSync())
}
