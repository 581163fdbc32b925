package csvfile

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/tallystick/tallystick/internal/currency"
)

const (
	separators   = ",;\t|"
	maxTitleRows = 30
	maxNameBytes = 100
	maxColumns   = 1024
	// sampleRows is the number of rows whose values decide between several matching headers.
	sampleRows = 100
)

// A header is a record that is interpreted as the names of the columns.
type header struct {
	columns []Column
	mapping Mapping
	line    int
	names   []string // the file's headers
	index   []int    // for each requested column, its position in names, or -1
	units   []string // for each requested column, the unit in its header
	found   int      // the number of requested columns that exist
	clash   error    // set if two headers match one column
	above   []record
	body    scanner
	numeric map[int]bool // the cached results of holdsNumbers
	unsplit map[int]bool // the cached results of alwaysSplit, negated
}

// separatorLine matches the first line with which some programs tell Excel the separator.
var separatorLine = regexp.MustCompile(`^(?i)"?sep=([[:punct:]\t])"?[,;\t ]*\n`)

// findHeader tries every separator on the first rows. It returns the first row that has all the required columns.
func findHeader(text string, columns []Column, mapping Mapping) (*header, error) {
	start, candidates := scanner{rest: text}, separators
	if m := separatorLine.FindStringSubmatch(text); m != nil {
		start, candidates = scanner{rest: text[len(m[0]):], line: 1}, m[1]
	}
	var best *header
	keys := foldHeaders(columns)
	for _, start.separator = range []byte(candidates) {
		var above []record
		for s := start; s.rest != "" && len(above) <= maxTitleRows; {
			r := s.next(nil)
			if r.blank() {
				continue
			}
			h := newHeader(r, s, columns, keys, mapping)
			h.above = above
			if best == nil || h.betterThan(best) {
				best = h
			}
			if h.missing() == nil {
				break
			}
			above = append(above, r)
		}
	}
	switch {
	case best == nil:
		return nil, errors.New("the file is empty")
	case best.found == 0 && (len(best.names) == 0 || strings.ContainsAny(strings.Join(best.names, ""), "0123456789")) && len(mapping.names) == 0:
		return nil, fmt.Errorf("the file has no header row: add a first line that names its columns, such as %q", example(columns))
	case best.missing() != nil:
		return nil, fmt.Errorf("the header on line %d has no column %q (found %s): add the column or rename one%s",
			best.line, best.missing().Name, quoteAll(best.names), best.orMap(best.missing().Name))
	}
	return best, cmp.Or(best.checkMapping(), best.clash)
}

// foldHeaders returns the folded name and synonyms of each column.
func foldHeaders(columns []Column) [][]string {
	keys := make([][]string, len(columns))
	for i, c := range columns {
		for _, header := range append([]string{c.Name}, c.Synonyms...) {
			keys[i] = append(keys[i], Fold(header))
		}
	}
	return keys
}

// orMap returns the advice to choose a column with the caller's flag, if it has one.
func (h *header) orMap(name string) string {
	if h.mapping.Flag == "" {
		return ""
	}
	return fmt.Sprintf(", or pass %s HEADER=%s", h.mapping.Flag, slug(name))
}

func (h *header) betterThan(other *header) bool {
	switch complete := h.missing() == nil; {
	case complete != (other.missing() == nil):
		return complete
	case complete && h.line != other.line:
		return h.line < other.line
	case h.found != other.found:
		return h.found > other.found
	}
	return h.line == other.line && len(h.names) > len(other.names)
}

// missing returns the first required column that the header lacks, or nil.
func (h *header) missing() *Column {
	present := map[string]bool{}
	for i, c := range h.columns {
		if h.index[i] >= 0 {
			present[c.Name], present[c.Replaces] = true, true
		}
	}
	for _, c := range h.columns {
		if c.Required && !present[c.Name] {
			return &c
		}
	}
	return nil
}

// example returns a header row with the required columns.
func example(columns []Column) string {
	var names []string
	for _, c := range columns {
		if c.Required {
			names = append(names, c.Name)
		}
	}
	return strings.Join(names, ",")
}

