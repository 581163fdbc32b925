package node

import (
	"fmt"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/retention"
)

// syncStatus is how a node stands to its network. All that a node says of this, to
// wallets, to operators and in its log, comes of one judgement.
type syncStatus struct {
	state  syncState
	reason string // why, in words; empty when current
}

type syncState int

const (
	// current: the newest block here is recent, and nobody has shown a newer one.
	current syncState = iota
	// stalled: the newest block here is old, and the network has none newer.
	stalled
	// behind: the network may have newer blocks, so what this node answers may be old.
	behind
)

// syncView is what the judgement is made of.
type syncView struct {
	now       time.Time
	genesis   time.Time      // when the network begins
	syncing   bool           // CometBFT fetches blocks, and takes no part in consensus yet
	alone     bool           // no peer is connected
	height    ledger.Height  // of the newest block here
	blockTime time.Time      // and its time
	quiet     time.Duration  // since it was committed here, or since the node was made
	fresh     time.Duration  // how old the newest block is at most while all is well
	tolerance time.Duration  // how far ahead of the clock a block's time may be
	total     uint64         // the power of all validators
	own       uint64         // that of this node's member
	others    []memberHeight // of members with connected nodes, each once
	gap       *retention.Gap // not nil if peers report that they have pruned the next block
}

// memberHeight is the newest block of a member's node, as that says.
type memberHeight struct {
	power  uint64
	height ledger.Height
}

const (
	// overtake is how long a node may lack a block that others say they have, and lag is how
	// many blocks it may lack.
	overtake = 3 * time.Second
	lag      = 3
	// fetchedWithin is how long the next block takes at most while blocks are fetched.
	fetchedWithin = time.Minute
	// mostFresh is for how long a node that is cut off may take its newest block for the
	// network's, however rarely that makes one.
	mostFresh = 5 * time.Minute
)

// syncObserver judges, and remembers what it waits for.
type syncObserver struct {
	goal   ledger.Height // a height that more than a third of the power said it had; 0 for none
	set    time.Time     // when they did
	looked time.Time     // when it judged last
	woken  time.Time     // since when it has not heard enough of the others: it fetched blocks, or stood still; zero once it has
}

// status reports whether the network may have newer blocks, and why this node lacks them.
//
// A peer's claim to have pruned blocks is unverified, so it only explains why a node is behind.
// It never makes a node behind that is otherwise known to be current. A node that has at most
// the first block has no such knowledge.
func (o *syncObserver) status(v *syncView) syncStatus {
	s := o.compare(v)
	if v.gap != nil && (s.state == behind || v.height <= 1) {
		return syncStatus{behind, v.gap.String()}
	}
	return s
}

// compare compares this node's height with the heights that its peers report.
//
// One peer's report proves nothing. But nodes with more than a third of the power include an
// honest one, so a block that they all report exists. And a block needs more than two thirds,
// so if nodes with a third of the power, including this one, have nothing newer, no node has.
func (o *syncObserver) compare(v *syncView) syncStatus {
	if v.syncing { // which ends before the others have said what they have
		o.woken = v.now
	}
	switch {
	case v.now.Before(v.genesis):
		return syncStatus{behind, "the network begins at " + v.genesis.UTC().Format(time.RFC3339)}
	case v.syncing && v.alone:
		return syncStatus{behind, "no other node is connected yet, so nobody knows whether there are newer blocks"}
	case v.syncing && v.quiet > fetchedWithin:
		return syncStatus{behind, fmt.Sprintf("block %d is to be fetched, and has not come for %s: check the connections with `tally peers`",
			v.height+1, v.quiet.Round(time.Second))}
	case v.syncing:
		return syncStatus{behind, "the blocks that the network has made without this node are being fetched"}
	case v.height <= 1 && v.proven() > v.height+lag:
		return syncStatus{behind, fmt.Sprintf("others have block %d, and this node only block %d", v.proven(), v.height)}
	case v.height <= 1 && v.quiet <= v.fresh:
		return syncStatus{} // the network begins, and its first block has the time of the genesis
	case v.height == 0:
		return syncStatus{stalled, "the network has not made its first block yet"}
	}
	proven, enough := v.proven(), 3*v.together() >= v.total
	if !o.looked.IsZero() && v.now.Sub(o.looked) > overtake {
		o.woken = v.now
	}
	if enough && proven <= v.height || v.blockTime.After(o.woken) {
		o.woken = time.Time{}
	}
	o.looked = v.now
	if proven <= v.height || o.goal <= v.height {
		o.goal, o.set = proven, v.now
	}
	age := v.now.Sub(v.blockTime)
	recent := age.Abs() <= min(v.fresh, mostFresh)
	lacks := v.now.Sub(o.set) > overtake && v.quiet > overtake || proven > v.height+lag && age > overtake
	switch {
	case o.goal > v.height && (lacks || !recent || !o.woken.IsZero()):
		return syncStatus{behind, fmt.Sprintf("others have block %d, and this node only block %d", o.goal, v.height)}
	case !o.woken.IsZero():
		return syncStatus{behind, "this node has just begun, or stood still, and has not heard of enough others since"}
	case recent:
		return syncStatus{}
	case !enough:
		return syncStatus{behind, fmt.Sprintf("the newest block here is of %s, and too few nodes are connected to know whether there are newer ones",
			v.blockTime.UTC().Format(time.RFC3339))}
	case v.quiet <= v.fresh: // it idles, has just begun again, or this machine's clock is wrong
		return syncStatus{}
	}
	if ahead := v.blockTime.Sub(v.now); ahead > v.tolerance {
		return syncStatus{stalled, fmt.Sprintf("the newest block's time lies %s in the future, because validators' clocks were wrong: they take the next block from %s on, "+
			"or sooner if all operators set comet.consensus.block_time_tolerance above that and restart their nodes",
			ahead.Round(time.Second), v.blockTime.Add(-v.tolerance).UTC().Format(time.RFC3339))}
	}
	return syncStatus{stalled, fmt.Sprintf("the network has made no block for %s", max(age, v.quiet).Round(time.Second))}
}

// proven is the highest block that nodes with more than a third of the power say they
// have; 0 where so many are not connected.
func (v *syncView) proven() ledger.Height {
	var highest ledger.Height
	for _, candidate := range v.others {
		var power uint64
		for _, c := range v.others {
			if c.height >= candidate.height {
				power += c.power
			}
		}
		if 3*power > v.total {
			highest = max(highest, candidate.height)
		}
	}
	return highest
}

// together is the power of those that have nothing newer than this node, itself included.
func (v *syncView) together() uint64 {
	power := v.own
	for _, c := range v.others {
		if c.height <= v.height {
			power += c.power
		}
	}
	return power
}
