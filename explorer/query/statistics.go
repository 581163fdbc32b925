package query

import (
	"context"
	"math"
	"slices"

	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// Difference is a mismatch between the index and the node's proven state.
type Difference struct {
	ID       int64  `json:"id"`
	Time     uint64 `json:"time"`     // when it was found, by the local clock
	Height   uint64 `json:"height"`   // the height of the compared state
	Subject  string `json:"subject"`  // balance, asset or account
	Key      string `json:"key"`      // the state key, as text or 0x hex
	Index    string `json:"index"`    // the indexed value
	Proven   string `json:"proven"`   // the proven value
	Resolved bool   `json:"resolved"` // the values matched in a later comparison
}

// The periods of statistics.
const (
	Minute = "minute"
	Hour   = "hour"
	Day    = "day"
)

// StatisticsFilter selects periods. To defaults to now.
type StatisticsFilter struct {
	Period   string           // minute, hour or day
	From, To *ledger.UnixTime // inclusive bounds on the period's start
	Newest   int              // how many of the newest periods to return; MaxBuckets is the default and the maximum
}

// Statistic summarizes the blocks of one period.
type Statistic struct {
	Start         uint64  `json:"start"`
	Seconds       uint64  `json:"seconds"`
	Blocks        uint64  `json:"blocks"`
	Transactions  uint64  `json:"transactions"`
	Refused       uint64  `json:"refused"` // number of refused transactions
	Transfers     uint64  `json:"transfers"`
	SizeBytes     uint64  `json:"sizeBytes"` // total size of the blocks
	MaxSizeBytes  uint64  `json:"maxSizeBytes"`
	MeanSizeBytes float64 `json:"meanSizeBytes"`
	IntervalMs    float64 `json:"intervalMs"` // mean time between blocks, excluding block 1
	MaxIntervalMs uint64  `json:"maxIntervalMs"`
	TxsPerSecond  float64 `json:"transactionsPerSecond"` // over the whole period
}

// Totals are counts for the whole network.
type Totals struct {
	Stamp
	Blocks       uint64 `json:"blocks"`
	Transactions uint64 `json:"transactions"`
	Refused      uint64 `json:"refused"`
	Transfers    uint64 `json:"transfers"`
	Accounts     uint64 `json:"accounts"`
	Assets       uint64 `json:"assets"`
	Members      uint64 `json:"members"`
	Proposals    uint64 `json:"proposals"`
	Holds        uint64 `json:"holds"` // open holds only
	SizeBytes    uint64 `json:"sizeBytes"`
}

var periods = map[string]int64{Minute: 60, Hour: 3600, Day: 86400}

const statisticColumns = "start, seconds, blocks, transactions, refused, transfers, size_bytes, max_size_bytes, interval_ms, max_interval_ms"

// Statistics returns one entry for each period that contains a block, oldest first, up to
// MaxBuckets entries. It fails if that limit would omit periods after f.From.
func (r *Reader) Statistics(ctx context.Context, f StatisticsFilter) ([]Statistic, error) {
	seconds, ok := periods[f.Period]
	if !ok {
		return nil, &InvalidError{"period", "must be minute, hour or day"}
	}
	from, to := int64(0), int64(math.MaxInt64)
	if f.From != nil {
		from = int64(min(uint64(*f.From), math.MaxInt64))
	}
	if f.To != nil {
		to = int64(min(uint64(*f.To), math.MaxInt64))
	}
	limit := MaxBuckets
	if f.Newest > 0 {
		limit = min(limit, f.Newest)
	}
	return view(ctx, r, func(q *reading) []Statistic {
		q.requirePeriod(f.From, f.To)
		var first uint64 // the period of block 1, which has no preceding interval
		q.find("the first statistics", "SELECT start FROM statistics WHERE seconds = ? ORDER BY start LIMIT 1", []any{seconds}, &first)
		out := all(q, "statistics", func(scan store.Scanner) (Statistic, error) { return scanStatistic(scan, first) },
			"SELECT "+statisticColumns+" FROM statistics WHERE seconds = ? AND start >= ? AND start <= ? ORDER BY start DESC LIMIT ?", seconds, from, to, limit+1)
		if len(out) > MaxBuckets && f.From != nil {
			q.fail(&InvalidError{"from", "selects more than 2,000 periods; request a shorter time, or a longer period"})
		}
		out = out[:min(len(out), limit)]
		slices.Reverse(out)
		return out
	})
}

func scanStatistic(scan store.Scanner, first uint64) (s Statistic, err error) {
	var interval int64
	err = scan(&s.Start, &s.Seconds, &s.Blocks, &s.Transactions, &s.Refused, &s.Transfers, &s.SizeBytes, &s.MaxSizeBytes, &interval, &s.MaxIntervalMs)
	intervals := s.Blocks
	if s.Start == first {
		intervals--
	}
	s.IntervalMs = float64(interval) / float64(max(intervals, 1))
	s.MeanSizeBytes = float64(s.SizeBytes) / float64(max(s.Blocks, 1))
	s.TxsPerSecond = float64(s.Transactions) / float64(max(s.Seconds, 1))
	return s, err
}

// Totals returns the network's totals. It reads one row for each day of the chain.
func (r *Reader) Totals(ctx context.Context) (*Totals, error) {
	return view(ctx, r, func(q *reading) *Totals {
		t := &Totals{}
		q.row("totals",
			"SELECT CAST(coalesce(sum(blocks), 0) AS BIGINT), CAST(coalesce(sum(transactions), 0) AS BIGINT), "+
				"CAST(coalesce(sum(refused), 0) AS BIGINT), CAST(coalesce(sum(transfers), 0) AS BIGINT), "+
				"CAST(coalesce(sum(size_bytes), 0) AS BIGINT) FROM statistics WHERE seconds = 86400",
			nil, &t.Blocks, &t.Transactions, &t.Refused, &t.Transfers, &t.SizeBytes)
		at := map[string]*uint64{"accounts": &t.Accounts, "assets": &t.Assets, "members": &t.Members, "proposals": &t.Proposals, "holds": &t.Holds}
		var name string
		var value uint64
		for range q.rows("counts", "SELECT name, value FROM counts", nil, &name, &value) {
			if into := at[name]; into != nil {
				*into = value
			}
		}
		return t
	})
}

// Differences lists the mismatches between the index and the node's proven state, newest first.
func (r *Reader) Differences(ctx context.Context, p Page) (*List[Difference], error) {
	p.Ascending = false
	l := &list{letter: 'd', what: "differences", from: "differences", where: "1 = 1", numbers: []string{"id"}, span: everything,
		columns: "id, time, height, subject, key, indexed, proven, resolved"}
	return view(ctx, r, func(q *reading) *List[Difference] {
		return page(q, l, q.matchCursor(p), func(scan store.Scanner) (d Difference, err error) {
			var key []byte
			err = scan(&d.ID, &d.Time, &d.Height, &d.Subject, &key, &d.Index, &d.Proven, &d.Resolved)
			d.Key = keyText(key)
			return d, err
		})
	})
}
