package query

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
)

// No index covers every combination of payment filters, and a database's planner does not bound its work. A scan
// therefore chooses the index itself. It counts the candidates in each index that applies, up to a limit, and uses
// the first index that covers the whole period within that limit. If there is none, it uses the index that covers
// the longest part of the period, and reports where it stopped. Each candidate's movement is then checked against
// the whole filter.

const (
	// keysPerCandidate is how many index keys can be counted in the time that it takes to check one candidate.
	keysPerCandidate = 10

	amountSize = 16 // bytes of a stored amount
)

// A fragment is a part of an SQL query, with its arguments.
type fragment struct {
	text string
	args []any
}

func sqlOf(text string, args ...any) fragment { return fragment{text, args} }

func joinSQL(parts []fragment, separator string) (whole fragment) {
	texts := make([]string, len(parts))
	for i, part := range parts {
		texts[i], whole.args = part.text, append(whole.args, part.args...)
	}
	whole.text = strings.Join(texts, separator)
	return whole
}

// fragment.inside adds text before and after the fragment. args are the arguments of the text after it.
func (f fragment) inside(before, after string, args ...any) fragment {
	return fragment{before + f.text + after, slices.Concat(f.args, args)}
}

// anyOf returns the disjunction of conditions, which is false if there are none.
func anyOf(conditions []fragment) fragment {
	if len(conditions) == 0 {
		return sqlOf("1 = 0")
	}
	return joinSQL(conditions, " OR ").inside("(", ")")
}

// A window is an inclusive range of movements.
type window struct{ low, high movementKey }

// lastEvent is greater than every event index.
const lastEvent = math.MaxInt32

func windowOf(s span) window { return window{movementKey{s.low, 0}, movementKey{s.high, lastEvent}} }

func (w window) contains(k movementKey) bool { return !k.before(w.low) && !w.high.before(k) }

// window.after returns the part of the window that follows k in the given direction.
func (w window) after(k movementKey, ascending bool) window {
	if next := (movementKey{k.position, min(k.n, lastEvent) + 1}); ascending && w.low.before(next) {
		w.low = next
	}
	if previous := (movementKey{k.position, k.n - 1}); !ascending && previous.before(w.high) {
		w.high = previous
	}
	return w
}

// window.through returns the part of the window that ends with k in the given direction.
func (w window) through(k movementKey, ascending bool) window {
	if ascending {
		return window{w.low, k}
	}
	return window{k, w.high}
}

// window.condition bounds the position separately, so that the database can seek in an index.
func (w window) condition() fragment {
	parts := []fragment{sqlOf("position BETWEEN ? AND ?", w.low.position, w.high.position)}
	if w.low.n > 0 {
		parts = append(parts, sqlOf("(position > ? OR n >= ?)", w.low.position, w.low.n))
	}
	if w.high.n < lastEvent {
		parts = append(parts, sqlOf("(position < ? OR n <= ?)", w.high.position, w.high.n))
	}
	return joinSQL(parts, " AND ")
}

// An indexRange is a contiguous part of a database index that has the columns position and n.
type indexRange struct {
	table     string
	where     fragment
	sortedBy  string // the column by which the range is sorted; empty if the range is in chain order
	segmented bool   // the index starts with the column segment, and the range covers the same keys in every segment
	wanted    string // a condition that rules out keys without reading their movements; empty for none
}

// segmentedRange returns the same range in every segment of an index of movements.
func (q *reading) segmentedRange(index string, where fragment, sortedBy string) indexRange {
	return indexRange{
		table:     "movements" + q.db.IndexedBy(index),
		where:     where.inside(q.db.EverySegment(store.Movements)+" AND ", ""),
		sortedBy:  sortedBy,
		segmented: true,
	}
}

// indexRange.keys selects the range's keys. Only a range in chain order can be limited to the window.
func (r indexRange) keys(w window) fragment {
	where := r.where
	if r.sortedBy == "" {
		where = joinSQL([]fragment{where, w.condition()}, " AND ")
	}
	return where.inside("SELECT position, n, "+cmp.Or(r.wanted, "TRUE")+" AS wanted FROM "+r.table+" WHERE ", "")
}

