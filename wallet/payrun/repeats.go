package payrun

import (
	"hash/maphash"
	"slices"

	"golang.org/x/text/unicode/norm"
)

// RepeatedRow is a row that has the payee, asset, amount and reference of an earlier row in the same plan.
type RepeatedRow struct {
	Row, Earlier int // indexes in Plan.Rows
}

// RepeatedRows returns the repeated rows in order. Invoice texts are ignored, because an export can list a bill once for
// each of its line items.
func (p Plan) RepeatedRows() (repeated []RepeatedRow) {
	type form int
	const (
		asWords form = iota
		asGrouped
		asUngrouped
	)
	type key struct {
		payment
		form form
	}
	first := map[key]int{}
	for _, row := range p.similarRows() {
		reference := p.Rows[row].Reference
		keyOf := func(text string, f form) key { return key{payment{Leg: p.payment(row).withReference(text)}, f} }
		short := compact(reference)
		spelled := keyOf(words(reference), asWords)
		grouped := keyOf(short, asGrouped)
		ungrouped := keyOf(short, asUngrouped)
		own, equal := []key{spelled, ungrouped}, []key{spelled, ungrouped, grouped}
		if isGrouped(reference) {
			own, equal = []key{spelled, grouped}, []key{spelled, ungrouped}
		}
		for _, k := range equal {
			if earlier, found := first[k]; found {
				repeated = append(repeated, RepeatedRow{row, earlier})
				break
			}
		}
		for _, k := range own {
			if _, found := first[k]; !found {
				first[k] = row
			}
		}
	}
	return repeated
}

// similarRows omits, at little cost, most rows that cannot equal another row. Equal references have the same digits apart
// from zeros.
func (p Plan) similarRows() []int {
	var h maphash.Hash
	hashes, count := make([]uint64, len(p.Rows)), make(map[uint64]int, len(p.Rows))
	for row := range p.Rows {
		h.Reset()
		maphash.WriteComparable(&h, p.payment(row).withReference(""))
		for _, c := range []byte(norm.NFKD.String(p.Rows[row].Reference)) {
			if '1' <= c && c <= '9' {
				h.WriteByte(c)
			}
		}
		hashes[row] = h.Sum64()
		count[hashes[row]]++
	}
	return slices.DeleteFunc(p.AllRows(), func(row int) bool { return count[hashes[row]] == 1 })
}
