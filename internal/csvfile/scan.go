package csvfile

import (
	"iter"
	"slices"
	"strings"
	"unicode"
)

// These limits bound the work that one malformed record can cause.
const (
	maxRecordBytes = 64 << 10
	maxRecordLines = 100
)

type cell struct {
	text   string
	quoted bool
}

// A record is one line of the file, or several lines if a quoted cell contains line breaks.
type record struct {
	line  int
	raw   string // the source text, including the final line break if there is one
	cells []cell
	fault string // why the record cannot be split into cells
}

func (r record) blank() bool {
	return r.fault == "" && !slices.ContainsFunc(r.cells, func(c cell) bool { return c.text != "" })
}

// A scanner is a position in the text. Its methods do not advance the caller's copy, except for next.
type scanner struct {
	rest      string
	line      int // the number of lines before rest
	separator byte
}

// records yields the remaining records that are not blank. A record's cells are valid until the next record.
func (s scanner) records() iter.Seq[record] {
	return func(yield func(record) bool) {
		var r record
		for s.rest != "" {
			if r = s.next(r.cells[:0]); !r.blank() && !yield(r) {
				return
			}
		}
	}
}

// next consumes one record, and appends its cells to cells. After a fault it resumes on the following line, so
// that one stray quote does not hide the rest of the file.
func (s *scanner) next(cells []cell) record {
	r := record{line: s.line + 1, cells: cells}
	window := s.rest[:min(len(s.rest), maxRecordBytes)]
	rest, lines := window, 1
	for more := true; more && r.fault == ""; {
		var c cell
		c, rest, r.fault = s.cell(rest)
		r.cells = append(r.cells, c)
		more = rest != "" && rest[0] == s.separator
		if c.quoted {
			lines += strings.Count(c.text, "\n")
		}
		switch {
		case lines > maxRecordLines:
			r.fault = unclosedQuote
		case rest != "":
			rest = rest[1:]
		case r.fault == "" && len(window) < len(s.rest):
			r.fault = "the row is longer than 64 KiB"
		}
	}
	r.raw = window[:len(window)-len(rest)]
	if r.fault != "" {
		_, after, _ := strings.Cut(s.rest, "\n")
		r.raw = s.rest[:len(s.rest)-len(after)]
	}
	s.rest, s.line = s.rest[len(r.raw):], s.line+strings.Count(r.raw, "\n")
	return r
}

const unclosedQuote = `a quote (") opens a cell but does not close at its end: close the quote, and double any quote inside the cell`

// cell reads the first cell of text. rest is empty, or starts with the separator or line break that ends the cell.
// A quote has a special meaning only at the start of a cell.
func (s *scanner) cell(text string) (c cell, rest, fault string) {
	if text == "" || text[0] == s.separator {
		return cell{}, text, "" // Spreadsheets can pad every row with thousands of empty cells.
	}
	padding := func(r rune) bool { return r != rune(s.separator) && r != '\n' && invisible(r) }
	if !visibleASCII(text[0]) {
		text = strings.TrimLeftFunc(text, padding)
	}
	// Some exports write ="00123" to stop a spreadsheet from converting the cell to a number.
	inside, quoted := strings.CutPrefix(strings.TrimPrefix(text, "="), `"`)
	if !quoted {
		end := 0
		for end < len(text) && text[end] != s.separator && text[end] != '\n' {
			end++
		}
		return cell{text: Trim(text[:end])}, text[end:], ""
	}
	end := closingQuote(inside)
	if end < 0 {
		return cell{}, "", unclosedQuote
	}
	rest = strings.TrimLeftFunc(inside[end+1:], padding)
	if rest != "" && rest[0] != s.separator && rest[0] != '\n' {
		return cell{}, "", unclosedQuote
	}
	return cell{Trim(strings.ReplaceAll(inside[:end], `""`, `"`)), true}, rest, ""
}

// closingQuote returns the index of the first quote in text that is not doubled, or -1.
func closingQuote(text string) int {
	for i := 0; i < len(text); i++ {
		if text[i] == '"' {
			if !strings.HasPrefix(text[i+1:], `"`) {
				return i
			}
			i++
		}
	}
	return -1
}

// Trim removes the whitespace and zero-width characters around text.
func Trim(text string) string {
	if text != "" && visibleASCII(text[0]) && visibleASCII(text[len(text)-1]) {
		return text
	}
	return strings.TrimFunc(text, invisible)
}

func visibleASCII(b byte) bool { return b > ' ' && b <= '~' }

func invisible(r rune) bool {
	return unicode.IsSpace(r) || r > unicode.MaxASCII && unicode.Is(unicode.Cf, r)
}