func newHeader(r record, body scanner, columns []Column, keys [][]string, mapping Mapping) *header {
	h := &header{columns: columns, mapping: mapping, line: r.line, body: body,
		units: make([]string, len(columns)), numeric: map[int]bool{}, unsplit: map[int]bool{}}
	if r.fault == "" && !hasTextFrom(r, maxColumns) {
		for _, c := range r.cells {
			h.names = append(h.names, c.text)
		}
	}
	for i := range columns {
		h.locate(i, keys[i])
	}
	return h
}

// locate appends the position of the requested column i to h.index.
func (h *header) locate(i int, keys []string) {
	column := h.columns[i]
	matches := h.candidates(column, keys)
	if len(matches) == 0 {
		h.index = append(h.index, -1)
		return
	}
	h.index = append(h.index, matches[0])
	_, h.units[i] = splitUnit(h.names[matches[0]], column.Number)
	h.found++
	if len(matches) > 1 {
		h.clash = fmt.Errorf("the header on line %d has two columns that could be %q, %.50q and %.50q: rename or delete one%s",
			h.line, column.Name, h.names[matches[0]], h.names[matches[1]], h.orMap(column.Name))
	}
}

// candidates returns the positions of the headers that match a column best.
func (h *header) candidates(column Column, keys []string) []int {
	name := keys[0]
	var chosen, matches, named []int
	for at, text := range h.names {
		if mapped := h.mapped(at); mapped == name {
			chosen = append(chosen, at)
		} else if mapped == "" && text != "" && len(text) <= maxNameBytes {
			base, _ := splitUnit(text, column.Number)
			if base = Fold(base); slices.Contains(keys, base) {
				matches = append(matches, at)
			}
			if base == name && !column.Number {
				named = append(named, at)
			}
		}
	}
	if len(matches) > 1 && column.Holds != nil {
		if holding := h.holding(matches, column.Holds); len(holding) > 0 {
			matches, named = holding, slices.DeleteFunc(named, func(at int) bool { return !slices.Contains(holding, at) })
		}
	}
	switch {
	case len(chosen) > 0:
		return chosen
	case len(named) > 0:
		return named
	}
	return matches
}

// holding returns those of the positions at which one of the first rows has a value that is recognised.
func (h *header) holding(positions []int, recognise func(string) bool) []int {
	found, rows := map[int]bool{}, 0
	for r := range h.body.records() {
		for _, at := range positions {
			found[at] = found[at] || at < len(r.cells) && recognise(r.cells[at].text)
		}
		if rows++; rows == sampleRows {
			break
		}
	}
	return slices.DeleteFunc(slices.Clone(positions), func(at int) bool { return !found[at] })
}

var (
	bracketedRemark = regexp.MustCompile(`^(.+?)\s*[(\[](.*)[)\]]$`)
	trailingUnit    = regexp.MustCompile(`^(.+?)[\s_]+(?:(?i:in|en)[\s_]+)?(\p{Sc}|[A-Za-z]{3})$`)
)

// SplitUnit removes a bracketed remark or a currency from the end of a header.
func SplitUnit(header string) (base, unit string) { return splitUnit(header, true) }

// splitUnit removes a bracketed remark from the end of a header or, if number is set, a currency.
func splitUnit(name string, number bool) (base, unit string) {
	if parts := bracketedRemark.FindStringSubmatch(name); parts != nil {
		return parts[1], Trim(parts[2])
	}
	if parts := trailingUnit.FindStringSubmatch(name); number && parts != nil {
		if currency.IsCode(parts[2]) || utf8.RuneCountInString(parts[2]) == 1 {
			return parts[1], parts[2]
		}
	}
	return name, ""
}

// Fold returns the letters, digits and currency signs of a text, in lower case and without accents.
func Fold(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) || r == '$' || r > unicode.MaxASCII && unicode.Is(unicode.Sc, r) {
			return unicode.ToLower(r)
		}
		return -1
	}, norm.NFKD.String(name))
}
