//go:build long

package main

import (
	"slices"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/test/simulation/checker"
)

// view is what the adversary wants one honest validator to see in one round. Faults in consensus need validators to
// disagree about majorities, which uniformly random delays and votes rarely achieve.
type view struct {
	proposal             offer
	prevotes, precommits tactic
	// revealAfter is the number of rounds after which the validator receives the withheld messages, and the faulty votes
	// that complete a majority. If it is 0, that does not happen during the period of faults.
	revealAfter int
	// pull sends the round's prevotes to the validator while it is still in an earlier round.
	pull bool
}

// offer is a faulty proposer's choice for one validator. Only `withheld` also applies to honest proposers.
type offer string

const (
	withheld   offer = "withheld"
	omitted    offer = "omitted"     // nothing, but honest nodes may relay the block
	fresh      offer = "fresh"       // a new block
	rival      offer = "rival"       // another new block
	variant    offer = "variant"     // the fresh block's header with other parts
	citing     offer = "citing"      // a block that honest validators hold, citing the previous round
	repeated   offer = "repeated"    // such a block, citing any round or none
	oldestLock offer = "oldest lock" // the block of the oldest lock, citing no round
)

// tactic determines the votes of one step that a validator receives.
type tactic string

const (
	silent     tactic = "silent"     // the faulty members do not vote
	voteNil    tactic = "nil"        // they vote nil
	complete   tactic = "complete"   // they complete a majority, if they can
	equivocate tactic = "equivocate" // they vote for an unknown block, and then complete a majority with a second vote
	split      tactic = "split"      // they vote for an unknown block, and the censor prevents a majority
	blind      tactic = "blind"      // the validator receives no votes
)

// planner chooses a validator's view of a round.
type planner func(r *round, m *member) view

// round is the adversary's plan for a round, with its knowledge of that round.
type round struct {
	position
	validators *types.ValidatorSet
	views      map[*member]view
	revealed   map[*member]bool
	votes      map[cmtproto.SignedMsgType]map[*member]*types.Vote // of the honest validators
}

// proposer returns the address of the proposer that is the given number of rounds ahead.
func (r *round) proposer(ahead int32) types.Address {
	if ahead == 0 {
		return r.validators.GetProposer().Address
	}
	return r.validators.CopyIncrementProposerPriority(ahead).GetProposer().Address
}

// adversary controls the faulty members and the censor for one episode. It sees the state of every honest node, but signs
// only with the faulty members' keys.
type adversary struct {
	*world
	plan       planner
	rounds     []*round // in order
	blocks     map[int64][]block
	sent       map[delivery]bool
	signed     map[checker.Message]*cmtproto.Vote
	lastCommit *types.Commit // of the faulty members' blocks
	flooded    *member       // nil for none
	nextFlood  time.Time
}

// activeRounds is the number of recent rounds in which the adversary still acts.
const activeRounds = 6

var voteTypes = []cmtproto.SignedMsgType{cmtproto.PrevoteType, cmtproto.PrecommitType}

// attack activates the faulty members until the network is healed.
func (w *world) attack(plan planner) *adversary {
	for _, m := range w.faulty {
		m.stayDown = false
	}
	w.adversary = &adversary{world: w, plan: plan, blocks: map[int64][]block{}, sent: map[delivery]bool{}, signed: map[checker.Message]*cmtproto.Vote{}}
	w.adversary.planRound(w.leader())
	return w.adversary
}

func (a *adversary) current() *round { return a.rounds[len(a.rounds)-1] }

func (a *adversary) act() {
	if rs := a.leader(); a.current().before(positionOf(rs)) {
		a.planRound(rs)
	}
	for _, r := range a.rounds[max(0, len(a.rounds)-activeRounds):] {
		a.learn(r)
		for _, m := range a.honest {
			if rs := m.state(); rs != nil && rs.Height == r.height {
				a.actOn(r, m, rs)
			}
		}
	}
	if a.flooded != nil && time.Now().After(a.nextFlood) {
		a.nextFlood = time.Now().Add(time.Second / 2)
		a.flood(a.flooded)
	}
}

