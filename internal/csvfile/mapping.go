package csvfile

import (
	"cmp"
	"errors"
	"fmt"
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
	Flag string
	// Checked lists more names that the user can choose. Their columns are in Table.Unread.
	Checked []string
	names   map[string]string // by key
}

// Set implements flag.Value.
func (m *Mapping) Set(text string) error {
	before, after, _ := strings.CutLast(text, "=")
	if key(before) == "" || key(after) == "" {
		return errors.New("expected HEADER=NAME or HEADER=ignore")
	}
	header, name := key(before), Fold(after)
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

// Header returns the header of a requested column, or "" if the file lacks it, and reports whether the user has mapped it.
func (t *Table) Header(column int) (header string, mapped bool) {
	at := t.header.index[column]
	if at < 0 {
		return "", false
	}
	return t.header.names[at], t.header.mapped(at) != ""
}

// checkMapping returns an error if the user has named a column that the caller or the file does not have.
func (h *header) checkMapping() error {
	var names []string
	for _, c := range h.columns {
		names = append(names, slug(c.Name))
	}
	for _, name := range h.mapping.Checked {
		names = append(names, slug(name))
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
