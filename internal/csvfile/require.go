package csvfile

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// Requirements are the values that the user demands of some columns. They are the value of a repeatable flag, whose
// arguments have the form HEADER=VALUE. Headers match as in Mapping, and the values of one header are alternatives.
type Requirements struct {
	Flag string // the flag's name, for messages
	list []requirement
}

type requirement struct {
	header string
	values []string // in the form of plainValue
}

// Set implements flag.Value. An empty value matches an empty cell.
func (q *Requirements) Set(text string) error {
	header, value, found := strings.Cut(text, "=")
	if !found || key(header) == "" {
		return errors.New("expected HEADER=VALUE; give a header that has no letters or digits by its position, as column-3")
	}
	i := slices.IndexFunc(q.list, func(r requirement) bool { return key(r.header) == key(header) })
	if i < 0 {
		i, q.list = len(q.list), append(q.list, requirement{header: header})
	}
	q.list[i].values = append(q.list[i].values, plainValue(value))
	return nil
}

// Append marks the flag as repeatable.
func (q *Requirements) Append(text string) error { return q.Set(text) }

// String implements flag.Value.
func (*Requirements) String() string { return "" }

// Type implements pflag.Value.
func (*Requirements) Type() string { return "stringArray" }

// Empty reports whether nothing is required.
func (q *Requirements) Empty() bool { return len(q.list) == 0 }

// plainValue normalises spacing and Unicode. Unlike Fold, it keeps signs and accents, which can be all that tells two
// values apart.
func plainValue(text string) string {
	return norm.NFC.String(strings.Join(strings.Fields(Trim(text)), " "))
}

func (r requirement) allows(text string) bool {
	text = plainValue(text)
	return slices.ContainsFunc(r.values, func(value string) bool { return strings.EqualFold(value, text) })
}

// A requiredColumn is a column of the file to which a requirement applies.
type requiredColumn struct {
	requirement
	position int
}

// Require adds a problem for each row that violates q, and marks the required columns in t.Unread. A requirement applies
// to every column with its header, even one that is read or ignored. A missing column is an error.
func (t *Table) Require(q Requirements) error {
	columns, err := t.header.requiredColumns(q)
	if len(columns) == 0 {
		return err
	}
	for i, unread := range t.Unread {
		t.Unread[i].Required = slices.ContainsFunc(columns, func(c requiredColumn) bool { return c.position == unread.position })
	}
	positions := make([]int, len(columns))
	for i, c := range columns {
		positions[i] = c.position
	}
	for row, texts := range t.cellsAt(positions) {
		for i, c := range columns {
			if !c.allows(texts[i]) {
				cause := fmt.Sprintf("%.50q is %.50q, but %s allows only %s: check the row, and delete or correct it",
					c.header, texts[i], q.Flag, quoteAll(c.values))
				t.Problems = append(t.Problems, Problem{t.Rows[row].Line, cause})
				break
			}
		}
	}
	SortProblems(t.Problems)
	return nil
}

func (h *header) requiredColumns(q Requirements) (columns []requiredColumn, err error) {
	for _, r := range q.list {
		wanted, before := key(r.header), len(columns)
		for at, name := range h.names {
			if key(name) == wanted || key(position(at)) == wanted {
				columns = append(columns, requiredColumn{r, at})
			}
		}
		if len(columns) == before {
			return nil, fmt.Errorf("%s: line %d has no header %q (found %s): export the file with that column",
				q.Flag, h.line, r.header, quoteAll(h.names))
		}
	}
	return columns, nil
}
