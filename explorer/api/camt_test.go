package api

import (
	"encoding/base32"
	"encoding/xml"
	"fmt"
	"math/big"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/backofficetest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// october holds the query parameters for October 2025 in Berlin, the month in which daylight saving time ends.
const october = "&firstDay=2025-10-01&lastDay=2025-10-31&timeZone=Europe/Berlin"

var aliceCamt = Prefix + "/accounts/" + ledgertest.Address("alice").String() + "/statement.xml?asset="

// backOffice returns an API harness that serves the sample chain from package backofficetest.
func backOffice(t *testing.T) *harness {
	return &harness{API: New(Options{Queries: indextest.Indexed(t, explorertest.SQLite(t), backofficetest.New(t).Chain)})}
}

type camtDocument struct {
	XMLName   xml.Name
	Statement struct {
		ID          string        `xml:"Id"`
		Period      camtPeriod    `xml:"FrToDt"`
		Account     camtAccount   `xml:"Acct"`
		Balances    []camtBalance `xml:"Bal"`
		Summary     camtSummary   `xml:"TxsSummry"`
		Entries     []camtEntry   `xml:"Ntry"`
		Information string        `xml:"AddtlStmtInf"`
	} `xml:"BkToCstmrStmt>Stmt"`
}

func (h *harness) camt(t *testing.T, parameters string) (d camtDocument) {
	t.Helper()
	w := h.get(aliceCamt + parameters)
	if err := xml.Unmarshal(w.Body.Bytes(), &d); w.Code != http.StatusOK || err != nil {
		t.Fatalf("%s: %d %s (%v)", parameters, w.Code, w.Body, err)
	}
	return d
}

func (d camtDocument) balances() (text string) {
	for _, b := range d.Statement.Balances {
		text += fmt.Sprintf("%s %s %s %s; ", b.Type, b.Amount.Value, b.Amount.Currency, b.Day)
	}
	return text
}

func TestCamtStatementListsTheEntriesOfTheRequestedMonth(t *testing.T) {
	h, alice := backOffice(t), ledgertest.Address("alice")
	for _, version := range []string{"02", "08"} {
		d := h.camt(t, "EUR&version="+version+october)
		s := d.Statement
		if want := "OPBD 49989.00 EUR 2025-10-01; CLBD 49691.05 EUR 2025-10-31; CLAV 49391.05 EUR 2025-10-31; "; d.balances() != want {
			t.Errorf("the balances are %s, want %s", d.balances(), want)
		}
		if want := (camtPeriod{"2025-10-01T00:00:00+02:00", "2025-10-31T23:59:59+01:00"}); s.Period != want {
			t.Errorf("the period is %v", s.Period)
		}
		if want := (camtSummary{camtTotal{9, "5307.95"}, camtTotal{2, "2505.00"}, camtTotal{7, "2802.95"}}); s.Summary != want {
			t.Errorf("the summary is %v", s.Summary)
		}
		var got []string
		for _, e := range s.Entries {
			got = append(got, strings.Join([]string{e.Reference, e.Side, e.Amount.Value, e.Details.EndToEndID, e.Booked}, " "))
		}
		if want := []string{
			"P3-1-0-in CRDT 2500.00 OCTOBER-FIRST 2025-10-01", "P5-1-0-heldOut DBIT 650.25 ORDER-7 2025-10-09",
			"P7-1-0-out DBIT 1000.00 SALARY 2025-10-20", "P7-1-1-out DBIT 1000.00 SALARY 2025-10-20",
			"P7-2-0-out DBIT 5.00 SELF 2025-10-20", "P7-2-0-in CRDT 5.00 SELF 2025-10-20",
			"P8-1-0-out DBIT 30.00 SUMMER-TIME 2025-10-26", "P9-1-0-out DBIT 40.00 WINTER-TIME 2025-10-26",
			"P11-1-0-out DBIT 77.70 OCTOBER-LAST 2025-10-31",
		}; !slices.Equal(got, want) {
			t.Errorf("the entries are\n%s", strings.Join(got, "\n"))
		}
		address, err := base32.StdEncoding.DecodeString(s.Account.Other.ID)
		if err != nil || string(address) != string(alice[:]) || !strings.HasSuffix(d.XMLName.Space, "camt.053.001."+version) {
			t.Errorf("the account is %s (%v), and the namespace is %s", s.Account.Other.ID, err, d.XMLName.Space)
		}
		if again, other := h.camt(t, "EUR"+october), h.camt(t, "GOLD&currency=XAU"+october); again.Statement.ID != s.ID || other.Statement.ID == s.ID {
			t.Errorf("the IDs are %s, %s and, for another asset, %s", s.ID, again.Statement.ID, other.Statement.ID)
		}
	}
}

func TestCamtExportValidatesParametersAndFormatsValues(t *testing.T) {
	h := backOffice(t)
	const newest = " 2025-11-30; "
	for parameters, want := range map[string]string{
		"USDT18&currency=XXX&firstDay=2025-11-01&lastDay=2025-11-30": "OPBD 0 XXX 2025-11-01; ITBD 1.23456 XXX" + newest + "ITAV 1.23456 XXX" + newest,
		"USDT18&currency=USD" + october:                              "OPBD 0.00 USD 2025-10-01; CLBD 0.00 USD 2025-10-31; CLAV 0.00 USD 2025-10-31; ",
	} {
		if got := h.camt(t, parameters).balances(); got != want {
			t.Errorf("%s: the balances are %s, want %s", parameters, got, want)
		}
	}
	for parameters, want := range map[string]string{
		"USDT18":                                  "the balance 1.23456 USDT18 has more than the 0 decimals of the default currency XXX",
		"EUR&iban=DE00370400440532013000":         "check digits",
		"EUR&firstDay=2999-01-01":                 "the period has not begun",
		"EUR&from=2025-10-01&to=2025-10-01T00:00": "must be later",
		"EUR&currency=EURO":                       "currency",
		"EUR&period=lastMonth" + october:          "cannot be combined",
	} {
		if w := h.get(aliceCamt + parameters); w.Code != http.StatusUnprocessableEntity || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s", parameters, w.Code, w.Body)
		}
	}
	entries := h.camt(t, "EUR&firstDay=2025-11-05").Statement.Entries
	for i, want := range [][2]string{
		{explorertest.HostileReference, explorertest.HostileReference + "]]><!-- &amp; <?xml ?>\n=1+1;@x"},
		{strings.Repeat("R", 35), strings.Repeat("R", 35) + strings.Repeat("m", 256)},
		{"NOTPROVIDED", strings.Repeat("[U+FFFF]", 11) + strings.Repeat("[U+FFFE]", 85)},
	} {
		d := entries[i].Details
		tooLong := slices.ContainsFunc(d.Remittance.Lines, func(line string) bool { return len(line) > 140 })
		if got := [2]string{d.EndToEndID, strings.Join(d.Remittance.Lines, "")}; got != want || tooLong {
			t.Errorf("entry %d has the reference %q and the text %q", i, d.EndToEndID, d.Remittance.Lines)
		}
	}
}

