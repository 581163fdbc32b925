package csvfile

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// row returns the cells of r in the order of the requested columns.
func (h *header) row(r record) Row {
	row := Row{Line: r.line, Cells: make([]string, len(h.columns))}
	for i, at := range h.index {
		if at >= 0 && at < len(r.cells) {
			row.Cells[i] = r.cells[at].text
		}
	}
	return row
}

// hasRaggedRows reports whether any row has a different number of cells than the header.
// A file with more than MaxRows rows counts as ragged, so that the rest is not scanned.
func (h *header) hasRaggedRows() bool {
	rows := 0
	for r := range h.body.records() {
		if rows++; rows > MaxRows || r.fault == "" && len(r.cells) != len(h.names) && !h.overflows(r) {
			return true
		}
	}
	return false
}

// overflows reports whether r has text beyond the header's last cell.
func (h *header) overflows(r record) bool { return hasTextFrom(r, len(h.names)) }

func hasTextFrom(r record, position int) bool {
	return len(r.cells) > position && !record{cells: r.cells[position:]}.blank()
}

// check returns the reason why the cells of r cannot be trusted to be in their columns, or "".
func (h *header) check(r record, ragged func() bool) string {
	switch {
	case r.fault != "":
		return r.fault
	case h.overflows(r):
		return fmt.Sprintf("the row has %d cells, but the header has %d: put double quotes around any value that contains %q",
			len(r.cells), len(h.names), h.body.separator)
	case len(r.cells) < len(h.names) && !strings.HasSuffix(r.raw, "\n"):
		return fmt.Sprintf("the file ends after %d of this row's %d cells, so it may be truncated: "+
			"if the row is complete, add a line break after it", len(r.cells), len(h.names))
	case slices.EqualFunc(r.cells, h.names, func(c cell, name string) bool { return c.text == name }):
		return "this row repeats the header: delete it"
	case h.swallowsRows(r, ragged):
		return "a quoted cell continues on the next line, which looks like a separate row: remove the stray quotes or the line break"
	}
	for i, at := range h.index {
		if h.columns[i].Number && at >= 0 && h.splitsNumber(r, at, ragged) {
			first, second := r.cells[at].text, r.cells[at+1].text
			return fmt.Sprintf(`%s,%s could be one number or two cells: put double quotes around the %s, `+
				`as in "%[1]s" for two cells or "%[1]s,%[2]s" for one number`,
				first, second, h.columns[i].Name)
		}
	}
	return ""
}

// swallowsRows reports whether r spans several lines that could each be a row. Two stray quotes have this effect.
// A line of prose, such as "of January 5, 2026", also has a separator and digits. It is told from a row by having too few
// cells in a file whose rows are all complete, a space after each separator, and no value that a column recognises.
func (h *header) swallowsRows(r record, ragged func() bool) bool {
	first, rest, _ := strings.Cut(r.raw, "\n")
	if rest == "" || !h.couldBeRow(h.splitLine(first)) {
		return false
	}
	for line := range strings.SplitSeq(rest, "\n") {
		cells := h.splitLine(line)
		if line == "" || !h.couldBeRow(cells) {
			continue
		}
		complete := len(cells) >= len(h.names)
		if complete || h.holdsKnownValue(cells) || h.enclosesBareSeparator(r) || ragged() {
			return true
		}
	}
	return false
}

// splitLine returns the cells that a line would have without its quotes.
func (h *header) splitLine(line string) []cell {
	s := scanner{rest: strings.ReplaceAll(line, `"`, ""), separator: h.body.separator}
	return s.next(nil).cells
}

// couldBeRow reports whether there is a cell for every required column, and digits for every number column.
func (h *header) couldBeRow(cells []cell) bool {
	for i, at := range h.index {
		if at < 0 || !h.columns[i].Required {
			continue
		}
		hasDigit := func(c cell) bool { return strings.ContainsAny(c.text, "0123456789") }
		// Without its quotes, an earlier cell may have been split, which moves the number to the right.
		if at >= len(cells) || h.columns[i].Number && !slices.ContainsFunc(cells[at:], hasDigit) {
			return false
		}
	}
	return true
}

// holdsKnownValue reports whether a column recognises its cell.
func (h *header) holdsKnownValue(cells []cell) bool {
	for i, at := range h.index {
		if holds := h.columns[i].Holds; holds != nil && at >= 0 && at < len(cells) && holds(cells[at].text) {
			return true
		}
	}
	return false
}

// enclosesBareSeparator reports whether a cell of several lines contains a separator that no whitespace follows.
func (h *header) enclosesBareSeparator(r record) bool {
	separator := string(h.body.separator)
	return slices.ContainsFunc(r.cells, func(c cell) bool {
		inProse := strings.Count(c.text, separator+" ") + strings.Count(c.text, separator+"\n")
		return strings.Contains(c.text, "\n") && strings.Count(c.text, separator) > inProse
	})
}

var (
	beforeComma = regexp.MustCompile(`^[\pL\p{Sc} ]{0,12}\d[\d.' ]{0,40}$`)
	afterComma  = regexp.MustCompile(`^\d{1,3}(\.\d{1,18})?$`)
	thousands   = regexp.MustCompile(`^\D*\d{1,3},\d{3}\.\d+$`)
	withComma   = regexp.MustCompile(`^\D*\d{1,3},\d{2,3}$`)
	fractional  = regexp.MustCompile(`^-?\d+\.\d+$`)
)

// splitsNumber reports whether the cell at the given position and its successor may be one number with an unquoted
// comma. Usually such a row has too many cells. However, the number of cells is correct if the row also omits an empty
// last cell.
func (h *header) splitsNumber(r record, at int, ragged func() bool) bool {
	if h.body.separator != ',' || at+1 >= len(r.cells) {
		return false
	}
	first, second := r.cells[at], r.cells[at+1]
	if first.quoted || second.quoted || !afterComma.MatchString(second.text) || !beforeComma.MatchString(first.text) {
		return false
	}
	named := len(h.names)
	for h.names[named-1] == "" {
		named--
	}
	return ragged() || hasTextFrom(r, named) || h.alwaysSplit(at) ||
		thousands.MatchString(first.text+","+second.text) && (slices.Contains(h.index, at+1) || !h.holdsNumbers(at+1))
}

// alwaysSplit reports whether every row looks like 1,200 or 12,50 at the given position. The number of cells cannot
// reveal the split if all rows also omit their last cell.
func (h *header) alwaysSplit(at int) bool {
	return !h.anyRow(h.unsplit, at, func(r record) bool {
		return at+1 >= len(r.cells) || r.cells[at].quoted || !withComma.MatchString(r.cells[at].text+","+r.cells[at+1].text)
	})
}

// holdsNumbers reports whether the column at the given position has a number that cannot be the end of the
// preceding cell's number, as a column of gross amounts does.
func (h *header) holdsNumbers(at int) bool {
	return h.anyRow(h.numeric, at, func(r record) bool {
		return at < len(r.cells) && fractional.MatchString(r.cells[at].text) && !thousands.MatchString(r.cells[at-1].text+","+r.cells[at].text)
	})
}

// anyRow reports whether any row matches. It caches the result for the column at the given position.
func (h *header) anyRow(cache map[int]bool, at int, matches func(record) bool) bool {
	if _, known := cache[at]; !known {
		for r := range h.body.records() {
			if cache[at] = matches(r); cache[at] {
				break
			}
		}
	}
	return cache[at]
}
