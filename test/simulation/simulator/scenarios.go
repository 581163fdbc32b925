//go:build long

package main

import (
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/tallystick/tallystick/test/simulation/checker"
)

// scenario generates a period of faults. It may miss its aim, and the same checks apply to every episode. Only
// selectiveProposer and farBehind add checks.
type scenario struct {
	name   string
	weight int // its share of the episodes
	run    func(*world)
}

const hourOutage = "hour-outage"

var scenarios = []scenario{
	{"random-views", 30, (*world).randomViews},
	{"bad-network", 14, (*world).badNetwork},
	{"restarts", 12, (*world).restarts},
	{"outages", 3, (*world).outages},
	{hourOutage, 0, (*world).hourOutage},
	{farBehind, 0, (*world).farBehind},
	{"twins", 2, (*world).runTwins},
	{"locked-restart", 8, (*world).lockedRestart},
	{"cited-majority", 5, (*world).citedMajority},
	{"skipped-majority", 6, (*world).skippedMajority},
	{"rival-locks", 6, (*world).rivalLocks},
	{"rival-proposals", 3, (*world).rivalProposals},
	{"hidden-decision", 8, (*world).hiddenDecision},
	{"selective-proposer", 4, (*world).selectiveProposer},
}

// chooseScenario returns the named scenario, or a random one if the name is empty.
func (w *world) chooseScenario(name string) scenario {
	var weighted []scenario
	for _, s := range scenarios {
		if s.name == name {
			return s
		}
		weighted = append(weighted, slices.Repeat([]scenario{s}, s.weight)...)
	}
	if name != "" {
		panic("there is no scenario called " + name)
	}
	return oneOf(w.dice, weighted...)
}

// undecided makes a round fail without changing any lock.
var undecided = view{proposal: fresh, prevotes: split, precommits: voteNil}

// randomView favours views that create different locks and keep the height undecided.
func (w *world) randomView(*round, *member) view {
	return view{
		proposal:    oneOf(w.dice, fresh, fresh, fresh, fresh, fresh, withheld, withheld, withheld, rival, variant, citing, repeated),
		prevotes:    oneOf(w.dice, split, split, split, split, split, complete, complete, equivocate, equivocate, voteNil, silent, blind),
		precommits:  oneOf(w.dice, split, split, split, split, split, voteNil, voteNil, voteNil, complete, equivocate, silent, blind),
		revealAfter: oneOf(w.dice, 0, 0, 0, 1, 1, 2),
		pull:        w.chance(50),
	}
}

func (w *world) randomViews() {
	a := w.attack(w.randomView)
	a.runRounds(1 + w.IntN(4))
	w.runFor(w.upTo(w.roundTime(0)))
}

// badNetwork delays, cuts and partitions links, whatever they carry.
func (w *world) badNetwork() {
	if w.chance(80) {
		w.attack(func(r *round, m *member) view {
			t := oneOf(w.dice, silent, voteNil, complete, equivocate)
			return view{proposal: oneOf(w.dice, fresh, fresh, rival, variant, repeated), prevotes: t, precommits: oneOf(w.dice, t, voteNil)}
		})
	}
	for range 4 + w.IntN(10) {
		w.disturbLinks()
		w.runFor(w.upTo(w.roundTime(0)))
	}
}

func (w *world) randomMoment() moment {
	return oneOf(w.dice, unsaved, unlogged, unlogged, logged, logged)
}

// restartAt runs the network until a trap has stopped a node, for at most the given number of rounds.
func (a *adversary) restartAt(m *member, t trap, rounds int) {
	if p := m.process; p != nil {
		p.trap.Store(&t)
		a.until(rounds, func() bool { return m.process != p })
	}
}

// restartOthers restarts every honest node that is running.
func (w *world) restartOthers() {
	w.log.count("restarts of all nodes")
	for _, m := range w.honest {
		w.stop(m, w.chance(50))
	}
}

// restarts restarts nodes at their signatures, sometimes repeatedly or all at once.
func (w *world) restarts() {
	a, m := w.attack(w.randomView), oneOf(w.dice, w.honest...)
	if w.tinyWAL {
		a.flooded = m
	}
	for range oneOf(w.dice, 1, 1, 1, 2) {
		step := oneOf(w.dice, checker.Proposal, checker.Prevote, checker.Precommit)
		a.restartAt(m, trap{step, a.current().plus(w.IntN(3)), w.randomMoment()}, 5)
		if w.chance(12) {
			w.restartOthers()
		}
		a.runRounds(w.IntN(2))
		w.tick()
		m = oneOf(w.dice, m, oneOf(w.dice, w.honest...))
	}
}

// isolate stops a node or cuts it off from the honest ones, and returns a function that ends the outage.
func (w *world) isolate(m *member) (end func()) {
	w.log.count("outages")
	if m.side = 1; w.chance(25) {
		m.stayDown = true
		w.stop(m, w.chance(50))
	}
	return func() { m.side, m.stayDown = 0, false }
}

// outages makes a validator miss many rounds, sometimes several times at one height.
func (w *world) outages() {
	a, m := w.attack(func(*round, *member) view { return undecided }), oneOf(w.dice, w.honest...)
	for range oneOf(w.dice, 0, 0, 1, 2, 3) {
		end := w.isolate(m)
		a.runRounds(3 + w.IntN(2))
		end()
		goal := a.current().position
		a.until(2, func() bool { return !positionOf(&m.observed).before(goal) })
	}
	w.isolate(m)
	a.runRounds(max(5, 8+w.IntN(8)-len(a.rounds)))
	if w.chance(20) {
		w.restartOthers()
	}
}

// hourOutage stops a validator for an hour, during which every round fails.
func (w *world) hourOutage() {
	w.attack(func(*round, *member) view { return view{proposal: withheld, prevotes: voteNil, precommits: voteNil} })
	m := oneOf(w.dice, w.honest...)
	m.stayDown = true
	w.stop(m, true)
	w.runFor(time.Hour)
}

// runTwins runs two real nodes with a faulty member's keys, one on each side of changing partitions. They equivocate and
// forget locks without any code for doing so.
func (w *world) runTwins() {
	for _, m := range w.faulty {
		m.stayDown = true
	}
	for side := range 2 {
		twin := *w.faulty[0]
		twin.name += strconv.Itoa(side + 1)
		twin.home = w.twinHome(w.faulty[0], w.honest[side])
		twin.side = side
		twin.stayDown = false
		w.twins = append(w.twins, &twin)
	}
	w.honest[0].side = 1 // each twin needs a peer to finish block sync
	w.await(5*time.Second, func() bool { return w.twins[0].state() != nil && w.twins[1].state() != nil })
	for range 3 + w.IntN(5) {
		if twin := oneOf(w.dice, w.twins...); twin.state() != nil {
			w.log.count("partitions with a voting twin")
			w.pay(twin.process, 1) // so that the twins propose different blocks
		}
		w.partition()
		w.disturbLinks()
		w.runFor(w.upTo(2 * w.roundTime(0)))
	}
	for _, twin := range w.twins {
		w.stop(twin, false)
		check(os.RemoveAll(string(twin.home)))
	}
	w.twins = nil
}
