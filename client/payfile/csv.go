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
	columnTo: {Name: "to", Required: true, Synonyms: []string{"pay to", "destination"}},
	columnAddress: {Name: "address", Replaces: "to", Synonyms: []string{"account", "to address", "to account", "payee address",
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
	table, err := csvfile.Parse(data.Bytes(), columns)
	if err != nil {
		return err
	}
	r.file = File{Rows: make([]Row, 0, len(table.Rows)), Problems: table.Problems, Notes: table.Notes}
	r.checkTitle(table.Title)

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
	for i, row := range table.Rows {
		r.readRow(row, amounts[i], format)
	}
	r.mergeMissingAsset(len(table.Rows))
	r.checkHeaderUnit(table.Units[columnAmount])
	return r.assets.failure
}

// mergeMissingAsset reports a missing asset once if it is missing from all the rows.
func (r *reader) mergeMissingAsset(rows int) {
	if rows > 1 && r.assets.missing == rows {
		r.file.Problems = slices.DeleteFunc(r.file.Problems, func(p csvfile.Problem) bool { return p.Cause == errNoAsset.Error() })
		r.reject(0, errNoAsset)
	}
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

// checkTitle rejects the rows above the header that could be paid.
func (r *reader) checkTitle(title []csvfile.Row) {
	for _, row := range title {
		number := splitAmount(row.Line, row.Cells[columnAmount], Asset{}).number
		_, isPoint := point.parse(number)
		_, isComma := comma.parse(number)
		if _, err := r.rowPayee(row.Cells); err == nil && (isPoint || isComma) {
			r.reject(row.Line, errors.New(csvfile.AboveHeader))
		}
	}
}

func (r *reader) readRow(row csvfile.Row, amount amountCell, format numberFormat) {
	cells := row.Cells
	to, payeeErr := r.rowPayee(cells)
	asset, assetErr := r.assets.resolve(cmp.Or(cells[columnAsset], cells[columnCurrency]))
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
	if !r.reject(row.Line, payeeErr, assetErr, amountErr, checkReference(cells[columnReference]), payerErr, dateErr) {
		r.file.Rows = append(r.file.Rows, Row{row.Line, to, asset, units, strings.Clone(cells[columnReference])})
	}
}

var (
	totalsLabel = regexp.MustCompile(`(?i)^((grand |sub-?)?totals?|sum|summe|gesamt(summe)?|totaal|totale|somme)\s*:?$`)
	errTotals   = errors.New("this looks like a totals row: delete it, or give the payee's address if it is a payment")
)

func (r *reader) rowPayee(cells []string) (crypto.Address, error) {
	identifiers, onlyNames, totals := cells[columnTo:columnName+1], true, false
	for _, text := range identifiers {
		onlyNames = onlyNames && addressbook.KindOf(text) == addressbook.KindName
		totals = totals || totalsLabel.MatchString(text)
	}
	if totals && onlyNames {
		return crypto.Address{}, errTotals
	}
	if err := checkIBANField(cells[columnIBAN]); err != nil {
		return crypto.Address{}, err
	}
	return r.payee(identifiers...)
}
