//go:build long

package main

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// This file makes and sends the messages of faulty members.

// unknownBlock is a well-formed ID of no block.
var unknownBlock = types.BlockID{Hash: make([]byte, 32), PartSetHeader: types.PartSetHeader{Total: 1, Hash: make([]byte, 32)}}

type block struct {
	id    types.BlockID
	parts *types.PartSet
}

func newBlock(b *types.Block, parts *types.PartSet) block {
	return block{types.BlockID{Hash: b.Hash(), PartSetHeader: parts.Header()}, parts}
}

// delivery identifies something that a faulty member sends once on a connection.
type delivery struct {
	connection *connection
	round      *round
	kind       cmtproto.SignedMsgType
	purpose    string
}

// once returns the connection from a faulty member to a node, or nil if there is none or it has had this delivery.
func (a *adversary) once(from, to *member, r *round, kind cmtproto.SignedMsgType, purpose string) *connection {
	l := a.links[[2]*member{to, from}]
	if l == nil {
		return nil
	}
	d := delivery{l.ends[0], r, kind, purpose}
	if a.sent[d] {
		return nil
	}
	a.sent[d] = true
	return d.connection
}

func (a *adversary) vote(r *round, to *member, kind cmtproto.SignedMsgType, t tactic) {
	if t == voteNil {
		a.sendVotes(r, to, kind, types.BlockID{}, "nil votes")
	}
	if t == split || t == equivocate && !r.revealed[to] && a.settled(r, kind) {
		a.sendVotes(r, to, kind, unknownBlock, "votes for an unknown block")
	}
	if t != complete && t != equivocate {
		return
	}
	switch id, possible := a.majority(r, kind); {
	case possible && t == equivocate:
		a.sendVotes(r, to, kind, id, conflicting)
	case possible:
		a.sendVotes(r, to, kind, id, "votes that complete a majority")
	case a.settled(r, kind):
		a.sendVotes(r, to, kind, unknownBlock, "votes for an unknown block")
	}
}

const conflicting = "conflicting votes that complete a majority"

// sendVotes sends each faulty member's vote. It first claims a majority, without which a node ignores a conflicting vote.
// The node may have received another vote through an honest peer.
func (a *adversary) sendVotes(r *round, to *member, kind cmtproto.SignedMsgType, id types.BlockID, purpose string) {
	for _, from := range a.faulty {
		c := a.once(from, to, r, kind, purpose)
		if c == nil || !r.validators.HasAddress(from.key.Address) {
			continue
		}
		a.log.count("faulty " + purpose)
		if !id.Equals(unknownBlock) && r.views[to].tactic(kind) != voteNil {
			c.enqueue(consensus.StateChannel, &cmtcons.VoteSetMaj23{Height: r.height, Round: r.round, Type: kind, BlockID: id.ToProto()})
		}
		c.enqueue(consensus.VoteChannel, &cmtcons.Vote{Vote: a.signVote(r, from, kind, id)})
	}
}

func (a *adversary) signVote(r *round, from *member, kind cmtproto.SignedMsgType, id types.BlockID) *cmtproto.Vote {
	index, _ := r.validators.GetByAddress(from.key.Address)
	v := &cmtproto.Vote{
		Type: kind, Height: r.height, Round: r.round, BlockID: id.ToProto(), Timestamp: time.Now(), ValidatorAddress: from.key.Address, ValidatorIndex: index,
	}
	m := a.roster.message(v)
	if a.signed[m] == nil {
		v.Signature = must(from.key.PrivKey.Sign(types.VoteSignBytes(a.chainID, v)))
		a.signed[m] = v
	}
	return a.signed[m]
}

// power returns the power of the faulty members, plus that of the honest validators whose vote matches.
func (a *adversary) power(r *round, kind cmtproto.SignedMsgType, matches func(types.BlockID) bool) (sum int64) {
	for _, v := range r.votes[kind] {
		if matches(v.BlockID) {
			sum += r.validators.Validators[v.ValidatorIndex].VotingPower
		}
	}
	for _, v := range r.validators.Validators {
		if a.faultyMember(v.Address) != nil {
			sum += v.VotingPower
		}
	}
	return sum
}

// faultyMember returns nil for the address of an honest validator.
func (w *world) faultyMember(address types.Address) *member {
	for _, m := range w.faulty {
		if bytes.Equal(m.key.Address, address) {
			return m
		}
	}
	return nil
}

// majority returns the value for which the faulty members can complete a majority, or else unknownBlock.
func (a *adversary) majority(r *round, kind cmtproto.SignedMsgType) (_ types.BlockID, possible bool) {
	for _, v := range r.votes[kind] {
		if isMajority(a.power(r, kind, v.BlockID.Equals), r.validators) {
			return v.BlockID, true
		}
	}
	return unknownBlock, false
}