// A paymentIndex is a set of ranges that together contain every match of a filter, possibly more than once.
type paymentIndex []indexRange

func (x paymentIndex) chronological() bool {
	return !slices.ContainsFunc(x, func(r indexRange) bool { return r.sortedBy != "" })
}

// paymentScan finds the payments that match one filter.
type paymentScan struct {
	*reading
	page       Page           // gives the direction
	viewpoint                 // its accounts are sorted, and payments are in or out for them; nil for the whole ledger
	oneSided   bool           // the filter names only the payer or only the payee, and the scan covers that account
	conditions []fragment     // on the movement m
	indexes    []paymentIndex // at least one is chronological
}

// A match is a payment that a scan found.
type match struct {
	movementKey
	asset    crypto.Address
	received crypto.Address // zero unless the payment converted
	amount   [amountSize]byte
	in, out  bool // whether the payee and the payer are among the scan's accounts
}

type scanResult struct {
	matches []match
	stop    *movementKey // the last candidate that was checked; nil if the scan covered the whole window
}

// paymentScan.scan returns all matches in a window if it can. Otherwise it returns the first matches, and reads at most
// `limit` rows. A match can appear in more than one of those rows.
func (s *paymentScan) scan(w window, limit int) (found scanResult) {
	candidates, stop := s.plan(w)
	if candidates.text == "" {
		return found
	}
	if stop == nil {
		limit = s.scanLimit
	}
	query := joinSQL([]fragment{
		candidates.inside("SELECT d.position, d.n, m.asset, m.amount, m.payer, m.payee, "+conversionColumn+" FROM (", ") d "+s.db.JoinMovement()),
		joinSQL(s.conditions, " AND ").inside("", s.orderBy("d.")+" LIMIT ?", limit),
	}, " WHERE d.wanted AND ")
	var m match
	var payer, payee []byte // nil for an issue and a redemption
	var e conversionEvent
	for range s.rows("payments", query.text, query.args, &m.position, &m.n, store.Bytes(m.asset[:]), store.Bytes(m.amount[:]), &payer, &payee, &e) {
		if m.received = e.Asset; e.Asset == m.asset { // a transfer of reserves
			m.received = crypto.Address{}
		}
		m.in, m.out = s.covers(payee), s.covers(payer)
		found.matches = append(found.matches, m)
	}
	if found.stop = stop; stop != nil && len(found.matches) == limit {
		found.stop = &m.movementKey
	}
	found.matches = slices.Compact(found.matches)
	return found
}

// paymentScan.covers reports whether an account is among the scan's accounts.
func (s *paymentScan) covers(account []byte) bool {
	_, found := slices.BinarySearchFunc(s.accounts, account, func(a crypto.Address, b []byte) int { return bytes.Compare(a[:], b) })
	return found
}

func (s *paymentScan) orderBy(table string) string {
	return " ORDER BY " + table + "position" + s.page.order() + ", " + table + "n" + s.page.order()
}

// paymentScan.plan returns the query for the candidates to check, which is empty if nothing can match. stop is the
// last candidate, or nil if the candidates cover the whole window.
func (s *paymentScan) plan(w window) (candidates fragment, stop *movementKey) {
	if w.high.before(w.low) || slices.ContainsFunc(s.indexes, func(x paymentIndex) bool { return len(x) == 0 }) {
		return fragment{}, nil
	}
	if candidates, stop = s.farthest(w); stop == nil {
		return candidates, nil
	}
	narrowed := w
	for _, x := range s.indexes {
		if x.chronological() {
			continue
		}
		count, extent, ok := s.count(x, narrowed)
		switch {
		case ok && count == 0:
			return fragment{}, nil
		case ok && count <= s.scanLimit:
			return s.firstKeys(x, narrowed, s.scanLimit), nil
		case ok: // there are too many candidates, but the scan can skip the parts of the window that have none
			narrowed = narrowed.after(movementKey{extent.low - 1, lastEvent}, true).after(movementKey{extent.high + 1, 0}, false)
		}
	}
	if narrowed != w {
		return s.farthest(narrowed)
	}
	return candidates, stop
}

