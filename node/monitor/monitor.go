// Package monitor serves a node's health checks and metrics, and explains its problems to operators.
// Nothing here waits long for a lock or the disk, because the answers are needed most when a commit
// is stuck.
//
// The subpackages each watch one thing: clock, diskspace, liveness (the validators' votes), statesize,
// stopcheck (whether the chain needs this validator) and syncstatus.
package monitor

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/monitor/liveness"
	"github.com/tallystick/tallystick/node/monitor/syncstatus"
	"github.com/tallystick/tallystick/node/monitor/watchdog"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/validator"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	// sampleWithin is how long health checks and metrics wait for a lock or the disk.
	sampleWithin = time.Second
	// checkInterval is how often commits, votes and peers are checked.
	checkInterval = time.Second
)

// Options are the components that a Monitor observes.
type Options struct {
	Data      *datadir.Dir
	App       *app.Application
	Engine    *comet.Engine
	Sync      *syncstatus.Tracker
	Peers     func() []string            // the IDs of the configured peers
	Obstacles func() validator.Obstacles // why this validator is not voting
	Unsure    func() bool                // this validator has lost votes, and the chain seems to need it
	NotVoting func() string              // describes the obstacles, and is "" only if the validator is known to vote
	Failure   func() error               // why the node must stop, or nil
	Stopping  func() bool
	Registry  *prometheus.Registry
	// ClockAhead returns how far the local clock is ahead of the peers' clocks.
	ClockAhead func() time.Duration
	// KeyChanged reports whether consensus has used another key than Engine.PubKey. It must not block.
	KeyChanged func() bool
}

// Monitor holds the observations behind readiness and metrics.
type Monitor struct {
	Options
	// StuckAfter is how long a commit must be blocked to count as stuck. Set it before WatchCommits.
	StuckAfter time.Duration

	commits    watchdog.Watchdog
	condition  *watchdog.Sampler[condition]
	signing    *liveness.Tracker
	rotated    atomic.Pointer[liveness.RotatedKey] // nil unless votes are missing because of this node's key
	peerAway   *prometheus.GaugeVec
	recoveries *prometheus.GaugeVec
}

// condition is the part of the node's status that requires locks or disk reads.
type condition struct {
	unready            wire.Causes
	notVoting          string
	catchingUp         bool
	votingPaused       bool
	unsupportedUpgrade ledger.Height // 0 for none
}

// New creates a monitor and registers its metrics. The receipt index must be open.
func New(o Options) *Monitor {
	m := &Monitor{Options: o, StuckAfter: 30 * time.Second, signing: liveness.NewTracker(o.Engine.PubKey.Address(), time.Now())}
	m.condition = watchdog.NewSampler(condition{unready: wire.Causes{notStarted}}, sampleWithin, func() (c condition) {
		defer chaindb.OnDatabaseFailure(func(err error) { c.unready = cause(wire.CauseFailed, err.Error()) })
		now, paused := o.Sync.Status(), m.paused()
		return condition{m.notServing(now, paused), m.notVoting(now), now.State == syncstatus.Behind, len(paused) > 0, m.unsupportedUpgrade()}
	})
	m.registerMetrics()
	return m
}

// unsupportedUpgrade returns the height of a scheduled upgrade at which this node will halt, or 0.
func (m *Monitor) unsupportedUpgrade() ledger.Height {
	state, err := m.Data.Ledger.At(m.Data.Ledger.Height())
	if err != nil {
		return 0 // the store has failed or is closed, so the node is stopping
	}
	u, scheduled, err := ledger.ReadUpgrade(state)
	if err != nil || !scheduled || slices.Contains(m.App.Protocols(), u.Version) || slices.Contains(m.Data.Config.Consensus.SkipUpgrades, uint64(u.Height)) {
		return 0
	}
	return u.Height
}

// WatchCommits measures how long a commit has been blocked, until ctx ends.
//
// Consensus holds its lock while it signs, stores and executes a block, and the block store holds its own
// lock while it writes. The check takes both locks, so it blocks whenever either component is stuck. Block
// sync executes blocks without a lock, so during block sync a stuck commit shows as a block that is stored
// but not applied.
func (m *Monitor) WatchCommits(ctx context.Context) {
	var applied int64
	progressed := func() bool {
		m.Engine.Consensus.GetRoundState()
		stored, before := m.Engine.Chain.Height(), applied
		state, err := m.Engine.Chain.States.Load()
		if err != nil {
			return false
		}
		applied = state.LastBlockHeight
		return applied >= stored || applied > before || m.App.Outdated() != nil
	}
	m.commits.Run(ctx, checkInterval, m.StuckAfter, progressed, func() {
		if why := m.commitStuck().String(); why != "" {
			m.Data.Log.Error("this node is not committing blocks", "reason", why)
		}
	})
}

// commitStuck describes a stuck commit, or returns nil. It never blocks.
func (m *Monitor) commitStuck() wire.Causes {
	blocked := m.commits.Blocked()
	if blocked < m.StuckAfter {
		return nil
	}
	return wire.Causes{{
		Name:    wire.CauseCommitStuck,
		Message: fmt.Sprintf("a commit is stuck: no progress for %s at height %d", blocked.Round(time.Second), m.Data.Ledger.Height()),
		Hint:    fmt.Sprintf("check the disk that holds %s, then restart the node", m.Data.Home.DataDir()),
	}}
}
