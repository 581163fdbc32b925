package csvfile

import (
	"fmt"
	"iter"
	"slices"
)

// Unread is a column of the file that is not in Row.Cells, and that the user has not chosen to ignore.
type Unread struct {
	Header string // "column 3" if the file gives none
	Mapped string // the folded element of Mapping.Checked that the user has chosen for the column, or ""
	// Required reports that Table.Require has checked the column.
	Required bool

	position int
}

// findUnread records the columns that are not read. A column without a header exists only if it has text.
func (t *Table) findUnread(hasText []bool) {
	h := t.header
	for at, name := range h.names {
		if slices.Contains(h.index, at) || name == "" && !hasText[at] {
			continue
		}
		if name == "" {
			name = position(at)
		}
		t.Ignored = append(t.Ignored, name)
		if mapped := h.mapped(at); mapped != ignore {
			t.Unread = append(t.Unread, Unread{Header: name, Mapped: mapped, position: at})
		}
	}
}

// UnreadCells yields the index of each element of t.Rows, and that row's cells in the order of t.Unread. The slice is valid
// until the next row.
func (t *Table) UnreadCells() iter.Seq2[int, []string] {
	positions := make([]int, len(t.Unread))
	for i, column := range t.Unread {
		positions[i] = column.position
	}
	return t.cellsAt(positions)
}

// cellsAt is like UnreadCells, for any columns of the file.
func (t *Table) cellsAt(positions []int) iter.Seq2[int, []string] {
	return func(yield func(int, []string) bool) {
		body, texts := t.header.body, make([]string, len(positions))
		var r record
		for i, row := range t.Rows {
			for len(texts) > 0 && r.line < row.Line {
				r = body.next(r.cells[:0])
			}
			clear(texts)
			for j, at := range positions {
				if at < len(r.cells) {
					texts[j] = r.cells[at].text
				}
			}
			if !yield(i, texts) {
				return
			}
		}
	}
}

// Flag returns the start of the flag that maps only this column, such as "--column open-balance". It needs no quotes in a shell.
func (t *Table) Flag(column Unread) string {
	header, k := column.Header, key(column.Header)
	for at, other := range t.header.names {
		if k == "" || len(header) > maxNameBytes || at != column.position && other != "" && key(other) == k {
			header = position(column.position)
			break
		}
	}
	return t.header.mapping.Flag + " " + slug(header)
}

// NotesExcept returns t.Notes for a caller that checks the unread columns with the given headers, and so does not ignore them.
func (t *Table) NotesExcept(checked []string) []string {
	notes := t.Notes[:len(t.Notes)-len(ignoredNote(t.Ignored))]
	ignored := slices.DeleteFunc(slices.Clone(t.Ignored), func(header string) bool { return slices.Contains(checked, header) })
	return slices.Concat(notes, ignoredNote(ignored))
}

func ignoredNote(headers []string) []string {
	if len(headers) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("These columns are ignored: %s.", quoteAll(headers))}
}
