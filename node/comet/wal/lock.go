package wal

import (
	"io"

	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// Precommits returns the precommits for blocks that this node logged as its own above a committed height.
func Precommits(head string, committed int64) (votes []*types.Vote, err error) {
	err = eachRecent(head, committed, func(m *cmtcons.WALMessage) {
		vote, err := types.VoteFromProto(ownVote(m))
		if err == nil && vote.Type == cmtproto.PrecommitType && vote.Height > committed && !vote.BlockID.IsZero() {
			votes = append(votes, vote)
		}
	})
	return votes, err
}

// Block assembles the block of one of those precommits from the logged parts. It returns nil if a part is missing.
func Block(head string, precommit *types.Vote) (*types.Block, *types.PartSet, error) {
	parts := types.NewPartSetFromHeader(precommit.BlockID.PartSetHeader)
	err := eachRecent(head, precommit.Height-1, func(m *cmtcons.WALMessage) {
		if info := m.GetMsgInfo(); info != nil && info.Msg.GetBlockPart().GetHeight() == precommit.Height {
			if part, err := types.PartFromProto(&info.Msg.GetBlockPart().Part); err == nil {
				_, _ = parts.AddPart(part) // fails for the parts of other blocks
			}
		}
	})
	if err != nil || !parts.IsComplete() {
		return nil, nil, err
	}
	encoded, _ := io.ReadAll(parts.GetReader()) // reading from memory cannot fail
	var message cmtproto.Block
	if err := message.Unmarshal(encoded); err != nil {
		return nil, nil, err
	}
	block, err := types.BlockFromProto(&message)
	return block, parts, err
}

// eachRecent visits the records of the newest files, down to the file with the marker of a committed height.
func eachRecent(head string, committed int64, visit func(*cmtcons.WALMessage)) error {
	files, err := Files(head)
	for i, ended := 0, false; err == nil && !ended && i < len(files); i++ {
		var data []byte
		data, err = ReadFile(files[i])
		Each(data, func(m *cmtcons.WALMessage, nested bool) {
			if !nested {
				end := m.GetEndHeight().GetHeight()
				ended = ended || 0 < end && end <= committed // each new head may begin with height 0
				visit(m)
			}
		}, func() {})
	}
	return err
}
