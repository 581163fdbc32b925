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
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/internal/currency"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/contenthash"
)

// This file maps a statement to ISO 20022 camt.053. camtamounts.go has the rounding, and camtxml.go has the XML.
// docs/reference/statement-formats.md specifies the mapping.

// Limits of text in ISO 20022.
const (
	isoTextChars        = 140 // in one line of remittance information
	isoInformationChars = 500 // in additional information
)

// camt is a statement in camt.053.
type camt struct {
	statementFile
	version  string // 02 or 08
	currency string
	iban     string // replaces the account ID; empty by default
	network  *query.Status

	mayRound         bool // the request names the currency
	currencyDecimals int  // as from currency.Decimals; the limit on an amount's decimals, unless mayRound is set
	// rounded is set by head if a balance or a payment does not fit. Otherwise the statement adds up without
	// adjustments, and omits any that the balances between its entries would cause.
	rounded bool
}

func (s *server) statementCamt(ctx context.Context, in *struct {
	StatementParams
	LastBlockParam
	Version  string `query:"version" enum:"02,08" default:"08" doc:"The version of camt.053.001"`
	Currency string `query:"currency" pattern:"^[A-Z]{3}$" example:"EUR" doc:"The currency code to write. Defaults to the symbol of the asset, or else of a deposit asset's reserve asset, if that is an ISO 4217 code, and otherwise to XXX, which has no decimals. Required if an amount has more decimals than the default or more than 18 digits, or if the default would be XXX and the symbol has three letters"`
	IBAN     string `query:"iban" pattern:"^[A-Z0-9]{15,34}$" example:"DE89370400440532013000" doc:"An IBAN to write instead of the account ID, for importers that recognise an account only by its IBAN"`
}) (*huma.StreamResponse, error) {
	if err := addressbook.CheckIBAN(in.IBAN); in.IBAN != "" && err != nil {
		return nil, invalidParam("iban", in.IBAN, err.Error())
	}
	f, err := s.statementFile(ctx, in.StatementParams, in.LastBlockParam)
	if err != nil {
		return nil, err
	}
	c := &camt{statementFile: f, version: in.Version, mayRound: in.Currency != "", iban: in.IBAN}
	c.currency = cmp.Or(in.Currency, defaultCurrency(f.Statement))
	if c.currencyDecimals = currency.Decimals(c.currency); c.currencyDecimals < 0 && in.Currency == "" {
		return nil, c.needsCurrency(f.Symbol + " is not an ISO 4217 code, and some importers would reject it")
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

// head returns everything that precedes the entries. It reads all lines, so that a statement that needs the currency
// parameter is rejected before any of it is sent.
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
	if h.Summary, err = c.summary(lines); err != nil {
		return h, err
	}
	if c.rounded {
		h.Information = fmt.Sprintf("Amounts are limited to %d decimals and %d digits. Exact balances: opening %s, closing %s, available %s.",
			isoDecimals, isoDigits, c.exact(c.Opening.Total), c.exact(c.Closing.Total), c.exact(c.Closing.Available))
	}
	return h, nil
}

// isoAccount identifies an account by its address in base32, which has 32 characters. ISO 20022 allows 34, and the
// usual form has 42. In a deposit asset, the statement's own account is identified by a hash that includes the asset,
// because importers would otherwise merge a customer's deposits at two banks.
func (c *camt) isoAccount(a crypto.Address) *camtAccount {
	id := a[:]
	switch {
	case a == c.Account && c.iban != "":
		return &camtAccount{IBAN: c.iban, Name: accountName(a)}
	case a == c.Account && c.ReserveSymbol != "":
		hash := crypto.Keccak256(slices.Concat(a[:], c.Asset[:]))
		id = hash[:len(a)]
	}
	return &camtAccount{Other: &camtAccountID{base32.StdEncoding.EncodeToString(id), "TALLYSTICK"}, Name: accountName(a)}
}

// accountName has a prefix, because some importers would read a bare address as a hexadecimal number.
func accountName(a crypto.Address) string { return "Account " + a.String() }

func (c *camt) account(ctx context.Context) *camtAccount {
	a := c.isoAccount(c.Account)
	a.Currency = c.currency
	a.Name = c.Account.String() + " " + c.Symbol
	a.Owner = &camtParty{Name: c.partyName(ctx, &c.Account)}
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
		if err := c.check(amount, "the balance"); err != nil {
			return nil, err
		}
		list[i].Side, list[i].Amount = "CRDT", c.amount(isoFloor(bigAmount(amount), c.Decimals))
	}
	return list, nil
}

