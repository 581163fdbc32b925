//go:build long

package main

import (
	"slices"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"

	"github.com/tallystick/tallystick/test/simulation/report"
)

const (
	// catchUpTime is how long a validator may need to reach a peer's round, in addition to one timeout_precommit.
	catchUpTime = 4 * time.Second
	// haltTime is how long all validators may stay in their steps, in addition to a round's timeouts. It exceeds the longest
	// interval at which a node repeats a message.
	haltTime = 45 * time.Second
	// maxProposals is the number of proposals by every honest validator that shows a livelock.
	maxProposals = 3
	// maxRounds shows a livelock in which some validator never proposes.
	maxRounds = 60
	// maxHeights is the number of blocks that the others may commit while one validator fails to follow.
	maxHeights = 100
)

// heal ends all faults and silences the faulty members. Every honest validator must then commit a new block.
func (w *world) heal() {
	w.log.note("", "HEALING")
	w.adversary = nil
	w.setSignerFaults(0)
	for _, m := range w.faulty {
		m.stayDown = w.chance(70) // otherwise it stays connected
	}
	for _, m := range w.honest {
		m.stayDown, m.side = false, 0
		if m.process != nil {
			m.process.trap.Store(nil)
		}
	}
	if w.chance(50) {
		w.disconnectAll()
	}
	w.censor.reset()
	w.retryWithheld()
	for _, c := range w.connections() {
		c.stall(0)
	}
	w.tick()
	if !w.await(haltTime, w.allInConsensus) {
		w.log.fail(report.Failf(report.Halt, "a validator has not started consensus after %s", haltTime))
	}
	w.checkLiveness()
	w.finishIfFailed()
}

func (w *world) allInConsensus() bool {
	return !slices.ContainsFunc(w.honest, func(m *member) bool { return m.state() == nil })
}

func (w *world) checkLiveness() {
	first, goals := positionOf(w.leader()), map[*member]goal{}
	w.lastMove = time.Now()
	for _, m := range w.honest {
		m.process.proposals.Store(0)
	}
	undecided := func(m *member) bool { return m.observed.Height <= first.height }
	mayPropose := func(m *member) bool { return m.process.proposals.Load() < maxProposals }
	for ; slices.ContainsFunc(w.honest, undecided); w.tick() {
		switch now := positionOf(w.leader()); {
		case time.Since(w.lastMove) > haltTime+w.roundTime(now.round):
			w.log.fail(report.Failf(report.Halt, "no validator has moved for %s, in %s", time.Since(w.lastMove), now))
		case now.height > first.height+maxHeights:
			w.log.fail(report.Failf(report.Halt, "a validator has not committed block %d, and the others are in %s", first.height, now))
		case now.height == first.height && !slices.ContainsFunc(w.honest, mayPropose):
			w.log.fail(report.Failf(report.Livelock, "every honest validator has proposed %d times from %s to %s", maxProposals, first, now))
		case now.round > first.round+maxRounds:
			w.log.fail(report.Failf(report.Livelock, "all rounds from %s to %s have failed", first, now))
		}
		for _, m := range w.honest {
			goals[m] = w.checkLag(m, goals[m])
		}
	}
}

// goal is a round that a lagging validator must reach. The zero value is no goal.
type goal struct {
	position
	since time.Time
}

// checkLag requires a validator to skip the rounds that it has missed, and returns its next goal. Rounds no longer matter
// once the height is decided.
func (w *world) checkLag(m *member, g goal) goal {
	own, leader := positionOf(&m.observed), positionOf(w.leader())
	decided := slices.ContainsFunc(w.honest, func(m *member) bool { return m.observed.Step == cstypes.RoundStepCommit })
	switch {
	case decided || own.height < leader.height:
		return goal{}
	case !own.before(g.position):
		return goal{leader, time.Now()}
	case time.Since(g.since) > catchUpTime+w.timeouts.Precommit(g.round):
		w.log.fail(report.Failf(report.Lag, "%s is in %s, although a peer was in %s %s ago", m.name, own, g.position, time.Since(g.since)))
		return goal{}
	}
	return g
}
