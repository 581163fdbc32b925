package node

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/backend"
	"github.com/tallystick/tallystick/node/liveness"
	"github.com/tallystick/tallystick/node/watchdog"
)

const (
	// CommitStuck starts the reason that a node gives while a commit is stuck.
	CommitStuck = "a commit is stuck"
	// stuckAfter is how long a commit must be blocked to count as stuck.
	stuckAfter = 30 * time.Second
	// sampleWithin is how long health checks and metrics wait for a lock or the disk.
	sampleWithin = time.Second
	// monitorInterval is how often commits and votes are checked.
	monitorInterval = time.Second
)

// monitor holds the observations behind readiness and metrics.
type monitor struct {
	commits    watchdog.Watchdog
	stuckAfter time.Duration
	condition  *watchdog.Sampler[condition]
	signing    *liveness.Tracker
	rotated    atomic.Pointer[liveness.RotatedKey] // nil unless votes are missing because of this node's key
}

// condition is the part of the node's status that requires locks or disk reads.
type condition struct {
	unready            []string
	catchingUp         bool
	votesHeld          bool
	unsupportedUpgrade ledger.Height // 0 for none
}

// openMonitor prepares the monitor. The chain and the index must be open.
func (n *Node) openMonitor() {
	n.monitor.stuckAfter = stuckAfter
	n.monitor.signing = liveness.NewTracker(n.env.PubKey.Address(), n.born)
	n.monitor.condition = watchdog.NewSampler(condition{unready: []string{notStarted}}, sampleWithin, func() condition {
		now, held := n.syncStatus(), n.votesHeld()
		return condition{n.notServing(now, held), now.state == behind, held != "", n.unsupportedUpgrade()}
	})
}

// unsupportedUpgrade returns the height of a scheduled upgrade at which this node will halt, or 0.
func (n *Node) unsupportedUpgrade() ledger.Height {
	state, err := n.store.At(n.store.Height())
	if err != nil {
		return 0 // the store has failed or is closed, so the node is stopping
	}
	u, scheduled, err := ledger.ReadUpgrade(state)
	if err != nil || !scheduled || slices.Contains(n.app.Protocols(), u.Version) || slices.Contains(skipUpgrades(n.config), u.Height) {
		return 0
	}
	return u.Height
}

// watchCommits measures how long a commit has been blocked, until ctx ends.
//
// Consensus holds its lock while it signs, stores and executes a block, and the block store holds
// its own while it writes, so the check blocks when they do. Block sync executes blocks without a
// lock. There, a stuck commit shows as a stored block that CometBFT's state does not reach.
func (n *Node) watchCommits(ctx context.Context) {
	var applied int64
	progressed := func() bool {
		n.consensus.GetRoundState()
		stored, before := n.env.BlockStore.Height(), applied
		state, err := n.env.StateStore.Load()
		if err != nil {
			return false
		}
		applied = state.LastBlockHeight
		return applied >= stored || applied > before || n.app.Outdated() != nil
	}
	n.monitor.commits.Run(ctx, monitorInterval, n.monitor.stuckAfter, progressed, func() {
		if why := n.commitStuck(); why != "" {
			n.log.Error("this node is not committing blocks", "reason", why)
		}
	})
}

// commitStuck describes a stuck commit, or returns "". It never blocks.
func (n *Node) commitStuck() string {
	blocked := n.monitor.commits.Blocked()
	if blocked < n.monitor.stuckAfter {
		return ""
	}
	return fmt.Sprintf("%s: no progress for %s at height %d; check the disk that holds %s, then restart the node",
		CommitStuck, blocked.Round(time.Second), n.store.Height(), n.home.DataDir())
}

// watchSigning tracks the validators' votes and this node's key, until ctx ends.
func (n *Node) watchSigning(ctx context.Context) {
	logged := false
	for ok := true; ok; ok = pause(ctx, monitorInterval) {
		catchingUp := n.CatchingUp()
		if err := n.observeSigning(catchingUp); err != nil {
			n.log.Warn("cannot check which validators are signing", "err", err)
		}
		why := n.keyRotated()
		if why != "" && !logged && !catchingUp {
			n.log.Error("this validator is not voting", "reason", why)
		}
		logged = why != "" && (logged || !catchingUp)
	}
}

// observeSigning updates the monitor from the latest committed block.
func (n *Node) observeSigning(catchingUp bool) error {
	height := n.store.Height()
	if height == 0 {
		return nil
	}
	members, err := n.validatorNames(height + 1)
	if err != nil {
		return err
	}
	if catchingUp {
		n.monitor.signing.Pause()
	} else {
		n.monitor.signing.Observe(n.env.BlockStore, int64(height)-1, members) // a block's commit is in the next block
	}
	state, err := n.store.At(height)
	if err != nil {
		return err
	}
	own := n.env.PubKey.Address()
	rotated, err := liveness.FindRotatedKey(state, ledger.ConsensusAddress(own))
	if err != nil {
		return err
	}
	// The old key still votes on one block after a rotation. And if another node votes with the
	// current key, this node is simply a replica.
	if _, votes := members[string(own)]; votes || rotated != nil && n.monitor.signing.Active(rotated.Current[:]) {
		rotated = nil
	}
	n.monitor.rotated.Store(rotated)
	return nil
}

// validatorNames maps the addresses of a height's validators to their members' names.
func (n *Node) validatorNames(height ledger.Height) (map[string]string, error) {
	set, err := backend.LoadValidators(n.env.StateStore, int64(height))
	if err != nil {
		return nil, err
	}
	voters, err := n.app.Voters()
	if err != nil {
		return nil, err
	}
	names := make(map[string]string, set.Size())
	for _, v := range set.Validators {
		names[string(v.Address)] = ""
	}
	for _, m := range voters {
		if address := m.Key.Address(); set.HasAddress(address[:]) {
			names[string(address[:])] = m.Name
		}
	}
	return names, nil
}

// keyRotated explains that this validator cannot vote because its key was rotated, or returns "".
func (n *Node) keyRotated() string {
	rotated := n.monitor.rotated.Load()
	if rotated == nil {
		return ""
	}
	return rotated.Problem() + "; " + liveness.RotatedKeyRemedy(n.config.Signer.Listen != "")
}