// camt.day returns the date of a balance or an entry. The schemas also allow a time there, but not all importers do.
func (c *camt) day(at uint64) string { return c.zone.At(at).Format(time.DateOnly) }

// entryTotal is the number and the sum of some entries.
type entryTotal struct {
	count int
	sum   big.Int
}

type entryTotals struct{ all, credits, debits entryTotal }

func (t *entryTotals) add(b booking) {
	side := &t.debits
	if b.credit {
		side = &t.credits
	}
	for _, total := range []*entryTotal{&t.all, side} {
		total.count++
		total.sum.Add(&total.sum, b.amount)
	}
}

// summary counts and adds up the entries, and checks every payment's amount.
func (c *camt) summary(lines statementLines) (camtSummary, error) {
	var payments, withAdjustments entryTotals
	for b, err := range c.bookings(lines) {
		if err != nil {
			return camtSummary{}, err
		}
		if err := c.check(b.line.Amount, "payment "+b.line.ID+" of"); err != nil {
			return camtSummary{}, err
		}
		withAdjustments.add(b)
		if b.adjustment == 0 {
			payments.add(b)
		}
	}
	t := &payments
	if c.rounded {
		t = &withAdjustments
	}
	return camtSummary{c.total(&t.all), c.total(&t.credits), c.total(&t.debits)}, nil
}

// camt.total omits a sum that is too long, because sums are optional.
func (c *camt) total(t *entryTotal) camtTotal {
	if sum, ok := c.decimal(&t.sum); ok {
		return camtTotal{t.count, sum}
	}
	return camtTotal{Count: t.count}
}

// camt.check records whether an amount must be rounded. If the request names no currency, it rejects an amount that
// the statement or an importer would round. `what` precedes the amount in the message.
func (c *camt) check(a ledger.Amount, what string) error {
	text, fits := isoDecimal(bigAmount(a), c.Decimals)
	_, fraction, _ := strings.Cut(text, ".")
	switch {
	case c.mayRound:
		c.rounded = c.rounded || !fits
	case len(strings.TrimRight(fraction, "0")) > c.currencyDecimals:
		return c.needsCurrency(fmt.Sprintf("%s %s has more than the %d decimals of the default currency %s, and some importers would round it",
			what, c.exact(a), c.currencyDecimals, c.currency))
	case !fits:
		return c.needsCurrency(fmt.Sprintf("%s %s has more than the %d digits that camt.053 allows, and must be rounded down", what, c.exact(a), isoDigits))
	}
	return nil
}

// needsCurrency returns a 422 problem that asks for the currency parameter.
func (c *camt) needsCurrency(reason string) error {
	advice := "currency=" + c.currency + " to write it anyway"
	if c.Currency() == "" {
		advice = "the currency in which you book this asset, such as currency=EUR, or " + advice
	}
	return invalidParam("currency", "", "is required, because "+reason+"; pass "+advice)
}

// camt.amount converts a number of smallest units that is within ISO 20022's limits.
func (c *camt) amount(units *big.Int) camtAmount {
	text, _ := c.decimal(units)
	return camtAmount{Currency: c.currency, Value: text}
}

// camt.decimal is like isoDecimal, but adds no zeros to a currency without decimals, because ISO 20022 forbids them.
func (c *camt) decimal(units *big.Int) (text string, ok bool) {
	text, ok = isoDecimal(units, c.Decimals)
	if c.currencyDecimals == 0 && strings.Contains(text, ".") {
		text = strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
	}
	return text, ok
}

// camt.exact formats an amount with all its digits and the asset's symbol.
func (c *camt) exact(a ledger.Amount) string {
	text, _ := isoDecimal(bigAmount(a), c.Decimals)
	return describe.WithSymbol(text, c.Symbol)
}

