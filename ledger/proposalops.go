package ledger

import (
	"github.com/tallystick/tallystick/crypto"
)

// Propose submits actions to a vote of the members. The sender must be the admin
// account of an active member. Proposing counts as a yes vote.
type Propose struct {
	Actions      ActionList `json:"actions"`      // 1..MaxActions, applied atomically and in order
	VotingPeriod uint64     `json:"votingPeriod"` // seconds, MinVotingPeriod..MaxVotingPeriod
	Delay        uint64     `json:"delay"`        // minimum seconds of veto period after passing; at most MaxProposalDelay
}

func (o *Propose) fields(v *visitor) {
	v.actions(&o.Actions, actionKinds)
	v.votingTimes(&o.VotingPeriod, &o.Delay)
}

// votingTimes visits the voting period and the delay of a new proposal.
func (v *visitor) votingTimes(period, delay *uint64) {
	v.uint("votingPeriod", period)
	v.uint("delay", delay)
	v.refuse(*period < MinVotingPeriod || *period > MaxVotingPeriod || *delay > MaxProposalDelay, CodeInvalidField)
}

// CastVote is a member's vote on a proposal. It cannot be changed.
type CastVote struct {
	Proposal uint64 `json:"proposal"`
	Choice   Choice `json:"choice"` // 1 yes, 2 no, 3 veto
}

func (o *CastVote) fields(v *visitor) {
	v.uint("proposal", &o.Proposal)
	small(v, "choice", &o.Choice)
	v.refuse(o.Proposal == 0 || o.Choice < ChoiceYes || o.Choice > ChoiceVeto, CodeInvalidField)
}

// WithdrawProposal withdraws the sender's own proposal while it is open. A proposal
// that has passed is a decision of the members, so its proposer cannot withdraw it.
type WithdrawProposal struct {
	Proposal uint64 `json:"proposal"`
}

func (o *WithdrawProposal) fields(v *visitor) {
	v.uint("proposal", &o.Proposal)
	v.refuse(o.Proposal == 0, CodeInvalidField)
}

// legs counts each action as one leg towards the block's leg limit, because each action is dry-run when the
// proposal is made and executed when the proposal passes.
func (o *Propose) legs() int { return max(1, len(o.Actions)) }

// votingMember returns the active member whose admin account sends a governance operation, and thereby confirms
// its membership. The includability check has already verified that the account may act.
func (s *state) votingMember(sender crypto.Address) (*cell[crypto.Address, Member], Code) {
	c := s.member(sender)
	if !c.present || c.value.Status != MemberActive {
		return nil, CodeNotMember
	}
	s.confirm(sender)
	return c, Applied
}

// apply checks, in order, that the sender is an active member, the limits on open proposals are not reached,
// the delay is long enough, and the actions would succeed now. The first action that would fail determines the
// code.
func (o *Propose) apply(s *state, b *Body) Code {
	member, code := s.votingMember(b.Sender)
	if code != Applied {
		return code
	}
	list := s.proposalListTable.get(s, single{})
	switch {
	case member.value.Open >= MaxOwnProposals || len(list.value.open) >= MaxOpenProposals:
		return CodeTooManyProposals
	case o.Delay < s.params.MinProposalDelay:
		return CodeDelayTooShort
	}
	if code := s.dryRun(o.Actions); code != Applied {
		return code
	}
	id := list.value.last + 1
	p := Proposal{
		Proposer: b.Sender, Actions: o.Actions, Status: ProposalOpen, Created: s.time,
		Due: s.time + UnixTime(o.VotingPeriod), Delay: o.Delay, Votes: []Vote{{b.Sender, ChoiceYes}},
	}
	s.openProposal(id, &p)
	s.emit(proposalCreated(id, &p))
	s.emit(Event{Type: EventVoteCast, Number: uint64(id), Other: b.Sender, Decimals: uint8(ChoiceYes)})
	s.decideAll(id)
	return Applied
}

// apply checks, in order, that the sender is an active member, the proposal exists, its status allows this
// vote, and the member has not already voted.
func (o *CastVote) apply(s *state, b *Body) Code {
	if _, code := s.votingMember(b.Sender); code != Applied {
		return code
	}
	c, code := s.activeProposal(ProposalID(o.Proposal))
	if code != Applied {
		return code
	}
	p, veto := c.value, o.Choice == ChoiceVeto
	switch {
	case veto != (p.Status == ProposalWaiting), p.Due <= s.time:
		return CodeProposalClosed
	case p.cast(b.Sender, veto):
		return CodeAlreadyVoted
	}
	p.Votes = append(p.Votes[:len(p.Votes):len(p.Votes)], Vote{b.Sender, o.Choice})
	s.proposalTable.set(c, p)
	s.emit(Event{Type: EventVoteCast, Number: o.Proposal, Other: b.Sender, Decimals: uint8(o.Choice)})
	s.decideAll(c.id)
	return Applied
}

// apply checks that the sender is an active member. It then checks, in order, that the proposal exists, is
// open, and was made by the sender.
func (o *WithdrawProposal) apply(s *state, b *Body) Code {
	if _, code := s.votingMember(b.Sender); code != Applied {
		return code
	}
	c, code := s.activeProposal(ProposalID(o.Proposal))
	if code != Applied {
		return code
	}
	switch {
	case c.value.Status != ProposalOpen, c.value.Due <= s.time:
		return CodeProposalClosed
	case c.value.Proposer != b.Sender:
		return CodeNotProposer
	}
	s.end(c, ProposalWithdrawn, Applied, 0)
	return Applied
}

// activeProposal returns a proposal that is open, or has passed and is waiting to take effect.
func (s *state) activeProposal(id ProposalID) (*cell[ProposalID, Proposal], Code) {
	c := s.proposalTable.get(s, id)
	switch {
	case !c.present:
		return nil, CodeUnknownProposal
	case c.value.ended():
		return nil, CodeProposalClosed
	}
	return c, Applied
}
