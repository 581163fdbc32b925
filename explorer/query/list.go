package query

import (
	"slices"
	"strings"

	"github.com/tallystick/tallystick/explorer/store"
)

// list is a list that goes along an index. A page of it looks at so many rows of one
// table, in the order of that index, and shows what is joined to them.
type list struct {
	letter byte   // of its cursors
	what   string // for errors

	from    string // the table
	also    string // a second source of rows, disjoint from the first; empty for none
	where   string // a condition that begins an index of it
	or      string // another one, with the same parameters; empty for none
	args    []any
	numbers []string // the columns by which these indexes go on: whole numbers,
	texts   []string // and behind them bytes; one or two in all
	span    span     // of the first number

	columns string // what is shown, of a row d and of joins
	before  []any  // parameters of columns
	joins   string
	filter  string // what no index serves: see only
	filters []any
	sparse  bool // not every row is shown, filter or not
}

// only leaves out rows that do not meet a condition, which no index serves.
func (l *list) only(condition string, args ...any) {
	l.filter += " AND " + condition
	l.filters = append(l.filters, args...)
}

// page reads a page of a list; show reads the columns of one row.
func page[T any](q *reading, l *list, p Page, show func(store.Scanner) (T, error)) *List[T] {
	limit, after := q.limit(p), q.after(l, p)
	look := limit + 1
	if l.filter != "" || l.sparse {
		look = scanned
	}
	keys, order := l.keys("d."), l.order("d.", p)
	rows, args := l.rows(after, p, look)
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
	// Where the page is not full, the next begins behind the last row that this one may look at.
	if found > limit || look == scanned && q.find(l.what, "SELECT "+strings.Join(keys, ", ")+" FROM ("+rows+") d"+order+" LIMIT 1 OFFSET ?", append(args, look-1), into...) {
		out.Next = q.next(l, last)
	}
	return out
}

// keys are the columns that tell one row from the next.
func (l *list) keys(table string) (keys []string) {
	for _, column := range slices.Concat(l.numbers, l.texts) {
		keys = append(keys, table+column)
	}
	return keys
}

func (l *list) order(table string, p Page) string {
	return " ORDER BY " + strings.Join(l.keys(table), p.order()+", ") + p.order()
}

// rows is the query of the rows that a page looks at.
func (l *list) rows(after []any, p Page, look int) (string, []any) {
	keys, op, span := l.keys(""), "<", l.span
	if p.Ascending {
		op = ">"
	}
	beyond, args := "", slices.Clone(l.args)
	switch { // a bound of the first key, by which the index is entered
	case len(l.numbers) > 0:
		if after != nil && p.Ascending {
			span.low = max(span.low, after[0].(int64))
		} else if after != nil {
			span.high = min(span.high, after[0].(int64))
		}
		beyond, args = " AND "+keys[0]+" >= ? AND "+keys[0]+" <= ?", append(args, span.low, span.high)
	case after != nil:
		beyond, args = " AND "+keys[0]+" "+op+"= ?", append(args, after[0])
	}
	if after != nil {
		beyond += " AND (" + strings.Join(keys, " "+op+" ? OR ") + " " + op + " ?)"
	}
	args = append(append(args, after...), look)
	tail := l.order("", p) + " LIMIT ?"
	var parts []string
	for _, from := range []string{l.from, l.also} {
		for _, where := range []string{l.where, l.or} {
			if from != "" && where != "" {
				parts = append(parts, "SELECT * FROM "+from+" WHERE "+where+beyond+tail)
			}
		}
	}
	if len(parts) == 1 {
		return parts[0], args
	}
	// The union is complete only up to look rows, because each part stops there.
	return "SELECT * FROM (SELECT * FROM (" + strings.Join(parts, ") x UNION ALL SELECT * FROM (") + ") x) u" + tail,
		append(slices.Repeat(args, len(parts)), look)
}

// after reads the cursor of a page: the keys that the page before ended with, or nil to
// begin.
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

// next is the cursor behind a row.
func (q *reading) next(l *list, keys []any) *string {
	c := newCursor(l.letter)
	for _, key := range keys {
		switch key := key.(type) {
		case int64:
			c.number(key)
		case []byte:
			c.text(key)
		}
	}
	if q.pinNext {
		c = c.pinnedTo(q.newest().Height)
	}
	text := c.String()
	return &text
}
