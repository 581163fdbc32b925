package payfile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/internal/currency"
	"github.com/tallystick/tallystick/ledger"
)

func (r *reader) readCSV(input *bufio.Reader) error {
	const limit = csvfile.MaxFileBytes + 1
	data := bytes.NewBuffer(make([]byte, 0, min(r.size, limit)+bytes.MinRead))
	if _, err := data.ReadFrom(io.LimitReader(input, limit)); err != nil {
		return err
	}
	r.Columns.Checked = checkedNames
	table, err := csvfile.ParseEncoded(data.Bytes(), r.Encoding.charset, columns, r.Columns, r.RowLimit)
	if err != nil {
		return err
	}
	if err := table.Require(r.Require); err != nil {
		return err
	}
	r.file = File{Rows: make([]Row, len(table.Rows)), Problems: table.Problems}
	c := r.newChecker(table)
	r.checkTitle(table)
	amounts, format := r.splitAmounts(table.Rows)
	c.format = format
	r.assets.onlyCodes = !slices.ContainsFunc(table.Rows, func(row csvfile.Row) bool {
		return row.Cells[columnAsset] != "" || !currency.IsCode(strings.ToUpper(row.Cells[columnCurrency]))
	})
	dates := &checkedColumn{meaning: columnDate}
	dates.Header, _ = table.Header(columnDate)
	c.inferDateOrders(dates)
	for i, unread := range table.UnreadCells() {
		c.restoreReference(table.Rows[i].Cells, unread)
		row := r.readRow(table.Rows[i], amounts[i], c.unit, format, dates)
		row.Invoice = c.invoice(unread)
		c.checkRow(row, table.Rows[i].Cells, amounts[i], unread)
		r.file.Rows[i] = row
	}
	c.noteWarnings(dates)
	c.finish()
	c.checkLabels()
	c.askAboutDisplacements()
	r.removeRejectedRows()
	r.mergeMissingAsset(len(table.Rows))
	r.checkHeaderUnit(c.unit)
	return r.assets.failure
}

// splitAmounts splits every amount before any is parsed, because the number format depends on all of them.
func (r *reader) splitAmounts(rows []csvfile.Row) ([]amountCell, numberFormat) {
	amounts, candidates := make([]amountCell, len(rows)), append([]Asset{{}}, r.assets.selected...)
	for i, row := range rows {
		candidates[0], _ = r.assets.lookup(cmp.Or(row.Cells[columnAsset], row.Cells[columnCurrency]))
		amounts[i] = splitAmount(row.Line, row.Cells[columnAmount], candidates...)
	}
	format := numberFormat{mark: decimalMarks[r.DecimalMark]}
	if format.mark == nil {
		format = inferFormat(amounts)
	}
	if format.mark != nil {
		r.note("%s", format.describe(amounts))
	}
	return amounts, format
}

func (r *reader) removeRejectedRows() {
	rejected := map[int]bool{}
	for _, p := range r.file.Problems {
		rejected[p.Line] = true
	}
	r.file.Rows = slices.DeleteFunc(r.file.Rows, func(row Row) bool { return rejected[row.Line] })
}

// mergeMissingAsset reports a missing asset once if it is missing from all the rows.
func (r *reader) mergeMissingAsset(rows int) {
	if rows > 1 && r.assets.missing == rows {
		missing := r.assets.missingError()
		r.file.Problems = slices.DeleteFunc(r.file.Problems, func(p csvfile.Problem) bool { return p.Cause == missing.Error() })
		r.reject(0, missing)
	}
}

var headerWord = regexp.MustCompile(`[A-Z][A-Z0-9]{2,}|[A-Za-z][a-z]+`)

// headerUnit returns the unit of the amount column. It can be any word of a header that the user has chosen.
func (r *reader) headerUnit(table *csvfile.Table) string {
	header, chosen := table.Header(columnAmount)
	for _, word := range headerWord.FindAllString(header, -1) {
		if chosen && r.isAssetName(word) {
			return word
		}
	}
	return table.Units[columnAmount]
}

