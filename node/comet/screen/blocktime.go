package screen

import (
	"fmt"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"google.golang.org/protobuf/encoding/protowire"
)

// The numbers of a block's fields.
const (
	headerField     = 1
	lastCommitField = 4
)

// checkTime requires the genesis time for the first block. For later blocks, it permits only one of the two medians that
// CometBFT accepts. The caller has verified the last commit.
func (s *Screen) checkTime(at time.Time, lastCommit *types.Commit) error {
	if s.round.Height == s.o.Genesis.InitialHeight {
		if !at.Equal(s.o.Genesis.GenesisTime) {
			return fmt.Errorf("the first block's time is %s instead of the genesis time", at)
		}
		return nil
	}
	want, err := s.o.MedianTime(lastCommit, s.round.LastValidators)
	if err == nil && !at.Equal(want) {
		return fmt.Errorf("the proposed block's time is the wrong median for the active protocol version: %s instead of %s", at, want)
	}
	return err
}

// checkFutureTime verifies the time of an encoded block before consensus sees it, if that time is in the future.
// Consensus dates each vote after the proposed block, even a vote against an invalid block, so the proposer could
// otherwise choose the time that this node signs.
//
// The clock decides only when the time is verified. A node with a slow clock therefore blames no honest proposer.
func (s *Screen) checkFutureTime(encoded []byte) error {
	var header cmtproto.Header
	if err := decodeField(encoded, headerField, header.Unmarshal); err != nil || header.Time.Before(time.Now()) {
		return err
	}
	if s.round.Height == s.o.Genesis.InitialHeight {
		return s.checkTime(header.Time, nil)
	}
	var message cmtproto.Commit
	if err := decodeField(encoded, lastCommitField, message.Unmarshal); err != nil {
		return err
	}
	commit, err := types.CommitFromProto(&message)
	if err == nil {
		parent, _ := s.round.LastCommit.TwoThirdsMajority()
		err = s.round.LastValidators.VerifyCommit(s.o.Genesis.ChainID, parent, s.round.Height-1, commit)
	}
	if err != nil {
		return fmt.Errorf("the proposed block's last commit is invalid: %w", err)
	}
	return s.checkTime(header.Time, commit)
}

// decodeField passes each occurrence of a field to `merge`, as the decoder of the whole block does. The block must have
// passed blockSchema.check.
func decodeField(block []byte, field protowire.Number, merge func([]byte) error) error {
	for len(block) > 0 {
		number, kind, n := protowire.ConsumeField(block)
		if number == field && kind == protowire.BytesType {
			if err := merge(contentOf(block)); err != nil {
				return fmt.Errorf("the proposed block cannot be decoded: %w", err)
			}
		}
		block = block[n:]
	}
	return nil
}
