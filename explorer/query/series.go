package query

import (
	"errors"
	"math"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// batchSize is how many values one query looks up.
const batchSize = 100

// lookUpEach evaluates subqueries once for each distinct number in an ascending list, in batches. Each column
// is a scalar subquery in which v.column1 is the number, and args are the subqueries' arguments. visit receives
// each number and its values, with nil for a missing value.
func (q *reading) lookUpEach(what string, numbers []int64, columns []string, args []any, visit func(number int64, values []any) error) {
	values, into := make([]any, len(columns)), make([]any, 1+len(columns))
	var number int64
	into[0] = &number
	for i := range values {
		into[1+i] = &values[i]
	}
	for part := range slices.Chunk(slices.Compact(slices.Clone(numbers)), batchSize) {
		all := slices.Clone(args)
		for _, n := range part {
			all = append(all, n)
		}
		marks := strings.TrimSuffix(strings.Repeat("(CAST(? AS BIGINT)), ", len(part)), ", ")
		q.each(what, func(scan store.Scanner) error {
			if err := scan(into...); err != nil {
				return err
			}
			return visit(number, values)
		}, "SELECT v.column1, ("+strings.Join(columns, "), (")+") FROM (VALUES "+marks+") v", all...)
	}
}

// firstsAt is firstAt for several ascending times.
func (q *reading) firstsAt(times []ledger.UnixTime) []int64 {
	asked := make([]int64, len(times))
	for i, t := range times {
		asked[i] = int64(min(t, math.MaxInt64/1000)) * 1000
	}
	first := map[int64]int64{}
	q.lookUpEach("blocks by their times", asked, []string{"SELECT height FROM blocks WHERE time_ms >= v.column1 ORDER BY time_ms, height LIMIT 1"}, nil,
		func(ms int64, values []any) error {
			if height, ok := values[0].(int64); ok {
				first[ms] = int64(store.OwnAt(ledger.Height(height)))
			}
			return nil
		})
	out := make([]int64, len(times))
	for i, ms := range asked {
		var ok bool
		if out[i], ok = first[ms]; !ok {
			out[i] = math.MaxInt64 // no block is that late
		}
	}
	return out
}

// lastOf builds a subquery that selects a column of the last row before the position v.column1.
func lastOf(column, table, where, order string) string {
	return "SELECT " + column + " FROM " + table + " WHERE " + where + " AND position < v.column1 ORDER BY " + order + " LIMIT 1"
}

// balancesBefore returns an account's balance of an asset before each of the ascending positions.
func (q *reading) balancesBefore(account, asset crypto.Address, ends []int64) map[int64]BalancePoint {
	out := map[int64]BalancePoint{}
	const where, order = "account = ? AND asset = ?", "position DESC, n DESC, side DESC"
	columns := []string{lastOf("available", "entries", where, order), lastOf("held", "entries", where, order)}
	q.lookUpEach("balances", ends, columns, []any{account[:], asset[:], account[:], asset[:]}, func(end int64, values []any) error {
		var b BalancePoint
		if values[0] == nil {
			return nil // the account had no balance yet
		}
		err := errors.Join(store.Amount(&b.Available).Scan(values[0]), store.Amount(&b.Held).Scan(values[1]))
		b.Total, _ = b.Available.Add(b.Held)
		out[end] = b
		return err
	})
	return out
}

// suppliesBefore returns an asset's supply before each of the ascending positions.
func (q *reading) suppliesBefore(asset crypto.Address, ends []int64) map[int64]ledger.Amount {
	out := map[int64]ledger.Amount{}
	columns := []string{lastOf("supply", "supplies", "asset = ?", "position DESC, n DESC")}
	q.lookUpEach("supplies", ends, columns, []any{asset[:]}, func(end int64, values []any) error {
		var s ledger.Amount
		if values[0] == nil {
			return nil
		}
		err := store.Amount(&s).Scan(values[0])
		out[end] = s
		return err
	})
	return out
}
