package syncstatus

import (
	"fmt"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/peers/retention"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Status says whether a node is up to date with its network, and if not, why.
type Status struct {
	State  State
	Reason string         // empty if State is Current
	Gap    *retention.Gap // not nil if the node is Behind because its peers have pruned the next block
}

// Causes returns the Reason under its name. The list is empty if State is Current.
func (s Status) Causes() wire.Causes {
	switch {
	case s.Gap != nil:
		return wire.Causes{{Name: wire.CausePeersPruned, Message: s.Gap.String(), Hint: retention.Remedy}}
	case s.State == Behind:
		return wire.Causes{{Name: wire.CauseBehind, Message: s.Reason}}
	case s.State == Stalled:
		return wire.Causes{{Name: wire.CauseChainStalled, Message: s.Reason}}
	}
	return nil
}

// State is one of Current, Stalled and Behind.
type State int

const (
	// Current means that this node's latest block is recent, and no newer block is known to exist.
	Current State = iota
	// Stalled means that this node's latest block is old, and the network has no newer one.
	Stalled
	// Behind means that the network may have newer blocks, so this node's answers may be stale.
	Behind
)

// view holds the inputs from which a Status is computed.
type view struct {
	now       time.Time
	genesis   time.Time      // when the network starts
	syncing   bool           // block sync is running
	alone     bool           // no peer is connected
	diverged  int            // peers that were disconnected because their history differs
	behind    string         // if not empty, why the own voting power does not rule out newer blocks
	height    ledger.Height  // of this node's latest block
	blockTime time.Time      // of that block
	quiet     time.Duration  // since this node committed that block, or since it started
	advanced  bool           // this node has committed a block since it started
	fresh     time.Duration  // the maximum age of the latest block on a healthy network
	tolerance time.Duration  // how far a block's time may be ahead of the clock
	total     uint64         // the voting power of all validators
	own       uint64         // the voting power of this node's member
	discount  bool           // this validator has lost votes, so the own power does not rule out newer blocks
	recorded  ledger.Height  // of the latest block that this node's earlier votes or its archive show to exist, or 0
	others    []memberHeight // one for each other member with a connected node
	verified  ledger.Height  // of the highest commit that this node has fetched and verified
	gap       *retention.Gap // not nil if peers report that they have pruned the next block
}

// memberHeight is the latest height that a member's nodes report.
type memberHeight struct {
	power  uint64
	height ledger.Height
}

const (
	// maxDelay and maxLag are how long, and by how many blocks, a node may trail its peers.
	maxDelay = 3 * time.Second
	maxLag   = 3
	// syncTimeout is the longest normal wait for a block during block sync.
	syncTimeout = time.Minute
	// maxFresh is how long an isolated node may consider its latest block current, even if the
	// heartbeat interval is longer.
	maxFresh = 5 * time.Minute
)

// observer computes the status from successive views.
type observer struct {
	goal     ledger.Height // a height that more than a third of the power has reported; 0 for none
	goalSet  time.Time
	observed time.Time // the time of the previous view
	// resumed is the time when block sync ended or the process woke from a suspension. It is reset to zero
	// once enough peers have reported their heights since then.
	resumed time.Time
}

// status reports whether the network may have newer blocks, and why this node lacks them.
//
// A peer's claim to have pruned blocks is unverified, so the claim normally only explains why a node is
// behind. It never changes the state of a node that is known to be current. However, a node at height 0 or 1
// cannot know that it is current, so the claim does mark such a node as Behind.
func (o *observer) status(v *view) Status {
	s := o.compare(v)
	// If the chain advances below the recorded block, the operators have abandoned that block.
	if s.State != Behind && v.recorded > v.height && !(v.advanced && v.recent()) {
		s = Status{State: Behind, Reason: fmt.Sprintf("this node's own records indicate that block %d exists, but it is at block %d", v.recorded, v.height)}
	}
	if v.behind != "" && !v.now.Before(v.genesis) {
		s = Status{State: Behind, Reason: v.behind}
	}
	if v.gap != nil && (s.State == Behind || v.height <= 1) {
		return Status{State: Behind, Reason: v.gap.String() + "; " + retention.Remedy, Gap: v.gap}
	}
	if v.diverged > 0 && s.State == Behind { // also unverified, so it only explains the state
		conflict := fmt.Sprintf(`this node's history differs from that of %d of its peers: see docs/recover/forks.md`, v.diverged)
		if v.alone {
			return Status{State: Behind, Reason: conflict}
		}
		s.Reason += "; " + conflict
	}
	return s
}

// compare compares this node's height with the heights that its peers report.
//
// One peer's report proves nothing. However, any group with more than a third of the voting power includes an
// honest node, so a block that the whole group reports must exist. Conversely, a block needs the votes of
// more than two thirds. If nodes with a third of the power (counting this node) have no newer block, no newer
// block exists. That argument fails for validators that have lost data, which a node knows only about itself.
func (o *observer) compare(v *view) Status {
	if v.syncing { // block sync ends before peers have reported their heights
		o.resumed = v.now
	}
	switch {
	case v.now.Before(v.genesis):
		return Status{State: Behind, Reason: "the network starts at " + v.genesis.UTC().Format(time.RFC3339)}
	case v.syncing && v.alone:
		return Status{State: Behind, Reason: "no peer is connected yet, so newer blocks may exist"}
	case v.syncing && v.quiet > syncTimeout:
		return Status{State: Behind, Reason: fmt.Sprintf("block sync has been waiting for block %d for %s: check the connections with `tally peers`",
			v.height+1, v.quiet.Round(time.Second))}
	case v.syncing:
		return Status{State: Behind, Reason: "this node is fetching missed blocks from its peers"}
	case v.height <= 1 && v.proven() > v.height+maxLag:
		return Status{State: Behind, Reason: fmt.Sprintf("peers are at block %d, but this node is at block %d", v.proven(), v.height)}
	case v.height <= 1 && v.quiet <= v.fresh:
		return Status{} // a new network's first block has the genesis time
	case v.height == 0:
		return Status{State: Stalled, Reason: "the network has not committed its first block yet"}
	}
	proven, enough := v.proven(), 3*v.together() >= v.total
	if !o.observed.IsZero() && v.now.Sub(o.observed) > maxDelay {
		o.resumed = v.now
	}
	if enough && proven <= v.height || v.blockTime.After(o.resumed) {
		o.resumed = time.Time{}
	}
	o.observed = v.now
	if proven <= v.height || o.goal <= v.height {
		o.goal, o.goalSet = proven, v.now
	}
	age := v.now.Sub(v.blockTime)
	recent := v.recent()
	trailing := v.now.Sub(o.goalSet) > maxDelay && v.quiet > maxDelay || proven > v.height+maxLag && age > maxDelay
	switch {
	case o.goal > v.height && (trailing || !recent || !o.resumed.IsZero()):
		return Status{State: Behind, Reason: fmt.Sprintf("peers are at block %d, but this node is at block %d", o.goal, v.height)}
	case !o.resumed.IsZero():
		return Status{State: Behind, Reason: "this node has just started or was suspended, and too few peers have reported their heights since"}
	case recent:
		return Status{}
	case !enough, v.discount && 3*(v.together()-v.own) < v.total:
		return Status{State: Behind, Reason: fmt.Sprintf("this node's latest block is from %s, and too few peers are connected to tell whether newer blocks exist",
			v.blockTime.UTC().Format(time.RFC3339))}
	case v.quiet <= v.fresh: // the network is idle or has just resumed, or this machine's clock is wrong
		return Status{}
	}
	if ahead := v.blockTime.Sub(v.now); ahead > v.tolerance {
		return Status{State: Stalled, Reason: fmt.Sprintf("the latest block's time is %s in the future, because validators' clocks were wrong: the chain resumes at %s, "+
			"or sooner if all operators raise comet.consensus.block_time_tolerance above that offset and restart their nodes",
			ahead.Round(time.Second), v.blockTime.Add(-v.tolerance).UTC().Format(time.RFC3339))}
	}
	return Status{State: Stalled, Reason: fmt.Sprintf("the network has committed no block for %s", max(age, v.quiet).Round(time.Second))}
}

// recent reports whether the latest block is young enough to be the network's latest.
func (v *view) recent() bool { return v.now.Sub(v.blockTime).Abs() <= min(v.fresh, maxFresh) }

// proven returns the highest height that has a verified commit, or is reported by nodes with more than a third of the voting
// power. It returns 0 if there is none.
func (v *view) proven() ledger.Height {
	var highest ledger.Height
	if 3*v.together() < v.total { // otherwise a later commit can only belong to an abandoned history
		highest = v.verified
	}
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

// The `together` method returns the total voting power of the members whose nodes are not ahead of this node.
// The total includes this node's own power.
func (v *view) together() uint64 {
	power := v.own
	for _, c := range v.others {
		if c.height <= v.height {
			power += c.power
		}
	}
	return power
}
