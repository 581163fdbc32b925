package payrun

import (
	"context"
	"fmt"
	"hash/maphash"
	"slices"

	"golang.org/x/text/unicode/norm"

	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/wallet/payfile"
)

// RepeatedRow is a row that has the payee, asset, amount and reference of an earlier row in the same plan.
type RepeatedRow struct {
	Row, Earlier int // indexes in Plan.Rows
}

// Text describes the repetition. rows are those of the plan.
func (r RepeatedRow) Text(rows []payfile.Row) string {
	return fmt.Sprintf("the row repeats the payee, asset, amount and reference of line %d", rows[r.Earlier].Line)
}

// Problem returns the repetition as a problem of the file.
func (r RepeatedRow) Problem(rows []payfile.Row) csvfile.Problem {
	return csvfile.Problem{Line: rows[r.Row].Line,
		Cause: r.Text(rows) + ": delete the row, or give it another reference if it is a separate payment that has not been made"}
}

// RepeatedRows returns the repeated rows in order. Invoice texts are ignored, because an export can list a bill once for
// each of its line items. Deposit assets with the same reserve asset count as one.
func (p Plan) RepeatedRows(ctx context.Context, node Node) (repeated []RepeatedRow, err error) {
	if p.assets, err = resolveAssets(ctx, node, p); err != nil {
		return nil, err
	}
	return p.repeatedRows(), nil
}

func (p Plan) repeatedRows() (repeated []RepeatedRow) {
	first := map[referenceKey]int{}
	for _, row := range p.similarRows() {
		own, equal := referenceKeys(p.payment(row).Leg)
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
