package api

import (
	"cmp"
	"context"
	"encoding/base32"
	"fmt"
	"io"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/client/addressbook"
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

// camt is a statement in camt.053.
type camt struct {
	statementFile
	version     string // 02 or 08
	currency    string
	maxDecimals int    // of an amount
	iban        string // replaces the account ID; empty by default
	network     *query.Status
}

func (s *server) statementCamt(ctx context.Context, in *struct {
	StatementParams
	Version  string `query:"version" enum:"02,08" default:"08" doc:"The version of camt.053.001"`
	Currency string `query:"currency" pattern:"^[A-Z]{3}$" example:"EUR" doc:"The currency code to write. Defaults to the asset's symbol. Required if the symbol is not an ISO 4217 code, or if an amount has more decimals than that currency"`
	IBAN     string `query:"iban" pattern:"^[A-Z0-9]{15,34}$" example:"DE89370400440532013000" doc:"An IBAN to write instead of the account ID, for importers that recognise an account only by its IBAN"`
}) (*huma.StreamResponse, error) {
	if err := addressbook.CheckIBAN(in.IBAN); in.IBAN != "" && err != nil {
		return nil, invalidParam("iban", in.IBAN, err.Error())
	}
	f, err := s.statementFile(ctx, in.StatementParams)
	if err != nil {
		return nil, err
	}
	c := &camt{statementFile: f, version: in.Version, currency: in.Currency, maxDecimals: isoDecimals, iban: in.IBAN}
	if in.Currency == "" {
		// Symbols are unique, so two assets never have the same default. Importers round to the currency's decimals.
		if c.currency, c.maxDecimals = f.Symbol, CurrencyDecimals(f.Symbol); c.maxDecimals < 0 {
			return nil, invalidParam("currency", "", "is required, because "+f.Symbol+" is not an ISO 4217 code; "+
				"pass the currency in which you book this asset, such as currency=EUR")
		}
	}
	if c.network, err = s.q.Status(ctx); err != nil {
		return nil, err
	}
	head, err := c.head(ctx, s.q.StatementLines(ctx, f.filter, f.Statement), time.Now())
	if err != nil {
		return nil, err
	}
	name := f.name() + "-camt053-" + c.version + ".xml"
	return s.download(name, "application/xml; charset=utf-8", f.AsOf, func(ctx context.Context, w io.Writer) error {
		return c.write(ctx, w, head, s.q.StatementLines(ctx, f.filter, f.Statement))
	}), nil
}

// head returns everything that precedes the entries. It reads all lines, so that a statement that ISO 20022 cannot
// express is rejected before any of it is sent.
func (c *camt) head(ctx context.Context, lines statementLines, now time.Time) (h camtHead, err error) {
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
	h = camtHead{ID: fmt.Sprintf("S%X", id[:15]), Created: c.zone.rfc3339(uint64(now.Unix())), Account: c.account(ctx),
		Period: camtPeriod{c.zone.rfc3339(first), c.zone.rfc3339(last)}}
	if h.Balances, err = c.balances(first, last); err != nil {
		return h, err
	}
	h.Summary, err = c.summary(lines)
	return h, err
}

// isoAccount identifies an account by its address in base32, which has 32 characters. ISO 20022 allows 34, and the
// usual form has 42.
func (c *camt) isoAccount(a crypto.Address) *camtAccount {
	if a == c.Account && c.iban != "" {
		return &camtAccount{IBAN: c.iban, Name: accountName(a)}
	}
	return &camtAccount{Other: &camtAccountID{base32.StdEncoding.EncodeToString(a[:]), "TALLYSTICK"}, Name: accountName(a)}
}

// accountName has a prefix, because some importers would read a bare address as a hexadecimal number.
func accountName(a crypto.Address) string { return "Account " + a.String() }

func (c *camt) account(ctx context.Context) *camtAccount {
	a := c.isoAccount(c.Account)
	a.Currency, a.Name, a.Owner = c.currency, c.Account.String()+" "+c.Symbol, &camtParty{Name: c.partyName(ctx, &c.Account)}
	a.Servicer = &camtServicer{Name: c.network.NetworkID, ID: strconv.FormatUint(c.network.ChainID, 10)}
	return a
}

// partyName is never empty, because importers ignore a party without a name. A nil account is the asset's issuer.
func (c *camt) partyName(ctx context.Context, a *crypto.Address) string {
	if a == nil {
		return c.Symbol + " issuer"
	}
	return cmp.Or(NameOf(ctx, a), accountName(*a))
}

// camt.party converts a payer or a payee.
func (c *camt) party(ctx context.Context, a *crypto.Address) (party camtParty, account *camtAccount) {
	if party.Name = c.partyName(ctx, a); c.version == "08" {
		party = camtParty{Party: new(party)}
	}
	if a != nil {
		account = c.isoAccount(*a)
	}
	return party, account
}

// camt.balances returns the booked balances, which include held amounts, and the available balance at the end.
func (c *camt) balances(first, last uint64) (list []camtBalance, err error) {
	booked, available := "ITBD", "ITAV"
	if c.Over() {
		booked, available = "CLBD", "CLAV"
	}
	list = []camtBalance{{Type: "OPBD", Day: c.day(first)}, {Type: booked, Day: c.day(last)}, {Type: available, Day: c.day(last)}}
	for i, amount := range []ledger.Amount{c.Opening.Total, c.Closing.Total, c.Closing.Available} {
		list[i].Side = "CRDT"
		if list[i].Amount, err = c.amount(amount, "the balance"); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// camt.day returns the date of a balance or an entry. The schemas also allow a time there, but not all importers do.
func (c *camt) day(at uint64) string { return c.zone.At(at).Format(time.DateOnly) }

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
	if _, fraction, _ := strings.Cut(text, "."); len(strings.TrimRight(fraction, "0")) > c.maxDecimals {
		return camtAmount{}, invalidParam("currency", "", fmt.Sprintf("is required, because %s %s %s has more than the %d decimals of "+
			"that currency, and some importers would round it; pass currency=%[3]s to write it anyway", what, text, c.Symbol, c.maxDecimals))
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
func (c *camt) entry(ctx context.Context, l *query.StatementLine) (e camtEntry, err error) {
	e = camtEntry{Reference: l.EntryID, ServicerReference: l.EntryID, Side: "DBIT", Status: camtStatus{Code: "BOOK"},
		Booked: c.day(l.Time), Value: c.day(l.Time), Code: transactionCode(l), Information: c.description(ctx, l)}
	payer, payee := &c.Account, l.Counterparty
	if l.Credit() {
		e.Side, payer, payee = "CRDT", payee, payer
	}
	if e.Amount, err = c.amount(l.Amount, "payment "+l.ID+" of"); err != nil {
		return e, err
	}
	d := &e.Details
	*d = camtDetails{ServicerReference: l.EntryID, EndToEndID: "NOTPROVIDED", PaymentID: l.ID, UniqueType: "FI-UMSATZ-ID", UniqueID: l.EntryID,
		Instructed: e.Amount, Transferred: e.Amount, Remittance: remittance(l), Time: c.zone.rfc3339(l.Time)}
	if reference := l.ShownReference(); reference != "" && xmlText(reference) == reference { // escaped text could be too long
		d.EndToEndID = reference
	}
	d.Payer, d.PayerAccount = c.party(ctx, payer)
	d.Payee, d.PayeeAccount = c.party(ctx, payee)
	if d.Remittance == nil { // Odoo labels a line with this text in preference to the remittance information
		d.Information = e.Information
	}
	if c.version == "02" {
		e.Status = camtStatus{Text: "BOOK"}
	} else {
		d.Amount, d.Side = &e.Amount, e.Side
	}
	return e, nil
}

// description returns an entry's counterparty, references and memo on one line, because AqBanking reads no other
// element for the counterparty. The limits on those fields keep the line below ISO 20022's 500 characters.
func (c *camt) description(ctx context.Context, l *query.StatementLine) string {
	if l.Height == 0 {
		return "Opening balance"
	}
	line := "To " + c.partyName(ctx, l.Counterparty)
	if l.Credit() {
		line = "From " + c.partyName(ctx, l.Counterparty)
	}
	if words := strings.Fields(strings.Join(paymentTexts(l), " ")); len(words) > 0 {
		line += ": " + strings.Join(words, " ")
	}
	return line
}

// paymentTexts returns the reference, the hold's reference and the memo, without repetitions.
func paymentTexts(l *query.StatementLine) []string {
	return slices.Compact([]string{l.Reference, l.HoldReference, l.Memo})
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

// remittance returns the payment's texts, split into lines of the allowed length.
func remittance(l *query.StatementLine) *camtRemittance {
	var lines []string
	for _, text := range paymentTexts(l) {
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
