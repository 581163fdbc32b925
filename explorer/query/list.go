package query

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
)

// list describes a paginated query over a database index. Each page scans a bounded number of rows
// of one table in index order, and joins other tables to them.
type list struct {
	letter byte   // identifies the list's cursors
	what   string // the list's name in errors

	from     string // the table
	also     string // a second source of rows, disjoint from the first; empty for none
	where    string // a condition on the leading columns of an index
	or       string // an alternative condition with the same parameters; empty for none
	orFrom   string // replaces from for the alternative condition, if it needs another index
	overlaps bool   // a row can satisfy both conditions
	args     []any
	numbers  []string // the index's next columns, which are the sort keys: first integers,
	texts    []string // then byte strings; one or two keys in total
	span     span     // bounds the first integer key

	segmented bool // the indexes start with the column segment, and the conditions include store.EverySegment

	// If accounts is set, the list is the union of the rows that have one of the accounts as their only argument.
	accounts []crypto.Address

	columns string // the selected columns, from the scanned table (alias d) and the joins
	before  []any  // arguments for the placeholders in columns
	joins   string
	filter  string // conditions that no index supports; added by list.only
	filters []any
	sparse  bool // the joins can drop rows, even without a filter
}

// list.only adds a filter condition that no database index supports.
func (l *list) only(condition string, args ...any) {
	l.filter += " AND " + condition
	l.filters = append(l.filters, args...)
}

// The `page` function reads one page of a list. Its `show` argument converts each row to an item.
func page[T any](q *reading, l *list, p Page, show func(store.Scanner) (T, error)) *List[T] {
	limit, after := q.limit(p), q.after(l, p)
	scanLimit := limit + 1
	if l.filter != "" || l.sparse {
		scanLimit = scanned
	}
	keys, order := l.keys("d."), l.order("d.", p)
	rows, args := l.rows(after, p, scanLimit)
	last, into := make([]any, len(keys)), make([]any, len(keys))
	for i := range last {
		into[i] = &last[i]
	}
	out, found := &List[T]{Stamp: q.stamp(q.end()), Items: []T{}}, 0
	q.each(l.what, func(scan store.Scanner) error {
		if found++; found > limit {
			return nil
		}
		item, err := show(func(columns ...any) error { return scan(slices.Concat(into, columns)...) })
		out.Items = append(out.Items, item)
		return err
	}, "SELECT "+strings.Join(keys, ", ")+", "+l.columns+" FROM ("+rows+") d "+l.joins+" WHERE 1 = 1"+l.filter+order+" LIMIT ?",
		slices.Concat(l.before, args, l.filters, []any{limit + 1})...)
	// If the page is not full, the next page starts after the last row that this page scanned.
	if found > limit ||
		scanLimit == scanned &&
			q.find(l.what, "SELECT "+strings.Join(keys, ", ")+" FROM ("+rows+") d"+order+" LIMIT 1 OFFSET ?",
				append(args, scanLimit-1), into...) {
		out.Next = q.next(l, last)
	}
	return out
}

// keys returns the sort columns, which uniquely identify a row.
func (l *list) keys(table string) (keys []string) {
	for _, column := range slices.Concat(l.numbers, l.texts) {
		keys = append(keys, table+column)
	}
	return keys
}

func (l *list) order(table string, p Page) string {
	return " ORDER BY " + strings.Join(l.keys(table), p.order()+", ") + p.order()
}

// rows builds the query for the rows that a page scans.
func (l *list) rows(after []any, p Page, scanLimit int) (string, []any) {
	beyond := l.beyond(after, p)
	tail := l.order("", p) + " LIMIT ?"
	parts, rangeTail := l.ranges(), tail
	if l.segmented {
		rangeTail = strings.Replace(tail, "ORDER BY ", "ORDER BY segment"+p.order()+", ", 1)
	}
	for i := range parts {
		parts[i] = parts[i].inside("", beyond.text+rangeTail, append(beyond.args, scanLimit)...)
	}
	if len(parts) == 1 {
		return parts[0].text, parts[0].args
	}
	union := "UNION ALL"
	if l.overlaps || len(l.accounts) > 1 { // a row can concern several of the accounts
		union = "UNION"
	}
	// Each subquery stops after scanLimit rows, so only the first scanLimit rows of the union have no gaps.
	query := joinSQL(parts, ") x "+union+" SELECT * FROM (").inside("SELECT * FROM (SELECT * FROM (", ") x) u"+tail, scanLimit)
	return query.text, query.args
}

// list.beyond returns the conditions that select the rows in the span that follow the previous page.
func (l *list) beyond(after []any, p Page) fragment {
	keys := l.keys("")
	op := "<"
	span := l.span
	if p.Ascending {
		op = ">"
	}
	// The genesis block can have millions of rows at position 0, so the database must seek to the second key too.
	if len(after) == 2 && after[0] == any(int64(0)) && span.low == 0 && span.high >= 0 {
		if p.Ascending {
			return sqlOf(" AND ("+keys[0]+", "+keys[1]+") > (0, ?) AND "+keys[0]+" <= ?", after[1], span.high)
		}
		return sqlOf(" AND "+keys[0]+" = 0 AND "+keys[1]+" < ?", after[1])
	}
	beyond, args := "", []any{}
	if len(l.numbers) > 0 { // bound the first key, so that the database can seek in the index
		if after != nil {
			span = span.from(after[0].(int64), p.Ascending)
		}
		beyond, args = " AND "+keys[0]+" >= ? AND "+keys[0]+" <= ?", append(args, span.low, span.high)
	} else if after != nil {
		return sqlOf(" AND ("+strings.Join(keys, ", ")+") "+op+" ("+store.Marks(len(keys))+")", after...)
	}
	if after != nil {
		beyond += " AND (" + strings.Join(keys, " "+op+" ? OR ") + " " + op + " ?)"
	}
	return sqlOf(beyond, append(args, after...)...)
}

// ranges returns an unbounded query for each index range that the list reads.
func (l *list) ranges() (parts []fragment) {
	type source struct{ from, where string }
	for _, r := range []source{{l.from, l.where}, {cmp.Or(l.orFrom, l.from), l.or}, {l.also, l.where}, {l.also, l.or}} {
		if r.from == "" || r.where == "" {
			continue
		}
		text := "SELECT * FROM " + r.from + " WHERE " + r.where
		if l.accounts == nil {
			parts = append(parts, sqlOf(text, l.args...))
		}
		for _, account := range l.accounts {
			parts = append(parts, sqlOf(text, account[:]))
		}
	}
	return parts
}

// reading.after parses a page's cursor into the sort keys of the previous page's last row. It returns nil for
// the first page.
func (q *reading) after(l *list, p Page) (keys []any) {
	if p.Cursor == "" {
		return nil
	}
	c := parseCursor(l.letter, p.Cursor)
	for range l.numbers {
		keys = append(keys, c.number())
	}
	for range l.texts {
		keys = append(keys, c.text())
	}
	if err := c.end(); err != nil {
		q.fail(err)
	}
	return keys
}

// reading.next returns the cursor for the page that starts after a given row.
func (q *reading) next(l *list, keys []any) *string {
	c := newCursor(l.letter, keys...)
	if q.pinNext {
		c = c.pinnedTo(q.newest().Height)
	}
	return new(append(newCursor(filterLetter, q.filterDigest), c...).String())
}
