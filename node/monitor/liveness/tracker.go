// Package liveness finds validators that are failing to sign blocks.
//
// A block commits as soon as it has enough votes, so a single commit often lacks the vote of a
// healthy validator. Tracker therefore counts consecutive commits without a validator's vote.
// FindRotatedKey detects one cause: a node whose consensus key has been replaced.
package liveness

import (
	"bytes"
	"strconv"
	"sync"
	"time"

	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/node/comet/chaindb"
)

// maxCommits is the most commits that one call of CountSigners or Observe reads.
const maxCommits = 100

var missedBlocks = prometheus.NewDesc("tallystick_validator_missed_blocks",
	"Consecutive blocks that lack a validator's vote. The label `own` is true for this node's validator. The metric is absent while the node is catching up.",
	[]string{"validator", "member", "own"}, nil)

// CountSigners reads the commits of the recent blocks up to height. It returns two maps keyed by validator
// address: the number of blocks that each validator signed, and the last height that it signed. The result
// `window` is the number of blocks read.
func CountSigners(blocks sm.BlockStore, height int64) (signed, last map[string]uint64, window uint64) {
	signed, last = map[string]uint64{}, map[string]uint64{}
	for h := max(height-maxCommits+1, 1, blocks.Base()); h <= height; h++ {
		window++
		commit := chaindb.LoadCommit(blocks, h)
		if commit == nil {
			continue
		}
		for _, vote := range commit.Signatures {
			if vote.BlockIDFlag == types.BlockIDFlagCommit {
				signed[string(vote.ValidatorAddress)]++
				last[string(vote.ValidatorAddress)] = uint64(h)
			}
		}
	}
	return signed, last, window
}

// Commits provides the commits of stored blocks.
type Commits interface {
	// LoadBlockCommit returns nil if the commit is not stored.
	LoadBlockCommit(height int64) *types.Commit
}

// Tracker follows the validators' votes in commits. It is a prometheus.Collector. Observe and
// Pause must be called from one goroutine; the other methods never wait for the disk.
type Tracker struct {
	own     types.Address
	started time.Time

	mu         sync.Mutex
	height     int64                // of the last observed commit; guarded by mu
	validators map[string]validator // by address; guarded by mu
	active     map[string]bool      // addresses that have voted since this node started; guarded by mu
}

type validator struct {
	member     string
	lastSigned int64 // the last height signed, or else the height at which tracking began
}

// NewTracker returns a tracker for a node with the given validator address and start time.
func NewTracker(own types.Address, started time.Time) *Tracker {
	return &Tracker{own: own, started: started, active: map[string]bool{}}
}

// Observe processes the commits up to the given height. The `members` argument maps the address of each current
// validator to its member's name, which is empty if unknown.
func (t *Tracker) Observe(commits Commits, height int64, members map[string]string) {
	signed, active := map[string]int64{}, map[string]bool{}
	for h := max(t.height+1, height-maxCommits+1); h <= height; h++ { // only this goroutine writes t.height
		commit := commits.LoadBlockCommit(h)
		if commit == nil {
			continue
		}
		for _, vote := range commit.Signatures {
			if vote.BlockIDFlag == types.BlockIDFlagCommit {
				signed[string(vote.ValidatorAddress)] = h
				active[string(vote.ValidatorAddress)] = vote.Timestamp.After(t.started)
			}
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	validators := make(map[string]validator, len(members))
	for address, member := range members {
		v, known := t.validators[address]
		if !known {
			v.lastSigned = height
		}
		validators[address] = validator{member, max(v.lastSigned, signed[address])}
		t.active[address] = t.active[address] || active[address]
	}
	t.height, t.validators = height, validators
}

// Pause discards the counts. Call it while the node is catching up, when commits are not recent.
func (t *Tracker) Pause() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.validators = nil
}

// Active reports whether a validator is known to have voted since this node started.
func (t *Tracker) Active(address types.Address) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.active[string(address)]
}

// Describe implements prometheus.Collector.
func (*Tracker) Describe(to chan<- *prometheus.Desc) { to <- missedBlocks }

// Collect implements prometheus.Collector.
func (t *Tracker) Collect(to chan<- prometheus.Metric) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, v := range t.validators {
		address := types.Address(key)
		to <- prometheus.MustNewConstMetric(missedBlocks, prometheus.GaugeValue, float64(t.height-v.lastSigned),
			address.String(), v.member, strconv.FormatBool(bytes.Equal(address, t.own)))
	}
}
