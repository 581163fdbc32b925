package screen

import (
	"errors"
	"fmt"

	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// Admits reports whether a peer's consensus message may be queued and written to the WAL, which CometBFT does before
// it validates the message. Admits waits for the consensus lock only if the message belongs to an oversized block.
func (s *Screen) Admits(e p2p.Envelope) bool {
	switch m := e.Message.(type) {
	case *cmtcons.Vote:
		if hasExtension(m.Vote) {
			s.blameSender(e.Src, errors.New("a vote has an extension"))
			return false
		}
	case *cmtcons.Proposal:
		if err := s.checkPartCount(int64(m.Proposal.BlockID.PartSetHeader.Total)); err != nil {
			s.blameSigner(&m.Proposal, err)
			return false
		}
	case *cmtcons.BlockPart:
		if total := m.Part.Proof.Total; s.checkPartCount(total) != nil {
			// Without a proposal, consensus expects a block only if more than two thirds have voted for it.
			return int64(s.snapshot().ProposalBlockParts.Total()) == total
		}
	}
	return true
}

// hasExtension reports whether a vote has an extension. Extensions are disabled, and a vote's signature does not
// cover them.
func hasExtension(v *cmtproto.Vote) bool {
	return len(v.GetExtension()) > 0 || len(v.GetExtensionSignature()) > 0
}

func (s *Screen) checkPartCount(total int64) error {
	if limit := s.maxBlockSize()/int64(types.BlockPartSizeBytes) + 1; total > limit {
		return fmt.Errorf("the proposed block has %d parts, and maxBlockBytes allows %d", total, limit)
	}
	return nil
}

// blameSigner reports a faulty proposal if the current round's proposer signed it.
func (s *Screen) blameSigner(p *cmtproto.Proposal, fault error) {
	rs := s.snapshot()
	if _, malformed := types.ProposalFromProto(p); malformed == nil && p.Height == rs.Height && p.Round == rs.Round &&
		rs.Validators.GetProposer().PubKey.VerifySignature(types.ProposalSignBytes(s.o.Genesis.ChainID, p), p.Signature) {
		s.blameProposer(rs, fault)
	}
}
