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
	"github.com/tallystick/tallystick/config/csvfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

const (
	columnTo = iota
	columnAddress
	columnIBAN
	columnPayee
	columnName
	columnAmount
	columnAsset
	columnCurrency
	columnReference
	columnFrom
	columnDate
)

// columns has several columns for the payee, because exports often contain a name as well as an account. Headers
// for free text, such as memo and description, are deliberately not synonyms of reference: a reference is permanent,
// and visible to every member.
var columns = []csvfile.Column{
	columnTo: {Name: "to", Required: true, Holds: addressbook.ResemblesAddress, Synonyms: []string{"pay to", "destination"}},
	columnAddress: {Name: "address", Replaces: "to", Holds: addressbook.ResemblesAddress, Synonyms: []string{"account", "to address", "to account", "payee address",
		"payee account", "recipient address", "recipient account", "beneficiary account", "destination address", "ledger address",
		"wallet", "wallet address", "adresse", "konto"}},
	columnIBAN: {Name: "iban", Replaces: "to", Synonyms: []string{"payee iban", "recipient iban", "beneficiary iban", "creditor iban"}},
	columnPayee: {Name: "payee", Replaces: "to", Synonyms: []string{"recipient", "receiver", "beneficiary", "creditor", "empfänger",
		"bénéficiaire", "beneficiario"}},
	columnName: {Name: "name", Replaces: "to", Synonyms: []string{"payee name", "recipient name", "beneficiary name", "creditor name",
		"supplier", "supplier name", "vendor", "vendor name", "employee", "employee name", "lieferant", "fournisseur", "proveedor"}},
	columnAmount: {Name: "amount", Required: true, Number: true, Synonyms: []string{"amt", "payment amount", "transfer amount",
		"amount to pay", "amount due", "value", "sum", "betrag", "montant", "importe", "importo", "bedrag"}},
	columnAsset:    {Name: "asset", Synonyms: []string{"token", "symbol"}},
	columnCurrency: {Name: "currency", Synonyms: []string{"currency code", "ccy", "währung", "devise", "moneda", "valuta"}},
	columnReference: {Name: "reference", Synonyms: []string{"ref", "ref no", "reference number", "payment reference", "payment ref",
		"end to end id", "invoice", "invoice no", "invoice number", "referenz", "referencia", "riferimento", "kenmerk",
		"rechnung", "rechnungsnummer", "rechnungs-nr", "facture", "factura"}},
	columnFrom: {Name: "from", Synonyms: []string{"payer", "debtor", "from account", "from address"}},
	columnDate: {Name: "execution date", Synonyms: []string{"requested execution date", "payment date", "pay date", "value date"}},
}

func (r *reader) readCSV(input *bufio.Reader) error {
	const limit = csvfile.MaxFileBytes + 1
	data := bytes.NewBuffer(make([]byte, 0, min(r.size, limit)+bytes.MinRead))
	if _, err := data.ReadFrom(io.LimitReader(input, limit)); err != nil {
		return err
	}
	table, err := csvfile.Parse(data.Bytes(), columns, r.Columns)
	if err != nil {
		return err
	}
	r.file = File{Problems: table.Problems, Notes: table.Notes}
	r.checkTitle(table.Title)
	r.checkResults(table)

	// The number format depends on all the amounts, so they are split before any of them is parsed.
	amounts := make([]amountCell, len(table.Rows))
	for i, row := range table.Rows {
		asset, _ := r.assets.lookup(cmp.Or(row.Cells[columnAsset], row.Cells[columnCurrency]))
		amounts[i] = splitAmount(row.Line, row.Cells[columnAmount], cmp.Or(asset, r.assets.fallback))
	}
	format := numberFormat{mark: decimalMarks[r.DecimalMark]}
	if format.mark == nil {
		format = inferFormat(amounts)
	}
	if format.mark != nil {
		r.note("%s", format.describe(amounts))
	}
	rows, unit := make([]Row, len(table.Rows)), r.headerUnit(table)
	for i, row := range table.Rows {
		rows[i] = r.readRow(row, amounts[i], unit, format)
	}
	r.checkUnread(table, rows)
	r.file.Rows = slices.DeleteFunc(rows, func(row Row) bool { return row.Line == 0 })
	r.mergeMissingAsset(len(table.Rows))
	r.checkHeaderUnit(unit)
	r.checkLabels(table.Labels)
	return r.assets.failure
}

// mergeMissingAsset reports a missing asset once if it is missing from all the rows.
func (r *reader) mergeMissingAsset(rows int) {
	if rows > 1 && r.assets.missing == rows {
		r.file.Problems = slices.DeleteFunc(r.file.Problems, func(p csvfile.Problem) bool { return p.Cause == errNoAsset.Error() })
		r.reject(0, errNoAsset)
	}
}

