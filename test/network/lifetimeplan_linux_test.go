//go:build long

package network

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// procedure names an operator procedure from the documentation.
type procedure string

const (
	admitMember     procedure = "admission"
	removeMember    procedure = "removal"
	rotateConsensus procedure = "key rotation"
	installRelease  procedure = "binary replacement"
	upgradeProtocol procedure = "protocol upgrade"
	enablePruning   procedure = "pruning"
	createBackup    procedure = "backup"
	restoreBackup   procedure = "restore"
	emptyVolume     procedure = "empty volume"
	syncFromPeers   procedure = "block sync"
	joinFromPeers   procedure = "join"
	severalVolumes  procedure = "several empty volumes"
	redeployHome    procedure = "old home"
	newNodeKey      procedure = "new node key"

	// The planner never schedules these procedures. They only occur as part of a recovery.
	resumeVoting procedure = "resume-votes"
	discardVotes procedure = "discarded last-sign state"
	detectedFork procedure = "detected fork"
)

const (
	founder = 0
	// grownSize is the maximum number of validators, and the number at the end of a random plan.
	grownSize = 5
	// organisations is the total number of members in a run, including the one that is removed.
	organisations = grownSize + 1
)

// step is one procedure, carried out by or for one organisation.
type step struct {
	procedure procedure
	who       int

	several   []int         // the validators that lose their volumes together
	early     bool          // the new member's node starts before the vote that admits it
	snapshot  bool          // the new member's node starts from a snapshot, with `tally join`
	backup    int           // the index of the backup to restore; 0 is the organisation's oldest
	newVolume bool          // a recovering node has lost its home directory, including the last-sign state
	late      time.Duration // how long the peers stay paused after the recovering node starts
}

func (s step) String() string {
	text := fmt.Sprintf("%s, validator%d", s.procedure, s.who)
	switch s.procedure {
	case admitMember:
		text += fmt.Sprintf(", before the vote: %t, from a snapshot: %t", s.early, s.snapshot)
	case severalVolumes:
		text = fmt.Sprintf("%s, validators %v, peers late by %s", s.procedure, s.several, s.late)
	case redeployHome:
		text += fmt.Sprintf(", peers late by %s", s.late)
	case restoreBackup:
		text += fmt.Sprintf(", backup %d", s.backup)
		fallthrough
	case emptyVolume, syncFromPeers, joinFromPeers:
		text += fmt.Sprintf(", new volume: %t, peers late by %s", s.newVolume, s.late)
	}
	return text
}

// shortLifetime is the fixed sequence of operator procedures for normal test runs. It twice resets the founding validator
// to data from when it was the only validator. It also recovers several validators in quick succession, while every other
// validator is needed for a quorum.
var shortLifetime = []step{
	{procedure: admitMember, who: 1},
	{procedure: emptyVolume, who: founder, newVolume: true, late: 3 * time.Second},
	{procedure: admitMember, who: 2, early: true},
	{procedure: upgradeProtocol, who: 1},
	{procedure: admitMember, who: 3},
	{procedure: restoreBackup, who: founder, newVolume: true, late: 2 * time.Second},
	{procedure: joinFromPeers, who: 2},
	{procedure: rotateConsensus, who: 3},
	{procedure: enablePruning, who: 1},
	{procedure: admitMember, who: 4},
	{procedure: removeMember, who: founder},
}

// planLifetime returns every procedure at least once, in a random order.
func planLifetime(random *rand.Rand, founders int) (steps []step) {
	pending := append(slices.Repeat([]procedure{admitMember}, organisations-founders),
		removeMember, rotateConsensus, rotateConsensus, installRelease, upgradeProtocol, enablePruning, createBackup, createBackup,
		restoreBackup, restoreBackup, emptyVolume, syncFromPeers, joinFromPeers, severalVolumes, redeployHome, newNodeKey)
	p := planner{random: random}
	for who := range founders {
		p.apply(step{procedure: admitMember, who: who})
	}
	for len(pending) > 0 {
		i := random.IntN(len(pending))
		if s := p.draw(pending[i]); p.allows(s) {
			p.apply(s)
			steps, pending = append(steps, s), slices.Delete(pending, i, i+1)
		}
	}
	return steps
}

// planner tracks the expected state of the network without running it, so that a plan depends only on the random seed.
type planner struct {
	random  *rand.Rand
	members []int
	nodes   []plannedNode // by organisation
}

type plannedNode struct {
	rotated, prunes bool
	complete        bool   // whether the node is certain to have every block
	backups         []bool // for each backup, whether it has every block
}

// draw chooses random parameters for a procedure. For restores and redeployments it favours the oldest member, whose
// early data has the most outdated validator set.
func (p *planner) draw(what procedure) step {
	oneIn := func(n int) bool { return p.random.IntN(n) == 0 }
	if what == admitMember {
		return step{procedure: what, who: len(p.nodes), early: oneIn(2), snapshot: oneIn(3)}
	}
	s := step{procedure: what, who: p.members[p.random.IntN(len(p.members))]}
	if (what == emptyVolume || what == restoreBackup || what == redeployHome) && oneIn(2) {
		s.who = p.members[0]
	}
	if what == severalVolumes { // validators other than s.who lose their volumes
		s.several = slices.DeleteFunc(allBut(p.members, s.who), func(int) bool { return oneIn(5) })
	}
	s.backup = p.random.IntN(len(p.nodes[s.who].backups))
	s.newVolume = what == emptyVolume || what != syncFromPeers && oneIn(2)
	if oneIn(2) {
		s.late = time.Duration(2+p.random.IntN(6)) * time.Second
	}
	return s
}

func (p *planner) allows(s step) bool {
	switch s.procedure {
	case admitMember:
		return len(p.members) < grownSize
	case rotateConsensus:
		return !p.nodes[s.who].rotated // a member can rotate its key only once a day (keyRotationCooldown)
	case severalVolumes:
		return len(s.several) > 1 && p.nodes[s.who].complete
	case installRelease, upgradeProtocol, createBackup, newNodeKey:
		return true
	}
	// The remaining procedures delete blocks, so another member must have the whole chain.
	return slices.ContainsFunc(p.members, func(i int) bool { return i != s.who && p.nodes[i].complete })
}

func (p *planner) apply(s step) {
	if s.procedure == admitMember {
		p.members, p.nodes = append(p.members, s.who), append(p.nodes, plannedNode{complete: !s.snapshot})
	}
	switch node := &p.nodes[s.who]; s.procedure {
	case admitMember, installRelease, createBackup:
		node.backups = append(node.backups, node.complete)
	case removeMember:
		p.members = allBut(p.members, s.who)
	case rotateConsensus:
		node.rotated = true
	case enablePruning:
		node.prunes, node.complete = true, false
	case restoreBackup:
		node.complete = node.backups[s.backup] && !node.prunes
	case severalVolumes:
		for _, i := range s.several {
			p.nodes[i].complete = !p.nodes[i].prunes
		}
	case emptyVolume, syncFromPeers, redeployHome:
		node.complete = !node.prunes
	case joinFromPeers:
		node.complete = false
	}
}

func allBut(members []int, who int) []int {
	return slices.DeleteFunc(slices.Clone(members), func(i int) bool { return i == who })
}
