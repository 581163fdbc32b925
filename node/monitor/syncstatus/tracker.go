// Package syncstatus decides whether a node is current, behind its network, or on a halted chain.
// The API, readiness checks and the log all use this one result. CometBFT's own flag covers only the
// initial block sync.
package syncstatus

import (
	"bytes"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/peers/keepalive"
	"github.com/tallystick/tallystick/node/peers/retention"
)

const (
	// cacheFor is how long a computed status is reused.
	cacheFor = 200 * time.Millisecond
	// maxReportAge is how long a height from a keepalive message is used.
	maxReportAge = 3 * time.Second
	// A healthy network's latest block is at most freshHeartbeats heartbeat intervals old, plus freshMargin
	// for a slow round.
	freshHeartbeats = 3
	freshMargin     = 5 * time.Second
)

// Options are the components that a Tracker reads.
type Options struct {
	Engine      *comet.Engine
	Height      func() ledger.Height // the committed height
	Voters      func() ([]app.Voter, error)
	GenesisTime time.Time
	Peers       func() []string      // the IDs of the configured peers
	Diverged    func() int           // the number of peers with a different history
	Behind      func() string        // why a validator that has lost votes may lack blocks, or ""
	Discounted  func() bool          // whether this validator's own voting power cannot rule out newer blocks
	Recorded    func() ledger.Height // the latest block that this node's earlier votes or its archive show to exist, or 0
	Log         *slog.Logger
}

// Tracker computes a node's Status. It is safe for concurrent use.
type Tracker struct {
	o          Options
	created    time.Time
	lastCommit atomic.Int64           // nanoseconds since the created time, so that the monotonic clock is used
	missing    atomic.Pointer[string] // whose votes are missing while the chain is halted

	mu       sync.Mutex // guards the fields below
	observer observer
	cached   Status
	cachedAt time.Time
	syncing  bool // at cachedAt
}

// New creates a tracker. Call Committed after each block.
func New(o Options) *Tracker { return &Tracker{o: o, created: time.Now()} }

// Committed records that a block was committed. It does not block.
func (t *Tracker) Committed() { t.lastCommit.Store(int64(time.Since(t.created))) }

// LastCommit returns when this node last committed a block, or its start time if it has committed none.
func (t *Tracker) LastCommit() time.Time { return t.created.Add(time.Duration(t.lastCommit.Load())) }

// CatchingUp reports whether the network may have blocks that this node lacks.
func (t *Tracker) CatchingUp() bool { return t.Status().State == Behind }

// Stalled reports whether the chain is halted.
func (t *Tracker) Stalled() bool { return t.Status().State == Stalled }

// Overdue reports whether this node has waited longer for a block than on a healthy network. Unlike Stalled, it is also true
// if the node cannot rule out newer blocks.
func (t *Tracker) Overdue() bool { return time.Since(t.LastCommit()) > t.fresh() }

func (t *Tracker) fresh() time.Duration {
	return freshHeartbeats*t.o.Engine.Config.Consensus.CreateEmptyBlocksInterval + freshMargin
}

// Status computes the status on demand, so that a process that was suspended never reports its
// earlier status.
func (t *Tracker) Status() Status {
	t.mu.Lock()
	defer t.mu.Unlock()
	syncing := t.o.Engine.Syncing()
	if t.cachedAt.IsZero() || time.Since(t.cachedAt) > cacheFor || t.syncing != syncing {
		if v, err := t.view(); err == nil {
			t.cached = t.observer.status(v)
		} else {
			t.o.Log.Error("cannot determine the sync status", "err", err)
		}
		t.cachedAt, t.syncing = time.Now(), syncing
	}
	return t.cached
}

func (t *Tracker) view() (*view, error) {
	v := &view{
		now: time.Now(), genesis: t.o.GenesisTime, syncing: t.o.Engine.Syncing(), height: t.o.Height(), quiet: time.Since(t.LastCommit()),
		tolerance: t.o.Engine.Config.Consensus.BlockTimeTolerance, fresh: t.fresh(),
	}
	v.gap = retention.FindGap(v.height+1, t.retainedByPeers(v.now))
	v.alone, v.diverged = len(t.o.Engine.Peers()) == 0, t.o.Diverged()
	v.behind = t.o.Behind()
	v.discount = t.o.Discounted()
	v.recorded = t.o.Recorded()
	v.advanced = t.lastCommit.Load() > 0
	if v.syncing {
		return v, nil
	}
	if meta := t.o.Engine.Chain.LoadBlockMeta(int64(v.height)); meta != nil {
		v.blockTime = meta.Header.Time
	}
	v.verified = ledger.Height(t.o.Engine.ProvenHeight())
	heights := map[ledger.NodeID]ledger.Height{}
	for _, p := range t.o.Engine.Peers() {
		var id ledger.NodeID
		if height, known := heightOf(p, v.now); known && id.UnmarshalText([]byte(p.ID())) == nil {
			heights[id] = height
		}
	}
	voters, err := t.o.Voters()
	if err != nil {
		return nil, fmt.Errorf("read the members: %w", err)
	}
	if len(voters) > 0 {
		v.count(voters, t.o.Engine.PubKey.Bytes(), heights)
		return v, nil
	}
	// On a network without members, each configured node counts as one validator.
	v.own, v.total = 1, uint64(len(t.o.Peers())+1)
	for _, height := range heights {
		v.others = append(v.others, memberHeight{1, height})
	}
	return v, nil
}

// count records in v each member's voting power and the highest height that the member's connected nodes report.
func (v *view) count(voters []app.Voter, own []byte, heights map[ledger.NodeID]ledger.Height) {
	for _, m := range voters {
		v.total += m.Power
		if bytes.Equal(m.Key[:], own) {
			v.own = m.Power
			continue
		}
		highest, connected := ledger.Height(0), false
		for _, id := range m.Nodes {
			if height, ok := heights[id]; ok {
				highest, connected = max(highest, height), true
			}
		}
		if connected {
			v.others = append(v.others, memberHeight{m.Power, highest})
		}
	}
}

// retainedByPeers returns the block ranges that connected peers have reported.
func (t *Tracker) retainedByPeers(now time.Time) (ranges []retention.Range) {
	for _, p := range t.o.Engine.Peers() {
		if r, known := retention.RangeOf(p); known {
			height, _ := heightOf(p, now) // reported more often than the range
			ranges = append(ranges, retention.Range{Base: r.Base, Height: max(r.Height, height)})
		}
	}
	return ranges
}

// heightOf returns the height that a peer has recently reported.
func heightOf(p p2p.Peer, now time.Time) (height ledger.Height, known bool) {
	if status := keepalive.PeerStatusOf(p); status != nil {
		return status.Height, now.Sub(status.At) <= maxReportAge
	}
	return 0, false
}
