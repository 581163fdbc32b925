//go:build long

package main

import (
	"bytes"
	"slices"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/test/simulation/checker"
)

// The scenarios in this file steer the network into states that random views reach too rarely. They adapt to the validators'
// locks, and leave the roles, the timing and the restarts to chance.

func (m *member) locked() bool { return m.observed.LockedBlock != nil }

// bystander returns an honest validator other than the victim and the round's proposer. If the bystander lacks the
// proposal, the block's majority depends on a faulty vote.
func (w *world) bystander(r *round, victim *member) *member {
	i := slices.IndexFunc(w.honest, func(m *member) bool { return m != victim && !r.proposedBy(m) })
	return w.honest[i]
}

func (r *round) proposedBy(m *member) bool { return bytes.Equal(r.proposer(0), m.key.Address) }

// lockedRestart locks one validator and keeps the height undecided. It restarts that validator, often after a flood has
// displaced its WAL, and then offers it other blocks.
func (w *world) lockedRestart() {
	victim := oneOf(w.dice, w.honest...)
	firstRound := w.Int32N(2)
	flood := w.chance(50)
	stuck := w.chance(30) // the victim stays in the round of its lock
	a := w.attack(func(r *round, m *member) view {
		v := undecided
		switch {
		case victim.locked() || r.round < firstRound:
			return v
		case m == victim:
			v.prevotes = oneOf(w.dice, complete, equivocate, equivocate)
		case m == w.bystander(r, victim):
			v.proposal = withheld
		}
		if stuck {
			v.precommits = blind
		}
		return v
	})
	if !a.until(4, victim.locked) {
		return
	}
	if flood {
		a.flooded, w.tinyWAL = victim, true
		w.runFor(walMinAge + time.Second + w.upTo(time.Second))
	} else {
		w.runFor(w.upTo(2 * w.roundTime(0)))
	}
	w.log.count("restarts of a locked validator")
	if !stuck && w.chance(50) {
		a.restartAt(victim, trap{step: oneOf(w.dice, checker.Prevote, checker.Precommit), moment: w.randomMoment()}, 2)
	}
	w.stop(victim, w.chance(50))
	if w.chance(10) {
		w.restartOthers()
	}
	if w.chance(40) {
		a.runRounds(4)
	}
}

// citedMajority completes a majority for one validator with a conflicting vote, after that round has ended. A faulty
// proposer cites the majority, and the validator restarts after voting. Its WAL does not explain that vote.
func (w *world) citedMajority() {
	victim := oneOf(w.dice, w.honest...)
	cites := func(r *round) bool { return r.round > 0 && w.faultyMember(r.proposer(0)) != nil }
	a := w.attack(func(r *round, m *member) view {
		v := undecided
		switch {
		case cites(r) && m == victim:
			return view{proposal: citing, prevotes: silent, precommits: silent}
		case cites(r):
			return view{proposal: withheld, prevotes: silent, precommits: silent}
		case w.faultyMember(r.proposer(1)) == nil:
		case m == victim:
			v.revealAfter = 1
		case m == w.bystander(r, victim):
			v.proposal = withheld
		}
		return v
	})
	if a.until(6, func() bool { return cites(a.current()) }) {
		a.restartAt(victim, trap{checker.Prevote, a.current().position, oneOf(w.dice, logged, w.randomMoment())}, 1)
	}
}

// skippedMajority leaves a locked validator behind while the others lock on another block. That validator then receives
// the prevotes of several rounds at once, and so never votes in the round that releases its lock.
func (w *world) skippedMajority() {
	var victim *member
	a := w.attack(func(r *round, m *member) view {
		if victim == nil {
			victim = w.honestProposer(r, 0)
		}
		switch {
		case m == victim && !victim.locked():
			return view{proposal: fresh, prevotes: complete, precommits: blind}
		case m == victim:
			return view{proposal: withheld, prevotes: blind, precommits: blind}
		case victim.locked() && r.round == victim.observed.LockedRound+1:
			return view{proposal: fresh, prevotes: complete, precommits: voteNil}
		}
		return undecided
	})
	ahead := func() bool { return len(a.rounds) == 3 && a.settled(a.current(), cmtproto.PrevoteType) }
	if a.until(3, ahead) {
		a.pull(a.rounds[1], victim, complete)
		a.pull(a.rounds[2], victim, split)
		w.tick()
		w.maybeRestart(victim)
	}
}

// honestProposer returns the proposer that is some rounds ahead or, if that member is faulty, any honest validator.
func (w *world) honestProposer(r *round, ahead int32) *member {
	for _, m := range w.honest {
		if bytes.Equal(r.proposer(ahead), m.key.Address) {
			return m
		}
	}
	return oneOf(w.dice, w.honest...)
}

func (w *world) maybeRestart(m *member) {
	if w.chance(25) {
		w.stop(m, w.chance(50))
	}
}

// rivalLocks locks two validators on different blocks in consecutive rounds. In the third round, a faulty proposer may renew
// the first lock without sending the proposal to its holder. Each majority is known to only one validator.
func (w *world) rivalLocks() {
	var first, second *member
	var start position
	a := w.attack(func(r *round, m *member) view {
		if first == nil && w.faultyMember(r.proposer(2)) != nil {
			first = w.honestProposer(r, 0)
			second = w.honestProposer(r, 1)
			start = r.position
		}
		v := undecided
		switch {
		case r.position == start && m == first, r.position == start.plus(1) && m == second:
			v.prevotes = oneOf(w.dice, complete, equivocate)
		case r.position == start.plus(2) && m == first:
			v = view{proposal: withheld, prevotes: oneOf(w.dice, complete, equivocate), precommits: blind}
		case r.position == start.plus(3):
			v = view{proposal: withheld, prevotes: blind, precommits: blind}
		case r.position == start.plus(2):
			v.proposal = oldestLock
		}
		return v
	})
	rounds := oneOf(w.dice, 2, 3, 3, 3)
	passed := func() bool {
		return first != nil && !a.current().before(start.plus(rounds)) && (rounds == 2 || first.observed.LockedRound > start.round)
	}
	if a.until(8, passed) {
		w.maybeRestart(oneOf(w.dice, first, second))
	}
}

// hiddenDecision shows the precommits that decide a block to one validator, which lacks that block. The others continue
// in later rounds, and may learn of the decision afterwards.
func (w *world) hiddenDecision() {
	var victim *member
	var decisive *round
	late := w.chance(50) // the victim has left the round when it learns of the decision
	a := w.attack(func(r *round, m *member) view {
		if decisive == nil {
			decisive, victim = r, w.bystander(r, oneOf(w.dice, w.honest...))
		}
		switch {
		case r == decisive && m == victim && late:
			return view{proposal: withheld, prevotes: split, precommits: split, revealAfter: 1}
		case r == decisive && m == victim:
			return view{proposal: withheld, prevotes: split, precommits: oneOf(w.dice, complete, equivocate)}
		case r == decisive:
			return view{proposal: fresh, prevotes: complete, precommits: split}
		}
		return view{proposal: withheld, prevotes: split, precommits: voteNil, pull: true}
	})
	a.runRounds(2 + w.IntN(2))
	if w.chance(50) {
		a.reveal(decisive, w.bystander(decisive, victim))
		w.runFor(w.upTo(w.roundTime(0)))
	}
	w.maybeRestart(victim)
}
