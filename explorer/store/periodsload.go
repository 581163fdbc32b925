package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/ledger"
)

// commitsPerRead limits the commits held in memory.
const commitsPerRead = 1000

// readCommits returns the stored commits for an inclusive range of heights, oldest first.
func readCommits(ctx context.Context, r Read, first, last int64) (list []Commit, err error) {
	err = Each(ctx, r, func(scan Scanner) error {
		var c Commit
		if err := scan(&c.Height, &c.TimeMs, &c.IntervalMs, &c.Proposer, &c.Set, &c.Votes); err != nil {
			return err
		}
		if len(c.Set) != len(c.Votes)*ValidatorBytes {
			return fmt.Errorf("the votes on block %d do not match its validator set", c.Height)
		}
		list = append(list, c)
		return nil
	}, `SELECT p.height, b.time_ms, b.interval_ms, p.proposer, s.validators, b.votes FROM blocks p
		JOIN blocks b ON b.height = p.height + 1 JOIN validator_sets s ON s.height = b.set_height
		WHERE p.height BETWEEN ? AND ? AND b.height BETWEEN ? AND ? ORDER BY p.height`, first, last, first+1, last+1)
	if err != nil {
		return nil, fmt.Errorf("read the votes on blocks %d to %d: %w", first, last, err)
	}
	return list, nil
}

// fillPeriods completes migration 5 by deriving validator_periods from the votes that are already indexed.
func (d *dialect) fillPeriods(ctx context.Context, tx *sql.Tx) error {
	r := view{d, tx}
	top, _, err := Cursor(ctx, r)
	if err != nil {
		return err
	}
	var t PeriodTracker
	upsert := d.bind(ValidatorPeriods.insertion(d, 1))
	for first := int64(1); first < int64(top); first += commitsPerRead {
		commits, err := readCommits(ctx, r, first, first+commitsPerRead-1)
		if err != nil {
			return err
		}
		for i := range commits {
			t.Add(&commits[i])
		}
		for _, row := range t.Rows() {
			if _, err := tx.ExecContext(ctx, upsert, row...); err != nil {
				return fmt.Errorf("write a validator's period: %w", err)
			}
		}
	}
	return nil
}

// ClockAt returns a time minus the length of all halts before it, in milliseconds. The difference between two
// results is the time for which the network was running.
func ClockAt(ctx context.Context, r Read, ms int64) (int64, error) {
	var endMs, clock int64
	err := r.QueryRow(ctx,
		"SELECT end_ms, end_clock FROM validator_periods WHERE kind = ? AND validator = ? AND start_ms <= ? "+
			"ORDER BY start_height DESC LIMIT 1",
		int64(PeriodHalt), make([]byte, 20), ms).Scan(&endMs, &clock)
	if errors.Is(err, sql.ErrNoRows) {
		return ms, nil
	}
	if err != nil {
		return 0, fmt.Errorf("read the halts: %w", err)
	}
	return clock + max(ms-endMs, 0), nil
}

// ResumePeriods restores the tracker's state for an index whose last block is top.
func ResumePeriods(ctx context.Context, r Read, top ledger.Height) (*PeriodTracker, error) {
	t := new(PeriodTracker)
	recent, err := readCommits(ctx, r, int64(top)-recentIntervals, int64(top)-1)
	if err != nil || len(recent) == 0 {
		return t, err
	}
	for _, c := range recent {
		if c.Height > 1 {
			t.intervals[c.Height%recentIntervals] = c.IntervalMs
		}
	}
	last := &recent[len(recent)-1]
	clock, err := ClockAt(ctx, r, last.TimeMs)
	if err != nil {
		return nil, err
	}
	t.set, t.haltedMs = last.Set, last.TimeMs-clock
	if t.seats, err = readSeats(ctx, r, last); err != nil {
		return nil, err
	}
	return t, t.restoreAbsences(ctx, r, last)
}

// readSeats returns the ongoing periods of the validators in the last commit.
func readSeats(ctx context.Context, r Read, last *Commit) ([]*seat, error) {
	terms, outages := map[ledger.ConsensusAddress]*period{}, map[ledger.ConsensusAddress]*period{}
	err := Each(ctx, r, func(scan Scanner) error {
		p := new(period)
		err := scan(&p.kind, Bytes(p.key[:]), &p.start.height, &p.start.ms, &p.start.clock, &p.detected)
		if p.kind == PeriodTerm {
			terms[p.key] = p
		} else {
			outages[p.key] = p
		}
		return err
	}, "SELECT kind, validator, start_height, start_ms, start_clock, detected FROM validator_periods WHERE end_height IS NULL")
	if err != nil {
		return nil, fmt.Errorf("read the validators' periods: %w", err)
	}
	seats := make([]*seat, len(last.Votes))
	for i := range seats {
		key := last.key(i)
		if seats[i] = (&seat{term: terms[key], outage: outages[key]}); seats[i].term == nil {
			return nil, fmt.Errorf("the index has no term for validator 0x%x: reindex with --from 0", key[:])
		}
	}
	return seats, nil
}

// restoreAbsences finds the absences that are not outages yet, by reading the commits backwards. Such an absence
// is shorter than maxOutageBlocks or minOutageMs, which bounds the reading.
func (t *PeriodTracker) restoreAbsences(ctx context.Context, r Read, last *Commit) error {
	pending := map[ledger.ConsensusAddress]*seat{}
	for i, s := range t.seats {
		if s.outage == nil && !last.present(i) {
			pending[s.term.key] = s
		}
	}
	for end := last.Height; end > 0 && len(pending) > 0; end -= commitsPerRead {
		commits, err := readCommits(ctx, r, end-commitsPerRead+1, end)
		if err != nil {
			return err
		}
		for _, c := range slices.Backward(commits) {
			extendAbsences(pending, &c)
		}
	}
	for _, s := range t.seats {
		if s.needed == 0 {
			continue
		}
		var err error
		if s.absent.clock, err = ClockAt(ctx, r, s.absent.ms); err != nil {
			return err
		}
	}
	return nil
}

// extendAbsences moves the start of each pending absence back to commit c. It removes an absence from the map
// once its start is found.
func extendAbsences(pending map[ledger.ConsensusAddress]*seat, c *Commit) {
	for i := range c.Votes {
		s := pending[c.key(i)]
		if s == nil {
			continue
		}
		if !c.present(i) {
			s.absent, s.needed = instant{height: c.Height, ms: c.TimeMs}, max(s.needed, c.outageBlocks(i))
		}
		if c.present(i) || c.Height == s.term.start.height {
			delete(pending, c.key(i))
		}
	}
}
