package ledger

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// openProposal stores a new proposal and schedules its expiry.
func (s *state) openProposal(id ProposalID, p *Proposal) {
	c := s.proposalTable.get(s, id)
	list := s.proposalListTable.get(s, single{})
	s.proposalTable.set(c, *p)
	s.proposalListTable.set(list, proposalList{id, append(slices.Clone(list.value.open), id)})
	s.countOpen(p.Proposer, 1)
	s.schedule(p.dueID(id))
}

// end gives a final status to a proposal that is open or waiting to take effect, and removes it from the
// schedule.
func (s *state) end(c *cell[ProposalID, Proposal], status ProposalStatus, code Code, failed int) {
	s.unschedule(c.value.dueID(c.id))
	s.ended(c, status, code, failed)
}

// ended is like state.end, for a proposal that has already been removed from the schedule.
func (s *state) ended(c *cell[ProposalID, Proposal], status ProposalStatus, code Code, failed int) {
	list := s.proposalListTable.get(s, single{})
	open := slices.DeleteFunc(slices.Clone(list.value.open), func(id ProposalID) bool { return id == c.id })
	s.proposalListTable.set(list, proposalList{list.value.last, open})
	p := s.proposalTable.edit(c)
	p.Status = status
	p.Due = s.time
	p.Code = code
	p.Failed = uint64(failed)
	s.emit(Event{Type: EventProposalEnded, Number: uint64(c.id), Name: status.String(), Flags: uint32(code), Until: UnixTime(failed)})
	s.countOpen(p.Proposer, -1)
}

// countOpen adjusts a member's count of open proposals.
func (s *state) countOpen(member crypto.Address, by int) {
	m := s.memberTable.edit(s.member(member))
	m.Open = uint64(int(m.Open) + by)
}

// tally contains the number of active members and their votes on a proposal.
type tally struct{ active, yes, no, veto int }

// tally counts the votes of the members that are currently active.
func (s *state) tally(p *Proposal) (t tally) {
	for _, m := range s.allMembers() {
		if m.value.Status == MemberActive {
			t.active++
		}
	}
	for _, v := range p.Votes {
		if s.member(v.Member).value.Status == MemberActive {
			*[...]*int{&t.yes, &t.no, &t.veto}[v.Choice-1]++
		}
	}
	return t
}

// decideAll first counts the votes on the given proposal and acts on the result. If the outcome changes the
// voters or thresholds, decideAll re-evaluates all other proposals, and repeats until nothing changes. A
// repetition happens only after a proposal has ended, so there are at most MaxOpenProposals repetitions.
func (s *state) decideAll(id ProposalID) {
	s.decide(id)
	for s.again {
		s.again = false
		list := s.proposalListTable.get(s, single{})
		for _, other := range slices.Clone(list.value.open) {
			s.decide(other)
		}
	}
}

// decide advances a proposal as far as the current votes allow.
func (s *state) decide(id ProposalID) {
	c := s.proposalTable.get(s, id)
	if c.value.ended() || c.value.Due <= s.time {
		return // proposalDue handles due proposals
	}
	t := s.tally(&c.value)
	need := s.params.Threshold(c.value.Actions)
	switch waiting := c.value.Status == ProposalWaiting; {
	case waiting && need.reached(t.veto, t.active):
		s.end(c, ProposalVetoed, Applied, 0)
	case waiting:
	case need.reached(t.yes, t.active):
		s.pass(c)
	case !need.reached(t.active-t.no, t.active):
		s.end(c, ProposalRejected, Applied, 0)
	}
}

// pass executes or schedules a proposal that has enough votes. The current MinProposalDelay applies even to
// proposals made before that parameter was changed. Otherwise, a member could keep an old proposal open in
// order to bypass the delay.
func (s *state) pass(c *cell[ProposalID, Proposal]) {
	s.unschedule(c.value.dueID(c.id))
	delay := max(c.value.Delay, s.params.MinProposalDelay)
	if delay == 0 {
		s.execute(c)
		return
	}
	p := s.proposalTable.edit(c)
	p.Status, p.Due = ProposalWaiting, s.time+UnixTime(delay)
	s.emit(Event{Type: EventProposalPassed, Number: uint64(c.id), Until: p.Due})
	s.schedule(p.dueID(c.id))
}

// execute atomically applies a proposal's actions. The caller must already have removed the proposal from the
// schedule.
func (s *state) execute(c *cell[ProposalID, Proposal]) {
	before := s.save()
	code, failed := s.perform(c.value.Actions)
	if code != Applied {
		s.restore(before)
		s.ended(c, ProposalFailed, code, failed)
		return
	}
	s.ended(c, ProposalExecuted, Applied, 0)
}

// perform applies the actions in order, stopping at the first that fails.
func (s *state) perform(actions ActionList) (code Code, failed int) {
	for i, a := range actions {
		if code := a.perform(s); code != Applied {
			return code, i
		}
	}
	return Applied, 0
}

// dryRun checks whether the actions would apply now, and rolls back their effects.
func (s *state) dryRun(actions ActionList) Code {
	before := s.save()
	code, _ := s.perform(actions)
	s.restore(before)
	return code
}

// proposalDue expires an open proposal at its deadline, or executes a passed proposal once its delay has ended.
func (s *state) proposalDue(id string) {
	if len(id) != 8 {
		s.fail(fmt.Errorf("state is corrupt: scheduled proposal number %x is invalid", id))
		return
	}
	c := s.proposalTable.get(s, ProposalID(binary.BigEndian.Uint64([]byte(id))))
	switch c.value.Status {
	case ProposalOpen:
		s.ended(c, ProposalExpired, Applied, 0)
	case ProposalWaiting:
		s.execute(c)
		s.decideAll(c.id)
	default:
		s.fail(fmt.Errorf("state is corrupt: proposal %d is due, but its status is %s", c.id, c.value.Status))
	}
}

// Standing holds the active members' votes on a proposal, and the threshold that the proposal must reach.
type Standing struct {
	Active, Yes, No, Veto int
	Threshold             Threshold // Yes or Veto must exceed this fraction of Active
	Needed                int       // the smallest number of votes that exceeds Threshold
}

// Standings counts the votes on proposals, using one committed state. It is not safe for concurrent use.
type Standings struct {
	r Reader
	s *state // nil until first use
}

// NewStandings returns a Standings for the state in r.
func NewStandings(r Reader) *Standings { return &Standings{r: r} }

// The Of method counts the votes on a proposal. It visits every member, but reads each member's record only
// once across all calls.
func (v *Standings) Of(p *Proposal) (Standing, error) {
	if v.s == nil {
		s, err := newState(nil, 0, v.r)
		if err != nil {
			return Standing{}, err
		}
		v.s = s
	}
	t, need := v.s.tally(p), v.s.params.Threshold(p.Actions)
	if v.s.err != nil {
		return Standing{}, v.s.err
	}
	return Standing{t.active, t.yes, t.no, t.veto, need, need.least(t.active)}, nil
}

// least returns the minimum number of votes that reaches the threshold, given the number of members.
func (t Threshold) least(members int) int {
	return int(t.Numerator*uint64(members)/t.Denominator) + 1
}
