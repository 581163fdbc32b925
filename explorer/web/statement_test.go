//go:build long

package web

import (
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// lines returns a page's table rows, each as a map from label to cell text.
func lines(t *testing.T, page string) (rows []map[string]string) {
	t.Helper()
	document, err := html.Parse(strings.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	for tr := range document.Descendants() {
		if tr.Data != "tr" {
			continue
		}
		row := map[string]string{}
		for td := range tr.ChildNodes() {
			var text strings.Builder
			for n := range td.Descendants() {
				if n.Type == html.TextNode {
					text.WriteString(n.Data)
				}
			}
			for _, a := range td.Attr {
				if a.Key == "data-label" {
					row[a.Val] = text.String()
				}
			}
		}
		if len(row) > 0 {
			rows = append(rows, row)
		}
	}
	return rows
}

// amountOf parses an amount from a page. An empty string is 0.
func amountOf(t *testing.T, text string) *big.Rat {
	t.Helper()
	r, ok := new(big.Rat).SetString("0" + strings.Trim(strings.ReplaceAll(text, ",", ""), "+− "))
	if !ok {
		t.Fatalf("%q is no amount", text)
	}
	return r
}

// held returns a chain on which alice makes payments and a hold, which is partly captured and then released.
func held(t *testing.T) *explorertest.Chain {
	chain := explorertest.New(t, 62)
	alice := ledgertest.Address("alice")
	bob := ledgertest.Address("bob")
	coin := chain.Network().Settlement
	pay := func(reference string) *ledger.Tx {
		return chain.Sign("alice", &ledger.Transfer{
			Legs: []ledger.Leg{{From: alice, To: bob, Asset: coin, Amount: ledger.NewAmount(10), Reference: reference}},
		}, "Miete für März")
	}
	set := chain.Sign("alice", &ledger.CreateHold{From: alice, To: bob, Asset: coin, Amount: ledger.NewAmount(500), Expiry: chain.At(0).Time + 100_000}, "")
	hold := chain.Network().HoldID(alice, set.Nonce, 0)
	chain.Block(pay("0001234"), set)
	chain.Block(chain.Sign("bob", &ledger.CaptureHold{Hold: hold, Amount: ledger.NewAmount(200), Reference: "0001234"}, ""), pay("other"))
	chain.Block(chain.Sign("bob", &ledger.ReleaseHold{Hold: hold}, ""), pay("other"))
	for h := ledger.Height(1); h <= chain.Top(); h++ {
		for i, r := range chain.At(h).Results {
			if r.Code != ledger.Applied {
				t.Fatalf("transaction %d of block %d: %s", i, h, r.Code)
			}
		}
	}
	return chain
}

// Each line's total is the previous total plus credits minus debits.
func TestStatementWithHoldsHasCorrectRunningBalances(t *testing.T) {
	pages := newPages(indextest.Indexed(t, explorertest.SQLite(t), held(t)))
	account := "/accounts/" + ledgertest.Address("alice").String()
	newest := lines(t, get(pages, account+"?asset=COIN").Body.String())
	newest = slices.DeleteFunc(newest, func(row map[string]string) bool { return row["Balance"] == "" })
	sheet := get(pages, account+"/statement?asset=COIN").Body.String()
	oldest := lines(t, sheet)
	if len(oldest) != 7 || len(newest) != 7 { // the genesis balance, three payments, and three hold events
		t.Fatalf("%d and %d lines, want 7", len(newest), len(oldest))
	}
	total := new(big.Rat)
	for i, row := range oldest {
		if fmt.Sprint(row) != fmt.Sprint(newest[len(newest)-1-i]) {
			t.Errorf("line %d is %v on one page and %v on the other", i, row, newest[len(newest)-1-i])
		}
		total.Sub(total.Add(total, amountOf(t, row["In"])), amountOf(t, row["Out"]))
		if got := amountOf(t, row["Balance"]); got.Cmp(total) != 0 {
			t.Errorf("%s: the total is %s, want %s", row["Description"], row["Balance"], total.FloatString(18))
		}
	}
	last := oldest[len(oldest)-1]
	for _, want := range []string{"<dt>Balance so far</dt><dd>" + last["Balance"], "<dt>Available so far</dt><dd>" + last["Available"]} {
		if !strings.Contains(sheet, want) {
			t.Errorf("the sheet has no %s", want)
		}
	}
	if strings.Count(sheet, "Miete für März") != 3 {
		t.Error("memos are missing")
	}
	if middle := oldest[2]; middle["Balance"] == middle["Available"] {
		t.Errorf("while a hold stands all is available: %v", middle)
	}
}

// The printable statement includes every line, even beyond the query's page limit. If reading fails partway, the
// statement is marked incomplete.
func TestPrintableStatementIsComplete(t *testing.T) {
	chain, db := explorertest.New(t, 65), explorertest.SQLite(t).Open(t)
	alice := ledgertest.Address("alice")
	leg := ledger.Leg{From: alice, To: ledgertest.Address("bob"), Asset: chain.Network().Settlement, Amount: ledger.NewAmount(1)}
	chain.Block(chain.Sign("alice", &ledger.Transfer{Legs: slices.Repeat([]ledger.Leg{leg}, query.MaxLimit+1)}, ""))
	indextest.Update(t, db, chain)
	pages, path := newPages(query.New(db, nil)), "/accounts/"+alice.String()+"/statement?asset=COIN"
	sheet := get(pages, path+"&complete=1").Body.String()
	paged := strings.Join(allPages(t, pages, path), "")
	if fmt.Sprint(lines(t, paged)) != fmt.Sprint(lines(t, sheet)) || strings.Count(paged, "End of statement") != 1 {
		t.Error("the pages differ from the complete statement")
	}
	for _, want := range []string{
		"End of statement: 1,002 movements", `href="/payments/P1-1-1000"`, "<dt>Total out (1,001)</dt><dd>−0.000000000000001001<",
	} {
		if !strings.Contains(sheet, want) {
			t.Errorf("the statement lacks %s", want)
		}
	}
	if rows := strings.Count(sheet, `data-label="Balance"`); rows != 1002 {
		t.Errorf("the statement has %d rows", rows)
	}
	failing := &statementSheet{log: slog.New(slog.DiscardHandler), lines: func(yield func(*query.StatementLine, error) bool) {
		_ = yield(&query.StatementLine{}, nil) && yield(nil, io.ErrUnexpectedEOF)
	}}
	if rows := slices.Collect(failing.Lines()); len(rows) != 1 || failing.Complete {
		t.Errorf("after a failure, %d rows are shown, and Complete is %t", len(rows), failing.Complete)
	}
}

func TestTotalsUseTheSameNumberFormatAsSingleAmounts(t *testing.T) {
	for _, decimals := range []uint8{0, 1, 2, 6, 18} {
		asset := query.AssetRef{Decimals: decimals}
		for _, a := range []ledger.Amount{{}, ledger.NewAmount(5), ledger.NewAmount(1_200_000_000), ledger.MaxAmount} {
			if got, want := shownTotal(a.String(), asset), describe.Decimal(a, decimals); got != want {
				t.Errorf("%s with %d decimals is %s, want %s", a, decimals, got, want)
			}
		}
	}
}

func TestReferenceFilterCombinesWithOtherFilters(t *testing.T) {
	chain := held(t)
	pages := newPages(indextest.Indexed(t, explorertest.SQLite(t), chain))
	for filters, want := range map[string]int{
		"": 2, "&kind=transfer": 1, "&kind=captureHold": 1, "&kind=issue": 0, "&result=refused": 0, "&result=applied": 2,
		"&account=" + ledgertest.Address("alice").String(): 2, "&account=" + ledgertest.Address("alice").String() + "&kind=transfer": 1,
		"&account=" + url.QueryEscape(`"https://etherscan.io/address/`+ledgertest.Address("alice").String()+`", `): 2,
		"&account=" + ledgertest.Address("carol").String():                                                         0, "&to=2020-01-01": 0,
	} {
		if rows := lines(t, get(pages, "/transactions?reference=0001234"+filters).Body.String()); len(rows) != want {
			t.Errorf("%q leaves %d lines, want %d", filters, len(rows), want)
		}
	}
}

// Submitting a form preserves the filters for which it has no input.
func TestFormsPreserveActiveFiltersInHiddenInputs(t *testing.T) {
	pages := newPages(indextest.Indexed(t, explorertest.SQLite(t), held(t)))
	alice := ledgertest.Address("alice").String()
	for path, filters := range map[string]url.Values{
		"/holds": {"account": {alice}}, "/assets": {"issuer": {alice}}, "/accounts": {"member": {alice}}, "/proposals": {"proposer": {alice}},
		"/blocks": {"proposer": {alice}}, "/transactions": {"account": {alice}}, "/accounts/" + alice: {"asset": {"COIN"}, "at": {"2027-01-15"}},
	} {
		page := get(pages, path+"?"+filters.Encode()).Body.String()
		for name, values := range filters {
			if !strings.Contains(page, fmt.Sprintf(`<input type="hidden" name="%s" value="%s">`, name, values[0])) {
				t.Errorf("%s forgets %s", path, name)
			}
		}
	}
}

func TestRefusedTransactionShowsTimeAndDecimalAmounts(t *testing.T) {
	chain := explorertest.New(t, 63)
	alice, bob := ledgertest.Address("alice"), ledgertest.Address("bob")
	set := chain.Sign("alice", &ledger.CreateHold{
		From:   alice,
		To:     bob,
		Asset:  chain.Network().Settlement,
		Amount: ledger.NewAmount(5),
		Expiry: chain.At(0).Time + 100_000,
	}, "")
	chain.Block(set)
	tx := chain.Sign("carol", &ledger.CaptureHold{Hold: chain.Network().HoldID(alice, set.Nonce, 0), Amount: ledger.NewAmount(5)}, "")
	b := chain.Block(tx)
	w := get(newPages(indextest.Indexed(t, explorertest.SQLite(t), chain)), "/transactions/"+tx.Hash.String())
	_, verdict, _ := strings.Cut(w.Body.String(), "<strong>Refused</strong>")
	verdict, _, _ = strings.Cut(verdict, "</p>")
	if w.Code != http.StatusOK || !strings.Contains(verdict, machineTime(uint64(b.Time))) {
		t.Errorf("%d: the verdict has no time: %s", w.Code, verdict)
	}
	if !strings.Contains(w.Body.String(), "0.000000000000000005 COIN") || strings.Contains(w.Body.String(), "smallest units") {
		t.Error("the amount is in smallest units")
	}
}

// If the requested period has not ended, the statement shows "Balance so far" instead of a closing balance.
func TestStatementOfAnUnfinishedPeriodHasNoClosingBalance(t *testing.T) {
	chain, _, _ := days(t) // 2027-01-15 to 17
	reader := indextest.Indexed(t, explorertest.SQLite(t), chain)
	pages, rest := newPages(reader), api.New(api.Options{Queries: reader})
	account := "/accounts/" + ledgertest.Address("alice").String()
	newest := uint64(chain.At(chain.Top()).Time)
	for _, c := range []struct{ to, page, row, file string }{
		{"2027-01-16", "<dt>Closing balance</dt>", "2027-01-16T23:59:59Z,,,closing balance,", "2027-01-16"},
		{"2027-01-31", "<dt>Balance so far</dt>", machineTime(newest) + ",,,balance so far,", strings.ReplaceAll(machineTime(newest), ":", "")},
	} {
		for _, path := range []string{account, account + "/statement"} {
			page := get(pages, path+"?asset=COIN&from=2027-01-15&to="+c.to).Body.String()
			if !strings.Contains(page, c.page) || strings.Contains(page, "The period has not ended") != strings.Contains(c.page, "so far") {
				t.Errorf("%s to %s does not say %s", path, c.to, c.page)
			}
		}
		file := get(rest, "/api/v1"+account+"/statement.csv?asset=COIN&spreadsheet=true&firstDay=2027-01-15&lastDay="+c.to)
		if name := file.Header().Get("Content-Disposition"); !strings.HasSuffix(name, `-COIN-from-2027-01-15-to-`+c.file+`.csv"`) {
			t.Errorf("to %s the file is called %s", c.to, name)
		}
		rows := strings.Split(strings.TrimSpace(file.Body.String()), "\r\n")
		if last := rows[len(rows)-1]; !strings.HasPrefix(last, c.row) {
			t.Errorf("to %s the last line is %q, want %q", c.to, last, c.row)
		}
	}
}

// The statement shows who clawed the funds back. Its printable version also has the asset's name and the statement's
// date.
func TestStatementIdentifiesAClawback(t *testing.T) {
	chain := explorertest.New(t, 64)
	alice, issuer := ledgertest.Address("alice"), ledgertest.Address("issuer")
	var bond crypto.Address
	for key, value := range chain.State(0) {
		if id, ok := strings.CutPrefix(key, "asset/"); ok {
			if a, err := ledger.DecodeAsset(value); err == nil && a.Symbol == "BOND" {
				bond = crypto.Address([]byte(id))
			}
		}
	}
	b := chain.Block(chain.Sign("issuer", &ledger.Clawback{
		Asset:     bond,
		From:      alice,
		To:        issuer,
		Amount:    ledger.NewAmount(7),
		Reason:    7,
		Reference: "order",
	}, ""))
	if b.Results[0].Code != ledger.Applied {
		t.Fatal(b.Results[0].Code)
	}
	pages := newPages(indextest.Indexed(t, explorertest.SQLite(t), chain))
	for account, want := range map[crypto.Address]string{alice: "clawback to ", issuer: "clawback from "} {
		page := get(pages, "/accounts/"+account.String()+"/statement?asset=BOND").Body.String()
		rows := lines(t, page)
		if what := rows[len(rows)-1]["Description"]; !strings.HasPrefix(what, want) {
			t.Errorf("a clawback is %q, want %q", what, want)
		}
		if !strings.Contains(page, "Bond, regulated") || !strings.Contains(page, "Generated <time") {
			t.Error("the sheet has no name of the asset, or no date")
		}
	}
}
