package csvfile

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"unicode"
)

// ignore is the name to which a user maps a column that must not be read.
const ignore = "ignore"

// Mapping is the user's choice of the meaning of some columns. It is the value of a repeatable flag, whose arguments have
// the form HEADER=NAME. A header can also be given by its position, as column-3.
type Mapping struct {
	// Flag is the flag's name, for messages. It is empty if the caller has no such flag.
	Flag  string
	names map[string]string // by key
}

// Set implements flag.Value.
func (m *Mapping) Set(text string) error {
	at := strings.LastIndex(text, "=")
	if at < 0 || key(text[:at]) == "" || key(text[at+1:]) == "" {
		return errors.New("expected HEADER=NAME or HEADER=ignore")
	}
	header, name := key(text[:at]), Fold(text[at+1:])
	if earlier, repeated := m.names[header]; repeated && earlier != name {
		return errors.New("the header already has another meaning")
	}
	if m.names == nil {
		m.names = map[string]string{}
	}
	m.names[header] = name
	return nil
}

// Append marks the flag as repeatable.
func (m *Mapping) Append(text string) error { return m.Set(text) }

// String implements flag.Value.
func (*Mapping) String() string { return "" }

// Type implements pflag.Value.
func (*Mapping) Type() string { return "mapping" }

// key returns the letters and digits of a header.
func key(header string) string { return Fold(slug(header)) }

// slug returns a form of a header that needs no quotes in a shell.
func slug(header string) string {
	return strings.Join(strings.FieldsFunc(strings.ToLower(header), func(r rune) bool { return !unicode.In(r, unicode.Letter, unicode.Digit) }), "-")
}

func position(at int) string { return fmt.Sprint("column ", at+1) }

// mapped returns the folded name that the user has given to the column at a position, or "".
func (h *header) mapped(at int) string {
	if len(h.mapping.names) == 0 {
		return ""
	}
	return cmp.Or(h.mapping.names[key(position(at))], h.mapping.names[key(h.names[at])])
}

// ChosenHeader returns the header of a requested column if the user has mapped it, and "" otherwise.
func (t *Table) ChosenHeader(column int) string {
	if at := t.header.index[column]; at >= 0 && t.header.mapped(at) != "" {
		return t.header.names[at]
	}
	return ""
}

// checkMapping returns an error if the user has named a column that the caller or the file does not have.
func (h *header) checkMapping() error {
	var names []string
	for _, c := range h.columns {
		names = append(names, slug(c.Name))
	}
	exists := map[string]bool{}
	for at, name := range h.names {
		exists[key(name)], exists[key(position(at))] = true, true
	}
	for header, name := range h.mapping.names {
		switch {
		case name == ignore:
		case !slices.ContainsFunc(names, func(known string) bool { return Fold(known) == name }):
			return fmt.Errorf("%s: %q must be %s or one of %s", h.mapping.Flag, name, ignore, strings.Join(names, ", "))
		case !exists[header]:
			return fmt.Errorf("%s: line %d has no header %q (found %s)", h.mapping.Flag, h.line, header, quoteAll(h.names))
		}
	}
	return nil
}

// Cell is text in a column that is not read.
type Cell struct {
	Row      int // the index in Table.Rows
	Position int // of the column in the file, counted from 0
	Header   string
	Text     string
}

// Unread yields the text of the rows in the columns that are not read, except the columns that the user has chosen to
// ignore. The caller decides whether it is safe to ignore them.
func (t *Table) Unread() iter.Seq[Cell] {
	h := t.header
	unread := make([]bool, len(h.names))
	for at := range unread {
		unread[at] = !slices.Contains(h.index, at) && h.mapped(at) != ignore
	}
	return func(yield func(Cell) bool) {
		row := 0
		for r := range h.body.records() {
			if row == len(t.Rows) || r.line != t.Rows[row].Line {
				continue
			}
			for at, c := range r.cells {
				if c.text != "" && unread[at] && !yield(Cell{row, at, h.names[at], c.text}) {
					return
				}
			}
			row++
		}
	}
}

// Unsafe returns the problem with a column that must not be ignored silently, because the cell has the given content.
// name is the requested column that it may be.
func (t *Table) Unsafe(c Cell, content, name string) Problem {
	header := c.Header
	same := func(other string) bool { return key(other) == key(header) }
	if key(header) == "" || len(header) > maxNameBytes || slices.ContainsFunc(slices.Delete(slices.Clone(t.header.names), c.Position, c.Position+1), same) {
		header = position(c.Position)
	}
	return Problem{t.Rows[c.Row].Line, fmt.Sprintf("the column %.50q is not read, but has %s, %.50q: pass %s %s=%s to read it, or %[4]s %[5]s=%[7]s",
		header, content, c.Text, t.header.mapping.Flag, slug(header), slug(name), ignore)}
}