// checkHeaderUnit checks a header such as "Amount (EUR)" against the asset of every row.
func (r *reader) checkHeaderUnit(unit string) {
	for _, row := range r.file.Rows {
		if err := r.assets.checkUnit(unit, row.Asset); err != nil {
			r.reject(0, fmt.Errorf("the header of the amount column does not fit line %d: %w", row.Line, err))
			return
		}
	}
}

// readRow returns what it can read of a row, and records its problems. dates collects the warnings about its date.
func (r *reader) readRow(row csvfile.Row, amount amountCell, headerUnit string, format numberFormat, dates *checkedColumn) Row {
	cells := row.Cells
	to, payeeErr := r.rowPayee(cells)
	asset, assetErr := r.rowAsset(cells, amount.unit, headerUnit)
	number, amountErr := format.parse(amount)
	var units ledger.Amount
	if assetErr == nil && amountErr == nil {
		units, amountErr = number.in(asset)
		if err := r.assets.checkUnit(amount.unit, asset); err != nil {
			amountErr = err
		}
	}
	_, payerErr := r.checkPayer(cells[columnFrom])
	dateErr := r.checkExecutionDate(cell{dates, row.Line, cells[columnDate]})
	r.reject(row.Line, payeeErr, assetErr, amountErr, checkReference(cells[columnReference]), payerErr, dateErr)
	// This is only a doubt, because correcting a row that an interrupted run has signed would pay it again.
	if err := checkMangled(cells[columnReference]); err != nil {
		r.file.Doubts = append(r.file.Doubts, csvfile.Problem{Line: row.Line, Cause: err.Error()})
	}
	read := Row{Line: row.Line, To: to, Asset: asset, Amount: units, Reference: strings.Clone(cells[columnReference])}
	if name := cmp.Or(cells[columnAsset], cells[columnCurrency], amount.unit, headerUnit); !asset.Reserve.IsZero() {
		read.NamesDeposit = strings.EqualFold(name, asset.Symbol) || strings.EqualFold(name, asset.Address.String())
	}
	return read
}

func (r *reader) rowAsset(cells []string, amountUnit, headerUnit string) (Asset, error) {
	switch {
	case cells[columnAsset] != "":
		asset, err := r.assets.resolveAsset(cells[columnAsset])
		if err != nil {
			return asset, err
		}
		return asset, r.assets.checkUnit(cells[columnCurrency], asset)
	case cells[columnCurrency] != "":
		return r.assets.resolveCurrencyCell(cells[columnCurrency])
	}
	return r.assets.resolveCurrency(cmp.Or(r.assets.named(amountUnit), r.assets.named(headerUnit)))
}

var (
	totalsLabel = regexp.MustCompile(`(?i)^((grand |control |sub-?)?totals?( amount)?|sum|summe|gesamt(summe)?|totaal|totale|somme)\s*:?$`)
	errTotals   = errors.New("this looks like a totals row: delete it, or give the payee's address if it is a payment")
)

func (r *reader) rowPayee(cells []string) (crypto.Address, error) {
	identifiers := cells[columnTo : columnName+1]
	if slices.ContainsFunc(identifiers, isTotalsLabel) && onlyNames(identifiers) {
		return crypto.Address{}, errTotals
	}
	if err := checkIBANField(cells[columnIBAN]); err != nil {
		return crypto.Address{}, err
	}
	to, err := r.payee(identifiers...)
	if err != nil && cells[columnAddress] != "" && addressbook.KindOf(cells[columnAddress]) == addressbook.KindName &&
		cells[columnPayee]+cells[columnName] != "" {
		err = fmt.Errorf("%w; if the column has postal addresses, pass %s HEADER=ignore", err, r.Columns.Flag)
	}
	return to, err
}

func isTotalsLabel(text string) bool {
	return text != "" && text[0] > '9' && totalsLabel.MatchString(text)
}

func onlyNames(identifiers []string) bool {
	return !slices.ContainsFunc(identifiers, func(text string) bool { return addressbook.KindOf(text) != addressbook.KindName })
}
