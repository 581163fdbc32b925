// Package csvfile reads tables as people save them from spreadsheets, editors and accounting software.
//
// The caller names the columns that it needs. The package detects the separator, finds the header
// row, and returns each row's cells in the caller's order. Blank rows are skipped. Every other line becomes a row,
// a problem or a note, so nothing is dropped silently. A header is required, because the meaning of a column is
// never guessed. Neither is the encoding. Cells are returned as text, and the caller interprets them.
package csvfile

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/encoding"

	"github.com/tallystick/tallystick/internal/textfile"
)

// These limits bound the memory that a table can use.
const (
	MaxFileBytes = 32 << 20
	MaxRows      = 100_000
)

// ErrTooManyRows ends the message of an error for a file that has too many rows.
var ErrTooManyRows = errors.New("split it")

// Column describes a column that the caller needs. Headers match regardless of case, accents, spaces, punctuation
// and a remark in brackets.
type Column struct {
	Name string
	// Synonyms are other headers for the column. They are ignored if a header matches the Name field.
	Synonyms []string
	// Required means that the header must exist. The column's cells can still be empty.
	Required bool
	// Replaces names a required column that becomes optional if this column exists.
	Replaces string
	// Number marks a column of amounts. Its header can end with a unit, as in "Amount EUR". A number that seems to
	// be split at an unquoted comma is a problem, and a second matching header is always an error.
	Number bool
	// Holds is optional, and recognises the column's values. If several headers match, those without such values are
	// ignored, as a postal address is beside a wallet.
	Holds func(text string) bool
}

// Row is one row of a table.
type Row struct {
	Line int // the line on which the row starts, counted from 1
	// Cells has one entry for each requested column, without surrounding whitespace. An entry is empty if the file
	// lacks the column.
	Cells []string
}

// Problem explains why a row cannot be used.
type Problem struct {
	Line  int // counted from 1; 0 if the problem concerns the whole file
	Cause string
}

// String returns the cause, preceded by the line number if there is one.
func (p Problem) String() string {
	if p.Line == 0 {
		return p.Cause
	}
	return fmt.Sprintf("line %d: %s", p.Line, p.Cause)
}

// SortProblems sorts problems by line, and keeps the order of problems on the same line.
func SortProblems(problems []Problem) {
	slices.SortStableFunc(problems, func(a, b Problem) int { return a.Line - b.Line })
}

// Table is the content of a file.
type Table struct {
	Rows     []Row     // the well-formed rows below the header
	Problems []Problem // the malformed rows, sorted by line
	Title    []Row     // the rows above the header
	Labels   []Row     // the same rows, with all their cells that are not empty
	Ignored  []string  // the headers that match no requested column
	Unread   []Unread  // those columns, except the ones that the user has chosen to ignore
	Units    []string  // for each requested column, the unit or bracketed remark in its header
	Notes    []string  // sentences for the user about the ignored lines and columns

	header *header
}

// Read parses the file at path. Errors other than I/O errors start with the path.
func Read(path string, columns []Column, mapping Mapping) (*Table, error) {
	data, err := textfile.Read(path, MaxFileBytes)
	if err != nil {
		return nil, err
	}
	table, err := Parse(data, columns, mapping)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return table, nil
}

// Parse reads a table. It returns an error if data is too large, is not text, or has no usable header. A table
// without rows is not an error.
func Parse(data []byte, columns []Column, mapping Mapping) (*Table, error) {
	return ParseEncoded(data, nil, columns, mapping, MaxRows)
}

// ParseEncoded is like Parse, for data in an encoding that the user has named. If named is nil, data must be in an
// encoding that textfile.Decode accepts. It stops with ErrTooManyRows after maxRows rows.
func ParseEncoded(data []byte, named encoding.Encoding, columns []Column, mapping Mapping, maxRows int) (*Table, error) {
	text, err := decode(data, named)
	if err != nil {
		return nil, err
	}
	h, err := findHeader(text, columns, mapping)
	if err != nil {
		return nil, err
	}
	t := &Table{Units: h.units, header: h}
	t.readTitle(h)
	if err := t.readRows(h, maxRows); err != nil {
		return nil, err
	}
	t.Notes = append(t.Notes, ignoredNote(t.Ignored)...)
	SortProblems(t.Problems)
	return t, nil
}

// AboveHeader is the cause of a problem with a row of data that precedes the header.
const AboveHeader = "this row is above the header: if it is a row of the table, move it below the header, and otherwise delete it"

// readTitle records the rows above the header. A row is data if the first requested column recognises its value,
// unless that value has a label, as in "Account: 0x…".
func (t *Table) readTitle(h *header) {
	for _, r := range h.above {
		row := h.row(r)
		if holds := h.columns[0].Holds; holds != nil && holds(row.Cells[0]) && !strings.Contains(row.Cells[0], " ") {
			t.Problems = append(t.Problems, Problem{r.line, AboveHeader})
		} else {
			labels := Row{Line: r.line}
			for _, c := range r.cells {
				if c.text != "" {
					labels.Cells = append(labels.Cells, c.text)
				}
			}
			t.Title, t.Labels = append(t.Title, row), append(t.Labels, labels)
		}
	}
	if len(t.Title) > 0 {
		t.Notes = append(t.Notes, fmt.Sprintf("The header is on line %d; the text above it is ignored.", h.line))
	}
}

func (t *Table) readRows(h *header, maxRows int) error {
	rows, hasText := 0, make([]bool, len(h.names))
	ragged := sync.OnceValue(h.hasRaggedRows)
	for r := range h.body.records() {
		if rows++; rows > maxRows {
			return fmt.Errorf("the file has more than %d rows: %w", maxRows, ErrTooManyRows)
		}
		if cause := h.check(r, ragged); cause != "" {
			t.Problems = append(t.Problems, Problem{r.line, cause})
			continue
		}
		t.Rows = append(t.Rows, h.row(r))
		for i, c := range r.cells {
			if c.text != "" {
				hasText[i] = true
			}
		}
	}
	t.findUnread(hasText)
	return nil
}

// quoteAll lists the first few strings, quoted and shortened, so that they are safe to print.
func quoteAll(texts []string) string {
	const most = 20
	var quoted []string
	for _, text := range texts[:min(len(texts), most)] {
		quoted = append(quoted, fmt.Sprintf("%.50q", text))
	}
	if len(texts) > most {
		quoted = append(quoted, fmt.Sprintf("and %d more", len(texts)-most))
	}
	return strings.Join(quoted, ", ")
}