func (a *adversary) planRound(rs *cstypes.RoundState) {
	r := &round{
		position: positionOf(rs), validators: rs.Validators.Copy(), views: map[*member]view{}, revealed: map[*member]bool{},
		votes: map[cmtproto.SignedMsgType]map[*member]*types.Vote{cmtproto.PrevoteType: {}, cmtproto.PrecommitType: {}},
	}
	a.rounds = append(a.rounds, r)
	a.log.count("rounds under attack")
	for _, m := range a.honest {
		v := a.plan(r, m)
		r.views[m] = v
		a.log.note(m.name, "PLAN for %s, proposed by %s: %+v", r.position, a.roster[string(r.proposer(0))], v)
		if v.proposal == withheld {
			a.censor.withholdAll(topic{m.name, r.position, checker.Proposal})
		}
		for _, kind := range voteTypes {
			switch t := (topic{m.name, r.position, stepOf(kind)}); v.tactic(kind) {
			case blind:
				a.censor.withholdAll(t)
			case split:
				a.censor.preventMajority(t, r.validators)
			}
		}
	}
	a.censor.setHorizon(r.position)
	a.retryWithheld()
}

func (v view) tactic(kind cmtproto.SignedMsgType) tactic {
	if kind == cmtproto.PrevoteType {
		return v.prevotes
	}
	return v.precommits
}

func (w *world) retryWithheld() {
	for _, c := range w.connections() {
		c.retryWithheld()
	}
}

// learn collects the honest validators' votes and blocks.
func (a *adversary) learn(r *round) {
	for _, m := range a.honest {
		rs := m.state()
		if rs == nil || rs.Height != r.height || rs.Round != r.round {
			continue
		}
		for _, set := range []*types.VoteSet{rs.Votes.Prevotes(r.round), rs.Votes.Precommits(r.round)} {
			if v := set.GetByAddress(m.key.Address); v != nil {
				r.votes[v.Type][m] = v
			}
		}
		known := func(b block) bool { return rs.ProposalBlockParts.HasHeader(b.id.PartSetHeader) }
		if rs.ProposalBlock != nil && rs.ProposalBlockParts.IsComplete() && !slices.ContainsFunc(a.blocks[r.height], known) {
			a.blocks[r.height] = append(a.blocks[r.height], newBlock(rs.ProposalBlock, rs.ProposalBlockParts))
		}
	}
}

func (a *adversary) actOn(r *round, m *member, rs *cstypes.RoundState) {
	v := r.views[m]
	if v.revealAfter > 0 && !r.revealed[m] && !a.current().before(r.plus(v.revealAfter)) && (rs.Round > r.round || v.precommits == blind) {
		a.reveal(r, m)
	}
	switch {
	case rs.Round < r.round:
		if v.pull {
			a.pull(r, m, v.prevotes)
		}
	case r.revealed[m]:
		for _, kind := range voteTypes {
			a.vote(r, m, kind, equivocate)
		}
	case rs.Round == r.round && rs.Step >= cstypes.RoundStepPropose:
		a.propose(r, m, v.proposal)
		for _, kind := range voteTypes {
			a.vote(r, m, kind, v.tactic(kind))
		}
	}
}

func (a *adversary) reveal(r *round, m *member) {
	a.log.note(m.name, "may now receive all messages of %s", r.position)
	r.revealed[m] = true
	for step := range checker.Precommit + 1 {
		a.censor.lift(topic{m.name, r.position, step})
	}
	a.retryWithheld()
}

// stalled reports whether the plan keeps every validator from moving. It allows for an idle height or a node's start.
func (a *adversary) stalled() bool {
	return time.Since(a.lastMove) > 1200*time.Millisecond+a.roundTime(a.current().round)
}

// until runs the network until a condition holds. It returns false if the network stalls, or if the given number of
// rounds end first.
func (a *adversary) until(rounds int, condition func() bool) bool {
	a.lastMove = time.Now()
	for last := len(a.rounds) + rounds; !condition(); a.tick() {
		if len(a.rounds) >= last || a.stalled() {
			return false
		}
	}
	return true
}

func (a *adversary) runRounds(rounds int) { a.until(rounds, func() bool { return false }) }
