package store

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/ledger"
)

// PeriodKind is the type of a row in validator_periods. The values are stored in the database.
type PeriodKind int64

// The period kinds. docs/internals/decisions/0044-validator-outages.md gives the reasons for these definitions.
const (
	// A term is the time for which a consensus key is in the validator set.
	PeriodTerm PeriodKind = 1
	// An outage is a run of blocks that a validator neither voted on nor proposed. The run must last at least
	// minOutageMs, excluding halts, and be long enough to contain outageTurns of the validator's turns to propose.
	PeriodOutage PeriodKind = 2
	// A halt is a gap between two blocks of more than haltHeartbeats heartbeats. The state of the validators
	// during a halt is unknown.
	PeriodHalt PeriodKind = 3
)

// Changing these thresholds changes the rows of validator_periods, and therefore needs a migration.
const (
	minOutageMs = 10_000
	outageTurns = 2
	// maxOutageBlocks caps the blocks required for outageTurns, because a validator with very little power
	// almost never proposes.
	maxOutageBlocks = 1000

	haltHeartbeats = 3
	// The heartbeat interval is not on the ledger. It is taken to be the median of the previous recentIntervals
	// block intervals, but at least the default.
	defaultHeartbeatMs = 10_000
	recentIntervals    = 5
)

// Commit holds the votes on one block.
type Commit struct {
	Height     int64  // the block that was voted on
	TimeMs     int64  // the time of the votes, which is the next block's time
	IntervalMs int64  // the time since the votes on the previous block
	Proposer   []byte // the consensus address of the block's proposer
	Set        []byte // the validator set, encoded as in validator_sets
	Votes      []byte // one explorer.VoteFlag per validator in Set
}

func (c *Commit) key(i int) ledger.ConsensusAddress {
	return ledger.ConsensusAddress(c.Set[i*ValidatorBytes:])
}

func (c *Commit) power(i int) uint64 { return binary.BigEndian.Uint64(c.Set[i*ValidatorBytes+20:]) }

// present reports whether validator i is known to have been running. A nil vote also shows that.
func (c *Commit) present(i int) bool {
	return explorer.VoteFlag(c.Votes[i]) != explorer.VoteMissing || bytes.Equal(c.Set[i*ValidatorBytes:][:20], c.Proposer)
}

// outageBlocks returns the number of blocks that contain outageTurns of validator i's turns to propose.
func (c *Commit) outageBlocks(i int) int64 {
	var total uint64
	for j := range c.Votes {
		total += c.power(j)
	}
	power := max(c.power(i), 1)
	return int64(min((outageTurns*total+power-1)/power, maxOutageBlocks))
}

// instant is the start or end of a period. Its clock is its time minus the length of all earlier halts.
type instant struct{ height, ms, clock int64 }

// period is a row of validator_periods.
type period struct {
	kind     PeriodKind
	key      ledger.ConsensusAddress
	start    instant
	end      *instant // nil while the period continues
	keyLeft  int64
	detected int64
}

func (p *period) row() []any {
	row := []any{int64(p.kind), p.key[:], p.start.height, p.start.ms, p.start.clock, nil, nil, nil, p.keyLeft, p.detected}
	if p.end != nil {
		row[5] = p.end.height
		row[6] = p.end.ms
		row[7] = p.end.clock
	}
	return row
}

// seat is the state of one key in the validator set.
type seat struct {
	term   *period
	outage *period // the ongoing outage, or nil

	// The current absence, until it becomes an outage.
	absent instant // the first block without the validator
	needed int64   // the highest outageBlocks during the absence; 0 if the validator is not absent
}

// PeriodTracker derives the rows of validator_periods from consecutive commits. The indexer and the migration
// both use it. Its zero value is the state before the first commit. It is not safe for concurrent use.
type PeriodTracker struct {
	set       []byte  // the validator set of the last commit
	seats     []*seat // in the order of set
	intervals [recentIntervals]int64
	haltedMs  int64     // the length of all halts so far
	changed   []*period // since the last call of Rows
}

// Add processes the next commit.
func (t *PeriodTracker) Add(c *Commit) {
	t.detectHalt(c)
	now := instant{c.Height, c.TimeMs, c.TimeMs - t.haltedMs}
	if !bytes.Equal(c.Set, t.set) {
		t.changeSet(c, now)
	}
	for i, s := range t.seats {
		if c.present(i) {
			t.finish(s.outage, now, 0)
			s.outage, s.needed = nil, 0
			continue
		}
		if s.outage != nil {
			continue
		}
		if s.needed == 0 {
			s.absent = now
		}
		s.needed = max(s.needed, c.outageBlocks(i))
		if now.height-s.absent.height+1 >= s.needed && now.clock-s.absent.clock >= minOutageMs {
			s.outage = t.begin(PeriodOutage, s.term.key, s.absent, now)
		}
	}
}

func (t *PeriodTracker) detectHalt(c *Commit) {
	if c.Height == 1 {
		return // block 1 has the genesis time, which can be long before the network started
	}
	recent := t.intervals
	slices.Sort(recent[:])
	t.intervals[c.Height%recentIntervals] = c.IntervalMs
	if c.IntervalMs <= haltHeartbeats*max(defaultHeartbeatMs, recent[recentIntervals/2]) {
		return
	}
	startMs := c.TimeMs - c.IntervalMs
	start := instant{c.Height - 1, startMs, startMs - t.haltedMs}
	end := instant{c.Height, c.TimeMs, start.clock}
	t.begin(PeriodHalt, ledger.ConsensusAddress{}, start, end).end = &end
	t.haltedMs += c.IntervalMs
}

// changeSet starts the terms of keys that joined the validator set, and ends the periods of keys that left it.
func (t *PeriodTracker) changeSet(c *Commit, now instant) {
	before := map[ledger.ConsensusAddress]*seat{}
	for _, s := range t.seats {
		before[s.term.key] = s
	}
	t.set, t.seats = c.Set, make([]*seat, len(c.Votes))
	for i := range t.seats {
		if t.seats[i] = before[c.key(i)]; t.seats[i] == nil {
			t.seats[i] = &seat{term: t.begin(PeriodTerm, c.key(i), now, now)}
		}
		delete(before, c.key(i))
	}
	for _, s := range before {
		t.finish(s.term, now, 1)
		t.finish(s.outage, now, 1)
	}
}

func (t *PeriodTracker) begin(kind PeriodKind, key ledger.ConsensusAddress, start, now instant) *period {
	p := &period{kind: kind, key: key, start: start, detected: now.height}
	t.changed = append(t.changed, p)
	return p
}

// finish ends a period, which may be nil.
func (t *PeriodTracker) finish(p *period, now instant, keyLeft int64) {
	if p == nil {
		return
	}
	p.end, p.keyLeft = new(now), keyLeft
	if !slices.Contains(t.changed, p) {
		t.changed = append(t.changed, p)
	}
}

// Rows returns the rows of ValidatorPeriods that have changed since the last call, each once.
func (t *PeriodTracker) Rows() (rows [][]any) {
	for _, p := range t.changed {
		rows = append(rows, p.row())
	}
	t.changed = nil
	return rows
}