// Accounting software rejects unknown currency codes, and rounds amounts to the currency's decimals. If the default
// currency would cause either problem, the export must fail and ask for a currency.
func TestCamtExportFailsIfTheDefaultCurrencyCannotRepresentTheAmounts(t *testing.T) {
	alice := ledgertest.Address("alice")
	chain := explorertest.NewOf(t, 1, func(g *ledger.Genesis) {
		for symbol, cents := range map[string]uint64{"GLD": 1200, "USDC": 1200, "EURC": 1254, "JPY": 1254, "KRW": 1200, "KWD": 1254} {
			g.Assets = append(g.Assets, ledger.GenesisAsset{Symbol: symbol, Name: symbol, Decimals: 2, Issuer: ledgertest.Address("issuer")})
			g.Balances = append(g.Balances, ledger.GenesisBalance{Account: alice, Symbol: symbol, Amount: ledger.NewAmount(cents)})
		}
	})
	h := &harness{API: New(Options{Queries: indextest.Indexed(t, explorertest.SQLite(t), chain)})}
	for parameters, want := range map[string]string{
		"GLD": "not an ISO 4217 code", "EURC": "such as currency=EUR", "USDC": `Ccy="XXX">12<`, "JPY": "pass currency=JPY",
		"KRW": `Ccy="KRW">12<`, "KRW&currency=KRW": `Ccy="KRW">12<`,
		"KWD": `Ccy="KWD">12.54<`, "EURC&currency=EUR": `Ccy="EUR">12.54<`,
		"GLD&currency=GLD": `Ccy="GLD">12.00<`, "JPY&currency=JPY": `Ccy="JPY">12.54<`,
	} {
		w := h.get(aliceCamt + parameters)
		if !strings.Contains(w.Body.String(), want) || (w.Code == http.StatusOK) != strings.HasPrefix(want, "Ccy") {
			t.Errorf("%s: %d %.400s", parameters, w.Code, w.Body)
		}
	}
}

