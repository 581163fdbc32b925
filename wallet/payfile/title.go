package payfile

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/internal/csvfile"
)

// checkTitle checks the rows above the header that have a payee and a number in the columns of a payment. A row with an
// account is rejected. A row with an unknown name may also be a title, so the caller decides.
func (r *reader) checkTitle(table *csvfile.Table) {
	for _, row := range table.Title {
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
			if !r.isOrdinaryTitle(row.Cells, len(table.Rows)) {
				r.file.aboveHeader = append(r.file.aboveHeader, csvfile.Problem{Line: row.Line,
					Cause: csvfile.AboveHeader + ", or confirm the file with the total from your books in --expect-total"})
			}
		}
	}
}

// These patterns match a whole label after csvfile.Fold.
const (
	titleItems   = `(payment|transfer|transaction|invoice|item|record|row|line|payee|employee)s?`
	titleSubject = `((pay|payments?|payroll)?(run|batch|file)|pay|payments?|payroll|export|report)`
)

var (
	// A certainLabel cannot be a payee's name.
	certainLabel = regexp.MustCompile(`^((total)?(number|no|count)of` + titleItems + `|(total|sum)of` + titleItems + `|totalpayments|` + titleItems + `count|` +
		titleSubject + `(number|no|id|date|period|total)|(pay|payments?|payroll)(run|batch|file)|controlsum|anzahl(der)?zahlungen|zahl(ungs)?lauf)$`)
	// These labels could be names, so the value must fit too.
	countLabel = regexp.MustCompile(`^(` + titleItems + `|count|anzahl)$`)
	dateLabel  = regexp.MustCompile(`^(` + titleSubject + `|date|datum|period|(created|exported)(on)?)$`)
)

// isOrdinaryTitle reports whether a row with a name and a number is a label and its value, such as "Batch:,12", or has
// nothing but a name and the current year or an adjacent one. rows is the number of rows below the header.
func (r *reader) isOrdinaryTitle(cells []string, rows int) bool {
	name, value := strings.Join(cells[columnTo:columnName+1], ""), cells[columnAmount]
	label := csvfile.Fold(name)
	if strings.HasSuffix(name, ":") || certainLabel.MatchString(label) {
		return true
	}
	number, _ := strconv.Atoi(value)
	_, notDate := time.Parse("20060102", value)
	return strings.Join(cells[columnAmount+1:], "") == "" && (number >= r.Today.Year()-1 && number <= r.Today.Year()+1 ||
		number == rows && countLabel.MatchString(label) || notDate == nil && dateLabel.MatchString(label))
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
