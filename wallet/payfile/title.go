package payfile

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/internal/csvfile"
)

// checkTitle checks the rows above the header that have a payee and a number in the columns of a payment. A row with an
// account is rejected. A row with an unknown name may also be a title, so the caller decides.
func (r *reader) checkTitle(title []csvfile.Row) {
	for _, row := range title {
		identifiers := row.Cells[columnTo : columnName+1]
		amount := splitAmount(row.Line, strings.Trim(row.Cells[columnAmount], "-()"))
		if len(numberFormat{}.readings(amount.number)) == 0 || strings.Join(identifiers, "") == "" {
			continue
		}
		switch _, err := r.rowPayee(row.Cells); {
		case err == nil || slices.ContainsFunc(identifiers, addressbook.ResemblesAddress):
			r.reject(row.Line, errors.New(csvfile.AboveHeader))
		case !errors.Is(err, errTotals):
			r.note("Check line %d: it could be a payment of %.50q, but is not paid because it is above the header.", row.Line, amount.text)
			if !r.isOrdinaryTitle(row.Cells) {
				r.file.AboveHeader = append(r.file.AboveHeader, csvfile.Problem{Line: row.Line,
					Cause: csvfile.AboveHeader + ", or confirm the file with the total from your books in --expect-total"})
			}
		}
	}
}

// isOrdinaryTitle reports whether a row with a name and a number is a label and its value, such as "Batch:,12", or has
// nothing but a name and the current year or an adjacent one.
func (r *reader) isOrdinaryTitle(cells []string) bool {
	if strings.HasSuffix(strings.Join(cells[columnTo:columnName+1], ""), ":") {
		return true
	}
	year, _ := strconv.Atoi(cells[columnAmount])
	return year >= r.Today.Year()-1 && year <= r.Today.Year()+1 && strings.Join(cells[columnAmount+1:], "") == ""
}

// checkLabels checks the lines above the header that start with a header for the asset or the execution date, such as
// "Currency:,EUR". Such a line applies to the rows that have no cell for that fact.
func (c *checker) checkLabels() {
	lackAsset := slices.ContainsFunc(c.table.Rows, func(row csvfile.Row) bool { return row.Cells[columnAsset]+row.Cells[columnCurrency] == "" })
	lackDate := slices.ContainsFunc(c.table.Rows, func(row csvfile.Row) bool { return c.isNoDate(row.Cells[columnDate]) })
	for _, line := range c.table.Labels {
		if len(line.Cells) < 2 {
			continue
		}
		at := cell{&checkedColumn{Unread: csvfile.Unread{Header: line.Cells[0]}, label: true}, line.Line, line.Cells[1]}
		at.column.hints = hintsOf(csvfile.Fold(line.Cells[0]))
		r := &rowCheck{checker: c, row: Row{Asset: c.assets.fallback}}
		switch meaning, _ := c.meaningOf(line.Cells[0]); {
		case lackAsset && c.unit == "" && (meaning == columnAsset || meaning == columnCurrency || meaning == columnTargetCurrency):
			r.currency(at)
		case lackDate && (meaning == columnDate || csvfile.Fold(line.Cells[0]) == "valuedate"):
			r.date(at)
		case lackAsset && c.unit == "" && meaning == columnUnknown && at.mayNameAsset() && !at.isPlaceholder():
			if r.row.Asset != (Asset{}) && !c.assets.agrees(strings.ToUpper(at.text), r.row.Asset) {
				c.doubt(at, "but the rows would be paid in "+r.row.Asset.Symbol)
			}
		}
		c.noteWarnings(at.column)
	}
}
