package api

import (
	"cmp"
	"context"
	"encoding/base32"
	"fmt"
	"io"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

// This file maps a statement to ISO 20022 camt.053, and camtxml.go has the XML. docs/RECONCILIATION.md specifies the mapping.

// Limits of ISO 20022.
const (
	isoDecimals  = 5
	isoDigits    = 18
	isoTextChars = 140 // in one line of remittance information
)

// noCurrency is the ISO 4217 code for amounts that are not in any currency.
const noCurrency = "XXX"

var currencyCode = regexp.MustCompile(`^[A-Z]{3}$`)

// IsCurrencyCode reports whether an asset's symbol can be used as an ISO 20022 currency.
func IsCurrencyCode(symbol string) bool { return currencyCode.MatchString(symbol) }

// camt is a statement in camt.053.
type camt struct {
	statementFile
	version  string // 02 or 08
	currency string
	network  *query.Status
}

func (s *server) statementCamt(ctx context.Context, in *struct {
	StatementParams
	Version  string `query:"version" enum:"02,08" default:"08" doc:"The version of camt.053.001"`
	Currency string `query:"currency" pattern:"^[A-Z]{3}$" example:"EUR" doc:"The currency code to write. Defaults to the asset's symbol if that has three letters, and otherwise to XXX"`
}) (*huma.StreamResponse, error) {
	f, err := s.statementFile(ctx, in.StatementParams)
	if err != nil {
		return nil, err
	}
	c := &camt{statementFile: f, version: in.Version, currency: cmp.Or(in.Currency, noCurrency)}
	if in.Currency == "" && IsCurrencyCode(f.Symbol) {
		c.currency = f.Symbol
	}
	if c.network, err = s.q.Status(ctx); err != nil {
		return nil, err
	}
	head, err := c.head(s.q.StatementLines(ctx, f.filter, f.Statement), time.Now())
	if err != nil {
		return nil, err
	}
	name := f.name() + "-camt053-" + c.version + ".xml"
	return s.download(name, "application/xml; charset=utf-8", f.AsOf, func(ctx context.Context, w io.Writer) error {
		return c.write(w, head, s.q.StatementLines(ctx, f.filter, f.Statement))
	}), nil
}

// head returns everything that precedes the entries. It reads all lines, so that a statement that ISO 20022 cannot
// express is rejected before any of it is sent.
func (c *camt) head(lines statementLines, now time.Time) (h camtHead, err error) {
	if c.filter.To != nil && c.To == c.From {
		return h, invalidParam("to", c.To, "must be later than the start of the period")
	}
	if c.From > c.Newest {
		return h, invalidParam("from", c.From, "the period has not begun, so it has no opening balance yet: "+c.AsOf.Coverage())
	}
	first, last := c.From, c.Newest
	if c.Over() {
		last = c.To - 1
	}
	if c.filter.From == nil { // the statement starts with the account's first movement
		if first = last; len(c.Items) > 0 {
			first = c.Items[0].Time
		}
	}
	// The same statement always has the same ID, so that importers can detect a duplicate.
	id := crypto.Keccak256(fmt.Appendln(nil, c.network.NetworkID, c.Account, c.Asset, first, last, c.Closing.Total, c.Over()))
	h = camtHead{ID: fmt.Sprintf("S%X", id[:15]), Created: c.zone.rfc3339(uint64(now.Unix())), Account: c.account(),
		Period: camtPeriod{c.zone.rfc3339(first), c.zone.rfc3339(last)}}
	if h.Balances, err = c.balances(first, last); err != nil {
		return h, err
	}
	h.Summary, err = c.summary(lines)
	return h, err
}

// isoAccount encodes an address in base32, which has 32 characters. ISO 20022 allows 34, and the usual form has 42.
func isoAccount(a crypto.Address) *camtAccount {
	return &camtAccount{ID: base32.StdEncoding.EncodeToString(a[:]), Scheme: "TALLYSTICK"}
}

func (c *camt) account() *camtAccount {
	a := isoAccount(c.Account)
	a.Currency, a.Name = c.currency, c.Account.String()+" "+c.Symbol
	a.Servicer = &camtServicer{Name: c.network.NetworkID, ID: strconv.FormatUint(c.network.ChainID, 10)}
	return a
}

// camt.balances returns the booked balances, which include held amounts, and the available balance at the end.
func (c *camt) balances(first, last uint64) (list []camtBalance, err error) {
	start, end := camtDate{Time: c.zone.rfc3339(first)}, camtDate{Time: c.zone.rfc3339(last)}
	if c.zone.startsDay(first) {
		start = c.day(first)
	}
	booked, available := "ITBD", "ITAV"
	if c.Over() {
		if booked, available = "CLBD", "CLAV"; c.zone.startsDay(c.To) {
			end = c.day(last)
		}
	}
	list = []camtBalance{{Type: "OPBD", Date: start}, {Type: booked, Date: end}, {Type: available, Date: end}}
	for i, amount := range []ledger.Amount{c.Opening.Total, c.Closing.Total, c.Closing.Available} {
		list[i].Side = "CRDT"
		if list[i].Amount, err = c.amount(amount, "the balance"); err != nil {
			return nil, err
		}
	}
	return list, nil
}

func (c *camt) day(at uint64) camtDate { return camtDate{Day: c.zone.At(at).Format(time.DateOnly)} }

// summary counts and adds up the entries, and checks that every amount can be written.
func (c *camt) summary(lines statementLines) (s camtSummary, err error) {
	var credits, debits big.Int
	for line, err := range lines {
		if err != nil {
			return s, err
		}
		total, sum := &s.Credits, &credits
		if line.Debit() {
			total, sum = &s.Debits, &debits
		} else if !line.Credit() {
			continue
		}
		if _, err := c.amount(line.Amount, "payment "+line.ID+" of"); err != nil {
			return s, err
		}
		total.Count++
		sum.Add(sum, line.Amount.Uint256().ToBig())
	}
	s.All.Count = s.Credits.Count + s.Debits.Count
	for total, sum := range map[*camtTotal]*big.Int{&s.Credits: &credits, &s.Debits: &debits, &s.All: new(big.Int).Add(&credits, &debits)} {
		if text, ok := isoDecimal(sum, c.Decimals); ok { // sums are optional, so one that is too long is omitted
			total.Sum = text
		}
	}
	return s, nil
}

// camt.amount converts an amount, or returns a 422 problem that starts with `what`.
func (c *camt) amount(a ledger.Amount, what string) (camtAmount, error) {
	text, ok := isoDecimal(a.Uint256().ToBig(), c.Decimals)
	if !ok {
		return camtAmount{}, huma.Error422UnprocessableEntity(fmt.Sprintf("%s %s %s does not fit camt.053, which allows %d decimals "+
			"and %d digits. Amounts are never rounded; export this statement as CSV", what, text, c.Symbol, isoDecimals, isoDigits))
	}
	return camtAmount{Currency: c.currency, Value: text}, nil
}

// isoDecimal formats a number of smallest units exactly, and reports whether ISO 20022 allows the result.
func isoDecimal(units *big.Int, decimals uint8) (text string, ok bool) {
	digits := fmt.Sprintf("%0*d", int(decimals)+1, units)
	point := len(digits) - int(decimals)
	whole, fraction := digits[:point], strings.TrimRight(digits[point:], "0")
	for len(fraction) < min(2, int(decimals)) && len(whole+fraction) < isoDigits {
		fraction += "0"
	}
	return strings.TrimSuffix(whole+"."+fraction, "."), len(fraction) <= isoDecimals && len(whole+fraction) <= isoDigits
}

// camt.entry converts a credit or a debit.
func (c *camt) entry(l *query.StatementLine) (e camtEntry, err error) {
	e = camtEntry{Reference: l.EntryID, ServicerReference: l.EntryID, Side: "DBIT", Status: camtStatus{Code: "BOOK"},
		Booked: camtDate{Time: c.zone.rfc3339(l.Time)}, Value: c.day(l.Time),
		Code: transactionCode(l)}
	payer, payee := &c.Account, l.Counterparty
	if l.Credit() {
		e.Side, payer, payee = "CRDT", payee, payer
	}
	if e.Amount, err = c.amount(l.Amount, "payment "+l.ID+" of"); err != nil {
		return e, err
	}
	e.Details = camtDetails{ServicerReference: l.EntryID, EndToEndID: "NOTPROVIDED", PaymentID: l.ID, Remittance: remittance(l)}
	if reference := l.ShownReference(); reference != "" && xmlText(reference) == reference { // escaped text could be too long
		e.Details.EndToEndID = reference
	}
	if payer != nil {
		e.Details.Parties.Payer = isoAccount(*payer)
	}
	if payee != nil {
		e.Details.Parties.Payee = isoAccount(*payee)
	}
	if l.Hash != nil {
		e.Details.Information = "Transaction " + l.Hash.String()
	} else if l.Height == 0 {
		e.Details.Information = "Opening balance"
	}
	if c.version == "02" {
		e.Status = camtStatus{Text: "BOOK"}
	} else {
		e.Details.Amount, e.Details.Side = &e.Amount, e.Side
	}
	return e, nil
}

// transactionCode returns the ISO 20022 bank transaction code of a credit or a debit.
func transactionCode(l *query.StatementLine) camtCode {
	debit, credit, subFamily := "ICDT", "RCDT", "BOOK" // issued and received credit transfers
	switch {
	case l.Counterparty == nil || l.Type == ledger.EventClawback.Name():
		debit, credit, subFamily = "MDOP", "MCOP", "OTHR"
	case l.DirectDebit:
		debit, credit, subFamily = "RDDT", "IDDT", "PMDD" // the payee issues a direct debit, and the payer receives it
	}
	code := camtCode{Domain: "PMNT", Family: debit, SubFamily: subFamily, Type: l.Type, Issuer: "TALLYSTICK"}
	if l.Credit() {
		code.Family = credit
	}
	return code
}

// remittance returns the reference, the hold's reference and the memo, split into lines of the allowed length.
func remittance(l *query.StatementLine) *camtRemittance {
	var lines []string
	for _, text := range slices.Compact([]string{l.Reference, l.HoldReference, l.Memo}) {
		for line := range slices.Chunk([]rune(xmlText(text)), isoTextChars) {
			lines = append(lines, string(line))
		}
	}
	if lines == nil {
		return nil
	}
	return &camtRemittance{lines}
}

// xmlText shows the characters that the ledger allows but XML forbids as code points.
var xmlText = strings.NewReplacer("\ufffe", "[U+FFFE]", "\uffff", "[U+FFFF]").Replace