// The expected XML elements are those that three camt.053 importers read: genkgo/camt, Odoo's OCA parser and AqBanking.
func TestCamtStatementHasTheElementsThatAccountingSoftwareReads(t *testing.T) {
	h, carol := backOffice(t), "Account "+ledgertest.Address("carol").String()
	for version, party := range map[string]string{"02": "<Nm>%s</Nm>", "08": "<Pty><Nm>%s</Nm></Pty>"} {
		file := regexp.MustCompile(`>\s+<`).ReplaceAllString(h.get(aliceCamt+"EUR&timeZone=Europe/Berlin&version="+version).Body.String(), "><")
		for _, want := range []string{
			"<BookgDt><Dt>2025-10-01</Dt></BookgDt>", "<AccptncDtTm>2025-10-01T00:00:00+02:00<", `<TxAmt><Amt Ccy="EUR">2500.00<`,
			"<Dbtr>" + fmt.Sprintf(party, carol), "<Dbtr>" + fmt.Sprintf(party, "EUR issuer"),
			"<Ownr><Nm>Account " + ledgertest.Address("alice").String(), "<AddtlNtryInf>From " + carol + ": OCTOBER-FIRST<",
			"<AddtlTxInf>From EUR issuer<",
		} {
			if !strings.Contains(file, want) {
				t.Errorf("version %s lacks %s", version, want)
			}
		}
		if strings.Contains(file, "<DtTm>") || strings.Count(file, "<AddtlTxInf>") != 1 {
			t.Errorf("version %s has a time instead of a date, or AddtlTxInf hides a reference", version)
		}
	}
}

func TestCamtRemittanceTextHasNoIdempotencyTagAndNoRepetition(t *testing.T) {
	tag := fmt.Sprintf("idem:%032x", 31)
	for _, c := range []struct {
		line query.StatementLine
		want string
	}{
		{query.StatementLine{Reference: "INV-31", Memo: tag}, "INV-31"},
		{query.StatementLine{Reference: "INV-31", Memo: "INV-31 " + tag}, "INV-31"},
		{query.StatementLine{Reference: "INV-31", HoldReference: "ORDER-7", Memo: "INV-31"}, "INV-31|ORDER-7"},
		{query.StatementLine{Reference: "INV-31", Memo: "INV-31"}, "INV-31"},
		{query.StatementLine{Memo: "March " + tag}, "March"},
		{query.StatementLine{Memo: "idem: as before"}, "idem: as before"},
	} {
		c.line.Height, c.line.Side = 1, "in"
		description := (&camt{statementFile: statementFile{Statement: &query.Statement{}}}).description(t.Context(), &c.line)
		if got := strings.Join(remittance(&c.line).Lines, "|"); got != c.want || !strings.HasSuffix(description, "issuer: "+strings.ReplaceAll(c.want, "|", " ")) {
			t.Errorf("the memo %q gives %q and %q, want %q", c.line.Memo, got, description, c.want)
		}
	}
}

// The default currency XXX allows no decimals, and the only fractional amount is on the statement's second page. The
// export must still fail with an error status before it sends any XML.
func TestCamtExportValidatesAllAmountsBeforeStreaming(t *testing.T) {
	books, alice := backofficetest.New(t), ledgertest.Address("alice")
	leg := ledger.Leg{From: alice, To: alice, Asset: books.Assets["USDT18"], Amount: ledger.NewAmount(1e18)}
	fraction := ledger.Leg{From: alice, To: ledgertest.Address("bob"), Asset: leg.Asset, Amount: ledger.NewAmount(23456e13)}
	books.Add("2025-11-30T20:00:00Z", ledger.Applied, books.Sign("alice", &ledger.Transfer{Legs: []ledger.Leg{fraction}}, ""))
	legs := slices.Repeat([]ledger.Leg{leg}, query.MaxLimit/2+1)
	legs[len(legs)-1].Amount = ledger.NewAmount(1e12)
	books.Add("2025-12-01T00:00:00Z", ledger.Applied, books.Sign("alice", &ledger.Transfer{Legs: legs}, ""))
	h := &harness{API: New(Options{Queries: indextest.Indexed(t, explorertest.SQLite(t), books.Chain)})}
	w := h.get(aliceCamt + "USDT18&firstDay=2025-12-01")
	if w.Code != http.StatusUnprocessableEntity || !strings.Contains(w.Body.String(), "payment P16-1-500 of 0.000001 USDT18 has more") {
		t.Errorf("%d %.300s", w.Code, w.Body)
	}
}

func TestAmountsAreFormattedForISO20022WithoutRounding(t *testing.T) {
	for _, c := range []struct {
		units    string
		decimals uint8
		text     string
		ok       bool
	}{
		{"0", 0, "0", true}, {"0", 18, "0.00", true}, {"120000", 2, "1200.00", true}, {"50", 1, "5.0", true},
		{"10", 6, "0.00001", true}, {"1", 6, "0.000001", false},
		{"999999999999999999", 0, "999999999999999999", true}, {"1000000000000000000", 0, "1000000000000000000", false},
		{"99999999999999999900", 2, "999999999999999999", true}, {"1234567890123456789", 5, "12345678901234.56789", false},
	} {
		units, _ := new(big.Int).SetString(c.units, 10)
		if text, ok := isoDecimal(units, c.decimals); text != c.text || ok != c.ok {
			t.Errorf("%s with %d decimals is %s, %t", c.units, c.decimals, text, ok)
		}
	}
}
