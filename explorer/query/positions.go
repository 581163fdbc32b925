package query

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
)

// positionsOf returns the first `limit` chain positions in a span that involve one of the accounts, in the page's
// direction. It skips those that are hidden from the key, so that they affect no page or cursor.
func (q *reading) positionsOf(accounts []crypto.Address, s span, p Page, limit int) (positions []int64) {
	for wanted := limit; len(positions) < limit; wanted = max(limit, batchSize) {
		found := q.allPositionsOf(accounts, s, p, wanted)
		hidden := q.hiddenAmong(found)
		for _, position := range found {
			if !hidden[position] {
				positions = append(positions, position)
			}
		}
		if len(found) < wanted {
			break
		}
		s = s.after(found[wanted-1], p.Ascending)
	}
	return positions[:min(len(positions), limit)]
}

// allPositionsOf is like positionsOf, but skips nothing. It reads the accounts in groups of growing size, and each group
// narrows the span for the next.
func (q *reading) allPositionsOf(accounts []crypto.Address, s span, p Page, limit int) (positions []int64) {
	for size := 4; len(accounts) > 0; size *= 4 {
		group := accounts[:min(size, len(accounts))]
		accounts = accounts[len(group):]
		query := positionsQuery(group, s, p, limit)
		var position int64
		for range q.rows("an account's positions", query.text, query.args, &position) {
			positions = append(positions, position)
		}
		slices.Sort(positions)
		if positions = slices.Compact(positions); !p.Ascending {
			slices.Reverse(positions)
		}
		if len(positions) >= limit {
			positions = positions[:limit]
			s = s.from(positions[limit-1], !p.Ascending)
		}
	}
	return positions
}

// positionsQuery merges the accounts' rows in subjects with the entries of their store.MainAssets. It seeks from each
// position of entries to the next, because a batch can have thousands of entries at one position.
func positionsQuery(accounts []crypto.Address, s span, p Page, limit int) fragment {
	order := " ORDER BY position" + p.order() + " LIMIT "
	seek := func(condition string) string {
		return "(SELECT position FROM entries e WHERE e.account = h.account AND e.asset = h.asset AND " + condition + order + "1)"
	}
	next, end := "position < h.reached AND position >= ?", s.low
	if p.Ascending {
		next, end = "position > h.reached AND position <= ?", s.high
	}
	parts := []fragment{
		sqlOf("WITH RECURSIVE walk (account, asset, reached, steps) AS ("),
		sqlOf("SELECT account, asset, "+seek("position BETWEEN ? AND ?")+", 1 FROM holdings h WHERE extra = 0 AND", s.low, s.high),
		oneOf("account", accounts),
		sqlOf("UNION ALL SELECT account, asset, "+seek(next)+", steps + 1 FROM walk h WHERE reached IS NOT NULL AND steps < ?)", end, limit),
		sqlOf("SELECT DISTINCT position FROM (SELECT reached AS position FROM walk WHERE reached IS NOT NULL"),
	}
	for _, account := range accounts {
		parts = append(parts, sqlOf("UNION ALL SELECT position FROM (SELECT position FROM subjects WHERE subject = ? AND position BETWEEN ? AND ?"+order+"?) s",
			account[:], s.low, s.high, limit))
	}
	return joinSQL(parts, " ").inside("", ") u"+order+"?", limit)
}

// span.from returns the part of the span that starts with a position in the given direction.
func (s span) from(position int64, ascending bool) span {
	if ascending {
		return span{max(s.low, position), s.high}
	}
	return span{s.low, min(s.high, position)}
}

// span.after is like span.from, but excludes the position.
func (s span) after(position int64, ascending bool) span {
	if ascending {
		return s.from(position+1, true)
	}
	return s.from(position-1, false)
}

// pageOfAccounts reads one page of a list of the chain positions that involve some accounts. The first positions
// usually fill the page, so it reads more of them, up to `scanned`, only if the list's joins or filter drop too many.
func pageOfAccounts[T any](q *reading, l *list, accounts []crypto.Address, p Page, show func(store.Scanner) (T, error)) *List[T] {
	limit, remaining := q.limit(p), l.span
	if after := q.after(l, p); after != nil {
		remaining = remaining.from(after[0].(int64), p.Ascending)
	}
	for wanted := limit + 1; ; wanted *= 8 {
		if wanted > max(limit+1, scanned/4) {
			wanted = scanned
		}
		positions := q.positionsOf(accounts, remaining, p, wanted+1) // the first can be the cursor's
		table, arg := q.db.Positions(positions)
		l.from = table
		l.args = []any{arg}
		l.sparse = true
		if out := page(q, l, p, show); out.Next != nil || len(positions) <= wanted || wanted == scanned {
			return out
		}
	}
}