// paymentScan.farthest is like paymentScan.plan, but considers only the chronological indexes.
func (s *paymentScan) farthest(w window) (candidates fragment, stop *movementKey) {
	for _, x := range s.indexes {
		if !x.chronological() {
			continue
		}
		end := s.reach(x, w)
		if end == nil {
			return s.firstKeys(x, w, s.scanLimit), nil
		}
		if stop == nil || stop.before(*end) == s.page.Ascending {
			// The last candidate can have a second entry, if an account paid itself.
			candidates, stop = s.firstKeys(x, w.through(*end, s.page.Ascending), s.scanLimit+1), end
		}
	}
	return candidates, stop
}

// paymentScan.reach returns the last candidate that a scan of a chronological index can check, or nil if the scan
// can check all candidates in the window.
func (s *paymentScan) reach(x paymentIndex, w window) *movementKey {
	query := s.firstKeys(x, w, 2).inside("", " OFFSET ?", s.scanLimit-1)
	keys := all(s.reading, "payments", func(scan store.Scanner) (k movementKey, err error) {
		err = scan(&k.position, &k.n, new(any))
		return k, err
	}, query.text, query.args...)
	if len(keys) < 2 {
		return nil
	}
	return &keys[0]
}

// paymentScan.count returns the number and extent of the candidates in the window, for an index that is not
// chronological. Such an index must be read in full, so ok is false if it has too many keys.
func (s *paymentScan) count(x paymentIndex, w window) (count int, extent span, ok bool) {
	query := joinSQL([]fragment{
		w.condition().inside("SELECT count(*), count(p), coalesce(min(p), 0), coalesce(max(p), 0) FROM (SELECT CASE WHEN ", " THEN position END AS p"),
		s.allKeys(x, w).inside("(", ") u LIMIT ?) c", s.keyLimit()+1),
	}, " FROM ")
	var keys int
	s.find("payments", query.text, query.args, &keys, &count, &extent.low, &extent.high)
	return count, extent, keys <= s.keyLimit()
}

func (s *paymentScan) keyLimit() int { return keysPerCandidate * s.scanLimit }

// firstKeys selects the first `limit` keys of an index that are in the window, in the scan's direction.
func (s *paymentScan) firstKeys(x paymentIndex, w window, limit int) fragment {
	if !x.chronological() {
		return joinSQL([]fragment{s.allKeys(x, w), w.condition()}, ") u WHERE ").inside("SELECT * FROM (", s.orderBy("")+" LIMIT ?", limit)
	}
	var queries []string
	var args []any
	for _, r := range x {
		query := r.keys(w)
		if r.segmented { // the database does not know that the segments are in chain order
			direction := s.page.order()
			query = query.inside("SELECT * FROM (", " ORDER BY segment"+direction+", position"+direction+", n"+direction+" LIMIT ?) r", s.scanLimit+1)
		}
		queries, args = append(queries, query.text), append(args, query.args...)
	}
	return sqlOf(s.db.Merge(queries, s.orderBy(""), s.scanLimit+1)+s.orderBy("")+" LIMIT ?", append(args, limit)...)
}

// allKeys selects the keys of an index that is not chronological, including keys outside the window. The ORDER BY and
// LIMIT clauses make the database read each range from its index.
func (s *paymentScan) allKeys(x paymentIndex, w window) fragment {
	var parts []fragment
	for _, r := range x {
		order := cmp.Or(r.sortedBy, "position")
		if r.segmented {
			order = "segment, " + order
		}
		parts = append(parts, r.keys(w).inside("SELECT * FROM (", " ORDER BY "+order+" LIMIT ?) r", s.keyLimit()+1))
	}
	return joinSQL(parts, " UNION ALL ")
}
