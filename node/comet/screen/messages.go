package screen

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// dataChannel is CometBFT's consensus.DataChannel. Importing that package would link libp2p into every user of this one.
const dataChannel = 0x21

// Admits reports whether a peer's consensus message may be queued and written to the WAL, which CometBFT does before
// it validates the message. Admits waits if the peer has exceeded its allowance. It waits for the consensus lock only if
// the message belongs to an oversized block.
func (s *Screen) Admits(e p2p.Envelope) bool {
	switch m := e.Message.(type) {
	case *cmtcons.NewRoundStep:
		// Once gossip knows a peer's round, it repeats a failed send without a pause.
		info, _ := e.Src.NodeInfo().(p2p.DefaultNodeInfo)
		return info.HasChannel(dataChannel)
	case *cmtcons.Vote:
		if hasExtension(m.Vote) {
			s.Blame(e.Src.ID(), errors.New("a vote has an extension"))
			return false
		}
		return s.pace(e.Src, m.Size())
	case *cmtcons.Proposal:
		if err := s.checkPartCount(int64(m.Proposal.BlockID.PartSetHeader.Total)); err != nil {
			return s.pace(e.Src, m.Size()) && s.admitsOversized(&m.Proposal, err)
		}
		return s.pace(e.Src, m.Size())
	case *cmtcons.BlockPart:
		if total := m.Part.Proof.Total; s.checkPartCount(total) != nil {
			return slices.ContainsFunc(majorities(s.snapshot().Votes), func(id types.BlockID) bool { return int64(id.PartSetHeader.Total) == total })
		}
		return s.pace(e.Src, m.Size())
	}
	return true
}

// hasExtension reports whether a vote has an extension. Extensions are disabled, and a vote's signature does not
// cover them.
func hasExtension(v *cmtproto.Vote) bool {
	return len(v.GetExtension()) > 0 || len(v.GetExtensionSignature()) > 0
}

func (s *Screen) checkPartCount(total int64) error {
	if limit := s.MaxBlockSize()/int64(types.BlockPartSizeBytes) + 1; total > limit {
		return fmt.Errorf("the proposed block has %d parts, and maxBlockBytes allows %d", total, limit)
	}
	return nil
}

// admitsOversized admits a proposal with too many parts if its block has a majority from an earlier round. Validators
// that are locked on such a block need this node's vote.
func (s *Screen) admitsOversized(message *cmtproto.Proposal, fault error) bool {
	rs := s.snapshot()
	p, err := types.ProposalFromProto(message)
	switch {
	case err != nil || p.Height != rs.Height || p.Round != rs.Round:
		return false
	case hasMajority(rs.Votes, p.BlockID.PartSetHeader):
		return true
	case rs.Validators.GetProposer().PubKey.VerifySignature(types.ProposalSignBytes(s.o.Genesis.ChainID, message), p.Signature):
		rs.Proposal = p
		s.blameProposer(rs, fault)
	}
	return false
}