var headerWord = regexp.MustCompile(`[A-Z][A-Z0-9]{2,}|[A-Za-z][a-z]+`)

// headerUnit returns the unit of the amount column. It can be any word of a header that the user has chosen.
func (r *reader) headerUnit(table *csvfile.Table) string {
	for _, word := range headerWord.FindAllString(table.ChosenHeader(columnAmount), -1) {
		if r.isAssetName(word) {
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

// checkTitle rejects the rows above the header that look like payments, even if they are not valid.
func (r *reader) checkTitle(title []csvfile.Row) {
	for _, row := range title {
		amount := splitAmount(row.Line, row.Cells[columnAmount], Asset{})
		_, isPoint := point.parse(amount.number)
		_, isComma := comma.parse(amount.number)
		isAmount := (isPoint || isComma) && (amount.unit == "" || r.assets.named(amount.unit) != "" || currencySigns[amount.unit] != nil)
		isPayee := func(text string) bool {
			isKnown := addressbook.KindOf(text) != addressbook.KindName || len(r.Book.Lookup(text)) > 0
			isLabel := text == "" || !isKnown && titleLabel.MatchString(text)
			return !isLabel && (isAmount || isKnown && strings.ContainsAny(amount.text, "0123456789"))
		}
		if slices.ContainsFunc(row.Cells[columnTo:columnName+1], isPayee) {
			r.reject(row.Line, errors.New(csvfile.AboveHeader))
		}
	}
}

// readRow returns what it can read of a row. The line is 0 if the row has a problem.
func (r *reader) readRow(row csvfile.Row, amount amountCell, headerUnit string, format numberFormat) Row {
	cells := row.Cells
	to, payeeErr := r.rowPayee(cells)
	var asset Asset
	var assetErr error
	if name := cmp.Or(cells[columnAsset], cells[columnCurrency]); name != "" {
		asset, assetErr = r.assets.resolve(name)
	} else {
		asset, assetErr = r.assets.resolveCurrency(cmp.Or(r.assets.named(amount.unit), r.assets.named(headerUnit)))
	}
	if assetErr == nil && cells[columnAsset] != "" {
		assetErr = r.assets.checkUnit(cells[columnCurrency], asset)
	}
	number, amountErr := format.parse(amount)
	var units ledger.Amount
	if assetErr == nil && amountErr == nil {
		units, amountErr = number.in(asset)
		amountErr = cmp.Or(r.assets.checkUnit(amount.unit, asset), amountErr)
	}
	_, payerErr := r.checkPayer(cells[columnFrom])
	var dateErr error
	if cells[columnDate] != "" {
		dateErr = r.checkDate(cells[columnDate], csvDates)
	}
	if r.reject(row.Line, payeeErr, assetErr, amountErr, checkReference(cells[columnReference]), payerErr, dateErr) {
		row.Line = 0
	}
	return Row{Line: row.Line, To: to, Asset: asset, Amount: units, Reference: strings.Clone(cells[columnReference])}
}

var (
	totalsLabel = regexp.MustCompile(`(?i)^((grand |sub-?)?totals?|sum|summe|gesamt(summe)?|totaal|totale|somme)\s*:?$`)
	titleLabel  = regexp.MustCompile(`(?i):$|\b(totals?|sum(me)?|gesamt\w*|count|number|anzahl|batch|run|payroll|payments|date|period|year|month|week|page)\b`)
	errTotals   = errors.New("this looks like a totals row: delete it, or give the payee's address if it is a payment")
)

func (r *reader) rowPayee(cells []string) (crypto.Address, error) {
	identifiers := cells[columnTo : columnName+1]
	if slices.ContainsFunc(identifiers, totalsLabel.MatchString) && onlyNames(identifiers) {
		return crypto.Address{}, errTotals
	}
	if err := checkIBANField(cells[columnIBAN]); err != nil {
		return crypto.Address{}, err
	}
	to, err := r.payee(identifiers...)
	if err != nil && cells[columnAddress] != "" && addressbook.KindOf(cells[columnAddress]) == addressbook.KindName && cells[columnPayee]+cells[columnName] != "" {
		err = fmt.Errorf("%w; if the column has postal addresses, pass %s HEADER=ignore", err, r.Columns.Flag)
	}
	return to, err
}

func onlyNames(identifiers []string) bool {
	return !slices.ContainsFunc(identifiers, func(text string) bool { return addressbook.KindOf(text) != addressbook.KindName })
}
