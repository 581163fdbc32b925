//go:build long

package main

import (
	"maps"
	"slices"
	"testing/synctest"

	"github.com/cometbft/cometbft/consensus"

	"github.com/tallystick/tallystick/node/comet/presence"
	"github.com/tallystick/tallystick/node/validator/fork"
)

// link connects an honest node to another member. The first end is that node's, and there is no second end if the
// adversary acts for the other member.
type link struct {
	ends []*connection
}

func (l *link) broken() bool {
	return slices.ContainsFunc(l.ends, func(c *connection) bool { return !c.IsRunning() })
}

// maintainLinks connects exactly the members that can reach each other.
func (w *world) maintainLinks() {
	for pair, l := range w.links {
		if l.broken() || !w.reachable(pair[0], pair[1]) {
			w.disconnect(pair)
		}
	}
	all := slices.Concat(w.honest, w.twins, w.faulty)
	for i, a := range w.honest {
		for _, b := range all[i+1:] {
			if w.links[[2]*member{a, b}] == nil && w.reachable(a, b) && w.chance(50) {
				w.connect(a, b)
			}
		}
	}
}

func (w *world) reachable(honest, other *member) bool {
	switch {
	case honest.process == nil || w.cut[[2]*member{honest, other}]:
		return false
	case slices.Contains(w.faulty, other):
		return !other.stayDown
	}
	return other.process != nil && honest.side == other.side
}

func (w *world) connect(a, b *member) {
	w.log.note(a.name, "connects to %s", b.name)
	first := newConnection(a.process, b)
	l := &link{ends: []*connection{first}}
	if b.process != nil {
		first.other = newConnection(b.process, a)
		first.other.other = first
		l.ends = append(l.ends, first.other)
	} else {
		first.reads = []byte{
			consensus.StateChannel, consensus.DataChannel, consensus.VoteChannel, consensus.VoteSetBitsChannel, fork.Channel, presence.Channel,
		}
		if !w.chance(80) { // otherwise the node finds the member absent, and stops gossip between honest nodes when it can
			first.reportPresent(2, slices.Sorted(maps.Keys(w.roster))...)
		}
	}
	w.applyDistance(l)
	for _, c := range l.ends {
		c.owner.accepted <- c
	}
	synctest.Wait()
	w.links[[2]*member{a, b}] = l
}

// disconnect ends a link, and loses its undelivered messages.
func (w *world) disconnect(pair [2]*member) {
	w.log.note(pair[0].name, "is disconnected from %s", pair[1].name)
	for _, c := range w.links[pair].ends {
		if c.IsRunning() {
			c.owner.engine.Switch().StopPeerGracefully(c)
		}
	}
	delete(w.links, pair)
}

func (w *world) disconnectAll() {
	for pair := range w.links {
		w.disconnect(pair)
	}
}

func (w *world) connections() (all []*connection) {
	for _, l := range w.links {
		all = append(all, l.ends...)
	}
	return all
}

// partition assigns each honest node to one of two sides.
func (w *world) partition() {
	w.log.count("partitions")
	for _, m := range w.honest {
		m.side = w.IntN(2)
	}
}

// disturbLinks causes one random fault of the network.
func (w *world) disturbLinks() {
	m := oneOf(w.dice, w.honest...)
	switch w.IntN(8) {
	case 0:
		w.partition()
	case 1, 2:
		for _, m := range w.honest {
			m.side = 0
		}
	case 3:
		if pair := [2]*member{m, oneOf(w.dice, w.honest...)}; w.links[pair] != nil {
			w.disconnect(pair)
		}
	default:
		inbound, d := w.chance(50), w.upTo(3*w.roundTime(0))
		for _, c := range w.connections() {
			if (inbound && c.owner == m.process || !inbound && c.remote == m) && w.chance(80) {
				w.log.note(c.owner.name, "receives nothing from %s for %s", c.remote.name, d)
				w.log.count("delays")
				c.stall(d)
			}
		}
	}
}
