package sweep

import (
	"bytes"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// This file builds the valid messages of the member's current turn. Each call returns a new copy.

// otherBlock returns the ID of a block that does not exist.
func otherBlock(n byte) cmtproto.BlockID {
	hash := bytes.Repeat([]byte{n}, 32)
	return cmtproto.BlockID{Hash: hash, PartSetHeader: cmtproto.PartSetHeader{Total: 1, Hash: hash}}
}

// validBlock returns a block with a transfer, and with the member's vote in its last commit.
func (m *Member) validBlock(evidence ...cmtproto.Evidence) *cmtproto.Block {
	b := must(must(m.state.MakeBlock(m.height(), types.Txs{m.transfer(ownPayer)}, m.lastCommit.Clone(), nil, m.address)).ToProto())
	b.LastCommit.Signatures[m.own] = m.ownSignature(b.Header.Time)
	m.seal(b, func() {})
	b.Evidence.Evidence = evidence
	attempt(func() { b.Header.EvidenceHash = evidenceHash(b.Evidence) })
	return b
}

// minimalBlock returns a block whose last commit needs the member's vote, which gives that vote the most weight.
func (m *Member) minimalBlock() *cmtproto.Block {
	b := m.validBlock()
	b.LastCommit.Signatures[m.own^2] = cmtproto.CommitSig{BlockIdFlag: cmtproto.BlockIDFlagAbsent}
	return b
}

// proposal is the messages that propose a block.
type proposal struct {
	id     cmtproto.BlockID
	signed *cmtcons.Proposal
	parts  []*cmtcons.BlockPart
}

func (m *Member) proposalOf(b *cmtproto.Block) (p proposal) {
	parts := types.NewPartSetFromData(marshal(b), types.BlockPartSizeBytes)
	p.id = cmtproto.BlockID{Hash: headerHash(&b.Header), PartSetHeader: cmtproto.PartSetHeader{Total: parts.Total(), Hash: parts.Hash()}}
	p.signed = &cmtcons.Proposal{
		Proposal: cmtproto.Proposal{
			Type:      cmtproto.ProposalType,
			Height:    m.height(),
			PolRound:  -1,
			BlockID:   p.id,
			Timestamp: time.Now().UTC(),
		},
	}
	m.seal(p.signed, func() {})
	for i := range int(parts.Total()) {
		p.parts = append(p.parts, &cmtcons.BlockPart{Height: m.height(), Part: *must(parts.GetPart(i).ToProto())})
	}
	return p
}

func (p proposal) send(l *link) {
	l.send(dataChannel, p.signed)
	for _, part := range p.parts {
		l.send(dataChannel, part)
	}
}

func (m *Member) validProposal() proposal { return m.proposalOf(m.validBlock()) }

func (m *Member) roundStep() *cmtcons.NewRoundStep {
	return &cmtcons.NewRoundStep{Height: m.height(), Step: uint32(cstypes.RoundStepPropose), LastCommitRound: m.lastCommit.Round}
}

func (m *Member) vote(kind cmtproto.SignedMsgType, height int64, id cmtproto.BlockID) *cmtproto.Vote {
	return &cmtproto.Vote{Type: kind, Height: height, BlockID: id, Timestamp: time.Now().UTC(), ValidatorAddress: m.address, ValidatorIndex: int32(m.own)}
}

func (m *Member) doubleVote() *cmtproto.DuplicateVoteEvidence {
	height := m.state.LastBlockHeight
	return &cmtproto.DuplicateVoteEvidence{
		VoteA: m.vote(cmtproto.PrecommitType, height, otherBlock(1)), VoteB: m.vote(cmtproto.PrecommitType, height, otherBlock(2)),
		TotalVotingPower: m.founders.TotalVotingPower(), ValidatorPower: m.founders.Validators[m.own].VotingPower, Timestamp: m.state.LastBlockTime,
	}
}

func (m *Member) signedHeader(height int64) *cmtproto.SignedHeader {
	return &cmtproto.SignedHeader{Header: m.blocks[height].Header.ToProto(), Commit: m.blocks[height+1].LastCommit.ToProto()}
}

// lightAttack accuses the signers of a real block. One member cannot make valid evidence of this kind, but this evidence
// passes every check except that the block must differ from the chain's.
func (m *Member) lightAttack() *cmtproto.LightClientAttackEvidence {
	block := &cmtproto.LightBlock{SignedHeader: m.signedHeader(m.contested), ValidatorSet: must(m.founders.ToProto())}
	block.SignedHeader.Commit.Signatures[m.own] = m.ownSignature(m.blocks[m.contested+1].Time)
	return &cmtproto.LightClientAttackEvidence{
		ConflictingBlock: block, CommonHeight: m.contested - 1, ByzantineValidators: must(m.founders.ToProto()).Validators,
		TotalVotingPower: m.founders.TotalVotingPower(), Timestamp: m.blocks[m.contested-1].Time,
	}
}

// asEvidence wraps either kind of evidence.
func asEvidence(piece any) cmtproto.Evidence {
	if votes, is := piece.(*cmtproto.DuplicateVoteEvidence); is {
		return cmtproto.Evidence{Sum: &cmtproto.Evidence_DuplicateVoteEvidence{DuplicateVoteEvidence: votes}}
	}
	return cmtproto.Evidence{Sum: &cmtproto.Evidence_LightClientAttackEvidence{LightClientAttackEvidence: piece.(*cmtproto.LightClientAttackEvidence)}}
}