// camt.entry converts a payment or an adjustment.
func (c *camt) entry(ctx context.Context, b booking) camtEntry {
	l, id := b.line, b.line.EntryID
	if b.adjustment > 0 {
		id += "-r" + strconv.Itoa(b.adjustment)
	}
	e := camtEntry{Reference: id, ServicerReference: id, Amount: c.amount(b.amount), Side: "DBIT", Status: camtStatus{Code: "BOOK"},
		Booked: c.day(l.Time), Value: c.day(l.Time), Code: transactionCode(b)}
	if b.credit {
		e.Side = "CRDT"
	}
	d := &e.Details
	*d = camtDetails{ServicerReference: id, EndToEndID: "NOTPROVIDED", PaymentID: l.ID, UniqueType: "FI-UMSATZ-ID", UniqueID: id,
		Instructed: e.Amount, Transferred: e.Amount, Time: c.zone.rfc3339(l.Time)}
	if b.adjustment > 0 {
		e.Information = fmt.Sprintf("Adjustment after %s, not a payment: camt.053 limits amounts and balances to %d digits", l.EntryID, isoDigits)
	} else {
		c.describePayment(ctx, &e, b)
	}
	if d.Remittance == nil { // Odoo labels a line with this text in preference to the remittance information
		d.Information = e.Information
	}
	if c.version == "02" {
		e.Status = camtStatus{Text: "BOOK"}
	} else {
		d.Amount, d.Side = &e.Amount, e.Side
	}
	return e
}

// describePayment adds a payment's parties and texts to its entry.
func (c *camt) describePayment(ctx context.Context, e *camtEntry, b booking) {
	l, d := b.line, &e.Details
	payer, payee := &c.Account, l.Counterparty
	if l.Credit() {
		payer, payee = payee, payer
	}
	d.Parties = &camtParties{}
	d.Parties.Payer, d.Parties.PayerAccount = c.party(ctx, payer)
	d.Parties.Payee, d.Parties.PayeeAccount = c.party(ctx, payee)
	if s := l.Settled; s != nil {
		first, _ := c.party(ctx, &s.Payer)
		last, _ := c.party(ctx, &s.Payee)
		d.Parties.UltimatePayer, d.Parties.UltimatePayee = &first, &last
	}
	if reference := l.ShownReference(); reference != "" && xmlText(reference) == reference { // escaped text could be too long
		d.EndToEndID = reference
	}
	d.Remittance, e.Information = remittance(l), c.description(ctx, l)
	if b.amount.Cmp(bigAmount(l.Amount)) != 0 {
		// The amount is first, so that a payer's text can neither imitate it nor push it beyond the limit.
		text := []rune("Exact amount " + c.exact(l.Amount) + ". " + e.Information)
		e.Information = string(text[:min(len(text), isoInformationChars)])
	}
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
	if s := l.Settled; s != nil {
		return fmt.Sprintf("%s: reserves for %s from %s to %s", line, s.ID, c.partyName(ctx, &s.Payer), c.partyName(ctx, &s.Payee))
	}
	if words := strings.Fields(strings.Join(paymentTexts(l), " ")); len(words) > 0 {
		line += ": " + strings.Join(words, " ")
	}
	return line
}

// paymentTexts returns the reference, the hold's reference and the memo, without repetitions. It omits the tag of an
// idempotency key, because importers match these texts with invoices.
func paymentTexts(l *query.StatementLine) (texts []string) {
	for _, text := range []string{l.Reference, l.HoldReference, WithoutTag(l.Memo)} {
		if !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return texts
}

// WithoutTag returns a memo without the tag of an idempotency key.
func WithoutTag(memo string) string {
	for contenthash.HasTag(memo) {
		memo = strings.TrimSuffix(memo[:strings.LastIndex(memo, contenthash.TagPrefix)], " ")
	}
	return memo
}

// transactionCode returns the ISO 20022 bank transaction code of an entry.
func transactionCode(b booking) camtCode {
	l, kind := b.line, b.line.Type
	debit := "ICDT"  // issued credit transfer
	credit := "RCDT" // received credit transfer
	subFamily := "BOOK"
	switch {
	case b.adjustment > 0:
		debit = "MDOP"
		credit = "MCOP"
		subFamily = "ADJT"
		kind = "adjustment"
	case l.Counterparty == nil || l.Type == ledger.EventClawback.Name():
		debit = "MDOP"
		credit = "MCOP"
		subFamily = "OTHR"
	case l.DirectDebit:
		// The payee issues a direct debit, and the payer receives it.
		debit = "RDDT"
		credit = "IDDT"
		subFamily = "PMDD"
	case l.Settled != nil:
		subFamily = "FICT" // between financial institutions
	case l.Conversion != nil:
		subFamily = "DMCT" // domestic, whereas BOOK is within one bank
	}
	code := camtCode{Domain: "PMNT", Family: debit, SubFamily: subFamily, Type: kind, Issuer: "TALLYSTICK"}
	if b.credit {
		code.Family = credit
	}
	return code
}

// remittance returns the payment's texts, split into lines of the allowed length. A transfer of reserves has none, because
// the memo is the customer's.
func remittance(l *query.StatementLine) *camtRemittance {
	if l.Settled != nil {
		return nil
	}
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
