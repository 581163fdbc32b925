package sweep

import (
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtbits "github.com/cometbft/cometbft/proto/tendermint/libs/bits"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// signedSubjects are the messages that can become part of the chain.
func signedSubjects() []*subject {
	return []*subject{
		inTurn[cmtproto.Block]("proposed-block", dataChannel, true, func(d *delivery) { d.proposeCase(d.proposalOf(changed(d, d.minimalBlock()))) }),
		inTurn[cmtcons.Proposal]("proposal", dataChannel, true, func(d *delivery) {
			p := d.validProposal()
			changed(d, p.signed)
			d.proposeCase(p)
		}),
		inTurn[cmtcons.BlockPart]("block-part", dataChannel, true, func(d *delivery) {
			p := d.validProposal()
			changed(d, p.parts[0])
			d.proposeCase(p)
		}),
		inTurn[cmtcons.Vote]("prevote", voteChannel, false, func(d *delivery) { d.voteCase(cmtproto.PrevoteType, d.validProposal().id) }),
		inTurn[cmtcons.Vote]("precommit", voteChannel, true, func(d *delivery) { d.voteCase(cmtproto.PrecommitType, d.validProposal().id) }),
		inTurn[cmtcons.Vote]("nil-precommit", voteChannel, true, func(d *delivery) { d.voteCase(cmtproto.PrecommitType, cmtproto.BlockID{}) }),
		inTurn[cmtcons.Vote]("conflicting-vote", voteChannel, true, (*delivery).voteTwice),
		proposedEvidence("proposed-double-vote", true, (*delivery).doubleVote),
		proposedEvidence("proposed-light-attack", false, (*delivery).lightAttack),
		scripted[cmtproto.DuplicateVoteEvidence](subject{name: "double-vote", route: Peer, channel: evidenceChannel, commits: true}, func(d *delivery) error {
			d.sendEvidence(asEvidence(changed(d, d.doubleVote())))
			return nil
		}),
		inTurn[cmtproto.EvidenceList]("evidence-list", evidenceChannel, true, func(d *delivery) {
			piece := d.doubleVote()
			d.send(evidenceChannel, changed(d, &cmtproto.EvidenceList{Evidence: []cmtproto.Evidence{asEvidence(piece)}}))
			d.expect(piece)
			d.proposeValidBlock()
		}),
		scripted[cmtproto.LightClientAttackEvidence](subject{
			name:    "light-attack",
			route:   Peer,
			channel: evidenceChannel,
			refused: true,
		}, func(d *delivery) error {
			d.sendEvidence(asEvidence(changed(d, d.lightAttack())))
			return nil
		}),
	}
}

func inTurn[T any](name string, channel byte, commits bool, script func(*delivery)) *subject {
	return scripted[T](subject{name: name, route: Turn, channel: channel, commits: commits}, func(d *delivery) error {
		d.send(stateChannel, d.roundStep())
		script(d)
		return nil
	})
}

// proposedEvidence skips the evidence for which CometBFT's decoder returns an error. All such blocks take the same path as
// other malformed blocks, and each piece is still delivered on the evidence channel.
func proposedEvidence[T any](name string, commits bool, sample func(*delivery) *T) *subject {
	s := inTurn[T](name, dataChannel, commits, func(d *delivery) { d.proposeCase(d.proposalOf(d.validBlock(asEvidence(changed(d, sample(d)))))) })
	s.redundant = func(d *delivery) (malformed bool) {
		attempt(func() {
			var e cmtproto.Evidence
			err := e.Unmarshal(marshal(new(asEvidence(changed(d, sample(d))))))
			if err == nil {
				_, err = types.EvidenceFromProto(&e)
			}
			malformed = err != nil
		})
		return malformed && !d.IsControl()
	}
	return s
}

func (d *delivery) proposeCase(p proposal) {
	d.expect(&p.id)
	for _, l := range d.links {
		p.send(l)
	}
}

// voteCase votes before the proposal, so that the vote is counted before the honest ones.
func (d *delivery) voteCase(kind cmtproto.SignedMsgType, id cmtproto.BlockID) {
	message := changed(d, &cmtcons.Vote{Vote: d.vote(kind, d.height(), id)})
	if v := message.Vote; v != nil {
		d.expect(new(commitSig(v, cmtproto.BlockIDFlagCommit)))
		d.expect(new(commitSig(v, cmtproto.BlockIDFlagNil)))
	}
	d.voteAndPropose(message)
}

// voteTwice makes the validators create the evidence themselves.
func (d *delivery) voteTwice() {
	first := d.vote(cmtproto.PrecommitType, d.height(), otherBlock(1))
	d.signVote(first)
	second := changed(d, &cmtcons.Vote{Vote: d.vote(cmtproto.PrecommitType, d.height(), d.validProposal().id)})
	d.expect(first)
	d.send(voteChannel, &cmtcons.Vote{Vote: first})
	d.voteAndPropose(second)
}

func (d *delivery) voteAndPropose(vote *cmtcons.Vote) {
	d.send(voteChannel, vote)
	for _, l := range d.links {
		_ = l.confirm(d.ctx) // run confirms again, and handles the error
	}
	d.proposeValidBlock()
}

func (d *delivery) sendEvidence(e cmtproto.Evidence) {
	d.expect(&e)
	d.send(evidenceChannel, &cmtproto.EvidenceList{Evidence: []cmtproto.Evidence{e}})
}

// roundSubjects are the claims about a peer's progress, which steer a validator's gossip.
func roundSubjects() []*subject {
	return []*subject{
		plain(subject{name: "round-step", channel: stateChannel, inRound: true}, (*delivery).roundStep),
		plain(subject{name: "joining-round-step", channel: stateChannel, inRound: true, joining: true}, (*delivery).roundStep),
		inRound("consensus-message", stateChannel, func(d *delivery) *cmtcons.Message { return d.roundStep().Wrap().(*cmtcons.Message) }),
		inRound("valid-block", stateChannel, func(d *delivery) *cmtcons.NewValidBlock {
			return &cmtcons.NewValidBlock{Height: d.height(), BlockPartSetHeader: d.validProposal().id.PartSetHeader, BlockParts: &cmtbits.BitArray{Bits: 1}}
		}),
		inRound("has-vote", stateChannel, func(d *delivery) *cmtcons.HasVote {
			return &cmtcons.HasVote{Height: d.height(), Type: cmtproto.PrevoteType, Index: int32(d.own)}
		}),
		inRound("majority", stateChannel, func(d *delivery) *cmtcons.VoteSetMaj23 {
			return &cmtcons.VoteSetMaj23{Height: d.height(), Type: cmtproto.PrecommitType, BlockID: d.validProposal().id}
		}),
		inRound("vote-bits", voteBitsChannel, func(d *delivery) *cmtcons.VoteSetBits {
			return &cmtcons.VoteSetBits{
				Height:  d.height(),
				Type:    cmtproto.PrevoteType,
				BlockID: d.validProposal().id,
				Votes:   cmtbits.BitArray{Bits: validatorCount},
			}
		}),
		inRound("proof-of-lock", dataChannel, func(d *delivery) *cmtcons.ProposalPOL {
			step, p := d.roundStep(), d.validProposal().signed // the message counts only after a proposal that names its round
			step.Round = 1
			p.Proposal.Round = 1
			p.Proposal.PolRound = 0
			d.send(stateChannel, step)
			d.send(dataChannel, p)
			return &cmtcons.ProposalPOL{Height: d.height(), ProposalPol: cmtbits.BitArray{Bits: validatorCount}}
		}),
	}
}

// inRound is like plain, for a peer that is in the validator's round. An old vote makes the validator allocate the peer's
// bit arrays, without which it ignores most claims.
func inRound[T any](name string, channel byte, sample func(*delivery) *T) *subject {
	return plain(subject{name: name, channel: channel, inRound: true}, func(d *delivery) *T {
		d.send(stateChannel, d.roundStep())
		d.send(voteChannel, &cmtcons.Vote{Vote: new(d.honestVote(precommits))})
		return sample(d)
	})
}
