//go:build long

package main

import (
	"slices"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	gogotypes "github.com/cosmos/gogoproto/types"

	"github.com/tallystick/tallystick/node/comet/presence"
	"github.com/tallystick/tallystick/test/simulation/report"
)

// selectiveProposer makes a faulty proposer give its block to only some validators, in a full mesh or a random connected
// graph. No message between honest nodes is withheld, so the others must get the block in time.
func (w *world) selectiveProposer() {
	w.setSignerFaults(0)
	topology := "a full mesh"
	if w.chance(40) {
		topology = "a random graph"
		w.cutRandomLinks()
	}
	defer clear(w.cut)
	for _, m := range w.faulty {
		m.stayDown = false
	}
	w.runFor(2 * w.timeouts.TimeoutPropose) // links are made at random ticks
	defer w.disconnectAll()                 // withdraws the reports
	w.reportFaultyPresent()
	w.runFor(time.Second)

	favoured := oneOf(w.dice, w.honest...)
	a := w.attack(func(_ *round, m *member) view {
		v := view{proposal: omitted, prevotes: silent, precommits: silent}
		if m == favoured || w.chance(20) {
			v.proposal = fresh
		}
		return v
	})
	started := func(m *member) bool {
		return positionOf(&m.observed) == a.current().position && m.observed.Step >= cstypes.RoundStepPropose
	}
	faultyTurn := func() bool {
		return len(a.rounds) > 1 && w.faultyMember(a.current().proposer(0)) != nil && slices.ContainsFunc(w.honest, started)
	}
	delivered := func() bool {
		return faultyTurn() && favoured.observed.ProposalBlock != nil &&
			!slices.ContainsFunc(w.honest, func(m *member) bool { return !started(m) })
	}
	if a.until(len(w.roster)+1, faultyTurn) && w.await(w.timeouts.TimeoutPropose/5, delivered) {
		w.checkRelay(a.current().position, topology)
	}
}

// cutRandomLinks leaves a random spanning tree of the honest nodes, and some other links.
func (w *world) cutRandomLinks() {
	order := w.Perm(len(w.honest))
	for i := 1; i < len(order); i++ {
		parent := w.IntN(i)
		for j := range i {
			a, b := min(order[i], order[j]), max(order[i], order[j])
			w.cut[[2]*member{w.honest[a], w.honest[b]}] = j != parent && w.chance(70)
		}
	}
}

// reportFaultyPresent keeps honest validators from skipping the faulty members' turns.
func (w *world) reportFaultyPresent() {
	for _, c := range w.connections() {
		if c.other == nil {
			c.reportPresent(0, string(c.remote.key.Address))
		}
	}
}

// reportPresent makes a faulty member claim a path to validators, whose addresses must be sorted.
func (c *connection) reportPresent(hops byte, addresses ...string) {
	const format = 1
	report := []byte{format}
	for _, address := range addresses {
		report = append(append(report, address...), hops)
	}
	c.enqueue(presence.Channel, &gogotypes.BytesValue{Value: report})
}

// checkRelay requires a block that one validator has to reach the others, unless the round ends first. The limit is half of
// timeout_propose, plus the intervals at which the relay and gossip poll, plus the latency.
func (w *world) checkRelay(at position, topology string) {
	t := w.timeouts
	limit := t.TimeoutPropose/2 + t.TimeoutPropose/10 + t.PeerGossipSleepDuration + 2*maxLatency
	lacks := func(m *member) bool { return m.observed.Height == at.height && m.observed.ProposalBlock == nil }
	ended := func() bool { return at.before(positionOf(w.leader())) }
	if !slices.ContainsFunc(w.honest, lacks) {
		return
	}
	switch {
	case !w.await(limit, func() bool { return ended() || !slices.ContainsFunc(w.honest, lacks) }):
		w.log.fail(report.Failf(report.Relay, "the block of %s has not reached every validator in %s within %s", at, topology, limit))
	case !slices.ContainsFunc(w.honest, lacks):
		w.log.count("blocks relayed in time in " + topology)
	}
}