// settled reports whether a majority is possible, or no further honest vote is expected.
func (a *adversary) settled(r *round, kind cmtproto.SignedMsgType) bool {
	_, possible := a.majority(r, kind)
	return possible || !slices.ContainsFunc(a.honest, func(m *member) bool {
		rs := m.state()
		return r.votes[kind][m] == nil && rs != nil && positionOf(rs) == r.position && rs.Step < cstypes.RoundStepCommit &&
			(kind == cmtproto.PrevoteType || r.views[m].prevotes != blind)
	})
}

// pull sends a lagging validator enough prevotes to make it skip to a round.
func (a *adversary) pull(r *round, to *member, t tactic) {
	const kind = cmtproto.PrevoteType
	if !isMajority(a.power(r, kind, func(types.BlockID) bool { return true }), r.validators) {
		return
	}
	if c := a.once(a.faulty[0], to, r, kind, "pull"); c != nil {
		for _, v := range r.votes[kind] {
			c.enqueue(consensus.VoteChannel, &cmtcons.Vote{Vote: v.ToProto()})
		}
		id := unknownBlock
		if t != split {
			id, _ = a.majority(r, kind)
		}
		a.sendVotes(r, to, kind, id, "votes that make a validator skip rounds")
	}
}

// propose sends a proposal and its block, if a faulty member is the round's proposer.
func (a *adversary) propose(r *round, to *member, o offer) {
	from := a.faultyMember(r.proposer(0))
	if from == nil || o == withheld || o == omitted {
		return
	}
	c := a.once(from, to, r, cmtproto.ProposalType, "")
	if c == nil {
		return
	}
	cited := int32(-1)
	var b block
	locked := slices.DeleteFunc(slices.Clone(a.honest), func(m *member) bool { return !m.locked() })
	switch known := a.blocks[r.height]; {
	case o == citing && len(known) > 0:
		b, cited = known[len(known)-1], r.round-1
	case o == repeated && len(known) > 0:
		b, cited = oneOf(a.dice, known...), a.Int32N(r.round+1)-1
	case o == oldestLock && len(locked) > 0:
		rs := slices.MinFunc(locked, func(a, b *member) int { return cmp.Compare(a.observed.LockedRound, b.observed.LockedRound) }).observed
		b = newBlock(rs.LockedBlock, rs.LockedBlockParts)
	default:
		b = a.makeBlock(from, to, o)
	}
	a.log.count("faulty proposals")
	p := types.NewProposal(r.height, r.round, cited, b.id).ToProto()
	p.Signature = must(from.key.PrivKey.Sign(types.ProposalSignBytes(a.chainID, p)))
	c.enqueue(consensus.DataChannel, &cmtcons.Proposal{Proposal: *p})
	for i := range int(b.parts.Total()) {
		c.enqueue(consensus.DataChannel, &cmtcons.BlockPart{Height: r.height, Round: r.round, Part: *must(b.parts.GetPart(i).ToProto())})
	}
}

// makeBlock builds an empty block on a node's state. All blocks of a height have the same last commit, so that several
// nodes can be offered the same block.
func (a *adversary) makeBlock(from, to *member, o offer) block {
	chain := to.process.engine.Chain
	state := must(chain.States.Load())
	if a.lastCommit == nil || a.lastCommit.Height != state.LastBlockHeight {
		a.lastCommit = chain.LoadSeenCommit(state.LastBlockHeight)
	}
	author := from.key.Address
	if o == rival {
		author = to.key.Address // a header may name any validator
	}
	b := must(state.MakeBlock(state.LastBlockHeight+1, nil, a.lastCommit, nil, author))
	encoded := must(must(b.ToProto()).Marshal())
	if o == variant {
		encoded = append(encoded, 0x78, 1) // an unknown protobuf field
	}
	return newBlock(b, types.NewPartSetFromData(encoded, types.BlockPartSizeBytes))
}

// flood sends a useless block part, which consensus writes to the WAL.
func (a *adversary) flood(to *member) {
	if l := a.links[[2]*member{to, a.faulty[0]}]; l != nil {
		a.log.count("faulty block parts in floods")
		part := types.NewPartSetFromData(make([]byte, walTotalBytes/2), types.BlockPartSizeBytes).GetPart(0)
		l.ends[0].enqueue(consensus.DataChannel, &cmtcons.BlockPart{Height: a.current().height - 1, Part: *must(part.ToProto())})
	}
}
