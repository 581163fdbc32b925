//go:build long

package compat

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// A bookEntry is a row of the address book.
type bookEntry [3]string

// The indexes of a bookEntry.
const (
	byAddress = iota
	byName
	byIBAN
)

var addressBook = []bookEntry{
	{ledgertest.Address("Harbour").String(), "Harbour Freight Ltd", "GB82WEST12345698765432"},
	{ledgertest.Address("Müller").String(), "Müller GmbH", "DE89370400440532013000"},
	{ledgertest.Address("Jansen").String(), "Eva Jansen", "NL91ABNA0417164300"},
}

// A payRow is a row of a file, or an earlier payment.
type payRow struct {
	payee         bookEntry
	asset         string
	cents         int
	number        int    // the number in the payment reference; 0 if the row has no reference
	spelling      int    // an index into referenceSpellings
	text, message string // the invoice text and message ID; empty if unknown
}

var referenceSpellings = []string{"INV-%05d", "inv %d", "Inv/%05d"}

func (r payRow) reference() string {
	if r.number == 0 {
		return ""
	}
	return fmt.Sprintf(referenceSpellings[r.spelling], r.number)
}

// A payLayout is the format of a payment file. The headers field and the fields after it apply only to CSV.
type payLayout struct {
	pain    string // the version of the ISO 20022 pain.001 XML format; empty for CSV
	payeeBy int

	headers   csvHeaders
	separator rune   // a semicolon implies a decimal comma
	windows   bool   // whether the file has a byte-order mark and CRLF line endings
	currency  bool   // whether the file has a currency column, so that --asset is omitted
	unit      string // the currency in the amount column's header, as in "Amount (EUR)"
	onlyUnit  bool   // whether only that header names the currency, so that --asset is omitted
	order     uint64 // seeds the order of the columns
	extras    []extraColumns
}

type csvHeaders struct {
	payee                             bookEntry
	amount, currency, reference, text string
}

var allCSVHeaders = []csvHeaders{
	{bookEntry{"to", "name", "iban"}, "amount", "asset", "reference", "description"},
	{bookEntry{"Wallet", "Vendor", "Payee IBAN"}, "Amount Due", "Currency", "Invoice No.", "Memo"},
	{bookEntry{"recipient_address", "beneficiary_name", "creditor_iban"}, "value", "ccy", "payment_ref", "remittance_information"},
	{bookEntry{"Konto", "Empfänger", "IBAN"}, "Betrag", "Währung", "Referenz", "Verwendungszweck"},
	{bookEntry{"Adresse", "Fournisseur", "IBAN"}, "Montant", "Devise", "Facture", "Libellé"},
}

func decimalAmount(cents int) string { return fmt.Sprintf("%d.%02d", cents/100, cents%100) }

func (l payLayout) amount(cents int) string {
	if l.separator == ';' {
		return strings.Replace(decimalAmount(cents), ".", ",", 1)
	}
	return decimalAmount(cents)
}

// A paymentFile describes an input file for `tally pay`. All its rows have the same asset and message ID.
type paymentFile struct {
	payLayout
	rows []payRow
}

func (f paymentFile) has(e effect) bool {
	return slices.ContainsFunc(f.extras, func(c extraColumns) bool { return c.effect == e })
}

func (f paymentFile) total() (cents int) {
	for _, row := range f.rows {
		cents += row.cents
	}
	return cents
}

func (f paymentFile) unitContradicts() bool { return f.unit != "" && f.unit != f.rows[0].asset }

func (f paymentFile) content(from crypto.Address) string {
	if f.pain != "" {
		return f.xml(from)
	}
	var text strings.Builder
	if f.windows {
		text.WriteString("\ufeff")
	}
	w := csv.NewWriter(&text)
	w.Comma, w.UseCRLF = f.separator, f.windows
	headers, _ := f.record(0, from)
	records := [][]string{headers}
	for i := range f.rows {
		_, cells := f.record(i, from)
		records = append(records, cells)
	}
	for _, cells := range records {
		shuffle(rand.New(rand.NewPCG(f.order, 0)), cells)
	}
	_ = w.WriteAll(records) // a Builder cannot fail
	return text.String()
}

// record returns the CSV headers, and the cells of row i.
func (f paymentFile) record(i int, from crypto.Address) (headers, cells []string) {
	add := func(header, cell string) {
		headers, cells = append(headers, strings.Split(header, "|")...), append(cells, strings.Split(cell, "|")...)
	}
	row := f.rows[i]
	add(f.headers.payee[f.payeeBy], row.payee[f.payeeBy])
	if f.unit != "" {
		f.headers.amount += " (" + f.unit + ")"
	}
	add(f.headers.amount, f.amount(row.cents))
	if f.currency {
		add(f.headers.currency, row.asset)
	}
	if slices.ContainsFunc(f.rows, func(r payRow) bool { return r.number != 0 }) {
		add(f.headers.reference, row.reference())
	}
	if slices.ContainsFunc(f.rows, func(r payRow) bool { return r.text != "" }) {
		add(f.headers.text, row.text)
	}
	for _, extra := range f.extras {
		template := extra.cells
		if i == len(f.rows)-1 {
			template = cmp.Or(extra.last, template)
		}
		add(extra.headers, placeholders(f.payLayout, row, from).Replace(template))
	}
	return headers, cells
}

func (f paymentFile) xml(from crypto.Address) string {
	var payments strings.Builder
	date := "2020-01-02"
	for _, row := range f.rows {
		fmt.Fprintf(&payments, `<CdtTrfTxInf><PmtId><EndToEndId>%s</EndToEndId></PmtId><Amt><InstdAmt Ccy="%s">%s</InstdAmt></Amt><Cdtr><Nm>%s</Nm></Cdtr>`,
			cmp.Or(row.reference(), "NOTPROVIDED"), row.asset, decimalAmount(row.cents), row.payee[byName])
		switch f.payeeBy {
		case byAddress:
			fmt.Fprintf(&payments, "<CdtrAcct><Id><Othr><Id>%s</Id></Othr></Id></CdtrAcct>", row.payee[byAddress])
		case byIBAN:
			fmt.Fprintf(&payments, "<CdtrAcct><Id><IBAN>%s</IBAN></Id></CdtrAcct>", row.payee[byIBAN])
		}
		if row.text != "" {
			fmt.Fprintf(&payments, "<RmtInf><Ustrd>%s</Ustrd></RmtInf>", row.text)
		}
		payments.WriteString("</CdtTrfTxInf>\n")
	}
	if f.pain == "09" {
		date = "<Dt>" + date + "</Dt>"
	}
	return fmt.Sprintf(`<Document xmlns="urn:iso:std:iso:20022:tech:xsd:pain.001.001.%s"><CstmrCdtTrfInitn>
<GrpHdr><MsgId>%s</MsgId><NbOfTxs>%d</NbOfTxs><CtrlSum>%s</CtrlSum></GrpHdr>
<PmtInf><PmtInfId>1</PmtInfId><PmtMtd>TRF</PmtMtd><ReqdExctnDt>%s</ReqdExctnDt><DbtrAcct><Id><Othr><Id>%s</Id></Othr></Id></DbtrAcct>
%s</PmtInf></CstmrCdtTrfInitn></Document>
`, f.pain, f.rows[0].message, len(f.rows), decimalAmount(f.total()), date, from, &payments)
}
