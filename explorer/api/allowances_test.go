package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// decode requests a path, validates the response against the OpenAPI document, and decodes it. If name is not empty, the
// request uses an API key that is restricted to that account.
func decode[T any](t *testing.T, h *harness, name, path, parameters string) (v T) {
	t.Helper()
	target := h.fill(Prefix+path, h.good()) + parameters
	w := h.get(target)
	if name != "" {
		w = getAs(t, h.API, ledgertest.Address(name), http.MethodGet, target)
	}
	h.check(t, Prefix+path, target, w)
	if err := json.Unmarshal(w.Body.Bytes(), &v); w.Code != http.StatusOK || err != nil {
		t.Fatalf("%s: %d %s (%v)", target, w.Code, w.Body, err)
	}
	return v
}

func TestAPIReportsAllowancesDirectDebitsAndKeyRecovery(t *testing.T) {
	m := explorertest.NewMandates(t)
	known := indextest.Known{"member": ledgertest.Address("m1").String(), "hash": m.Debits.Hash.String(), "asset": "EUR"}
	h := harnessOf(t, indextest.Indexed(t, explorertest.SQLite(t), m.Chain), known)
	for name, test := range map[string]func(*testing.T, *harness){
		"allowances": testAllowances, "payments": testCollectedPayments, "statements": testCollectedStatements,
		"partial": testPartialCollection, "memos": testPayeesMemos, "recovery": testRecovery,
	} {
		t.Run(name, func(t *testing.T) { test(t, h) })
	}
}

func testAllowances(t *testing.T, h *harness) {
	alice, bob := ledgertest.Address("alice").String(), ledgertest.Address("bob").String()
	list := decode[query.List[query.Allowance]](t, h, "bob", "/allowances", "?owner="+alice+"&spender="+bob).Items
	if len(list) != 1 || fmt.Sprintln(list[0].Remaining, list[0].Spent, list[0].Symbol, list[0].Decimals, list[0].Granted.Height) != "7000 3000 EUR 2 1\n" {
		t.Errorf("bob's mandate is %+v", list)
	}
	for name, want := range map[string]int{"": 4, "alice": 2, "bob": 1, "carol": 0, "dave": 3} {
		if got := decode[query.List[query.Allowance]](t, h, name, "/allowances", "").Items; len(got) != want {
			t.Errorf("%q gets %d allowances, want %d", name, len(got), want)
		}
	}
	if w := getAs(t, h.API, ledgertest.Address("bob"), http.MethodGet, Prefix+"/allowances?owner="+alice); w.Code != http.StatusForbidden {
		t.Errorf("a spender lists all of an owner's allowances: %d %s", w.Code, w.Body)
	}
	if w := h.get(Prefix + "/assets/EUR/events"); w.Code != http.StatusOK || strings.Contains(w.Body.String(), "allowance") {
		t.Errorf("the asset's events: %d %s", w.Code, w.Body)
	}
}

func testCollectedPayments(t *testing.T, h *harness) {
	list := decode[query.PaymentList](t, h, "alice", "/payments", "?asset=EUR&order=asc&payer="+ledgertest.Address("alice").String())
	if len(list.Items) != 2 || (*list.Totals.Sums)[0].Amount != "3500" ||
		*list.Items[0].Spender != ledgertest.Address("bob") || *list.Items[1].Spender != ledgertest.Address("dave") {
		t.Errorf("alice's payments are %s", mustJSON(list))
	}
	if all := decode[query.PaymentList](t, h, "", "/payments", "?asset=EUR"); all.Totals.Count != 6 { // the 6 payments include 2 genesis balances
		t.Errorf("all payments are %s", mustJSON(all))
	}
	if totals := decode[query.Totals](t, h, "", "/totals", ""); totals.Transfers != 3 {
		t.Errorf("the totals are %+v", totals)
	}
}

func testCollectedStatements(t *testing.T, h *harness) {
	var entries []string
	d := h.camt(t, "EUR")
	for _, e := range d.Statement.Entries[1:] {
		entries = append(entries, fmt.Sprint(e.Side, " ", e.Amount.Value, " ", e.Code.Family, "/", e.Code.SubFamily))
	}
	if got := strings.Join(entries, ", "); got != "DBIT 30.00 RDDT/PMDD, DBIT 5.00 ICDT/BOOK, CRDT 9.00 MCOP/OTHR" ||
		!strings.Contains(d.balances(), "ITBD 474.00") {
		t.Errorf("alice's entries are %s, and her balances %s", got, d.balances())
	}
	if w := h.get(Prefix + "/accounts/" + ledgertest.Address("bob").String() + "/statement.xml?asset=EUR"); strings.Count(w.Body.String(), ">IDDT<") != 2 {
		t.Errorf("bob's statement is %s", w.Body)
	}
	text := getAs(t, h.API, ledgertest.Address("alice"), http.MethodGet, aliceStatement+"EUR").Body.String()
	if strings.Count(text, "\n") != 6 || !strings.Contains(text, "POWER-1") || strings.Contains(text, "SECRET") {
		t.Errorf("alice's CSV statement is\n%s", text)
	}
}

func testPartialCollection(t *testing.T, h *harness) {
	d := decode[query.TransactionDetail](t, h, "alice", "/transactions/{hash}", "")
	text := string(mustJSON(d))
	if !d.Partial || d.Events != 2 || d.Movements != 1 || !d.First.DirectDebit() || strings.Contains(text, "SECRET") ||
		strings.Contains(text, ledgertest.Address("carol").String()) {
		t.Errorf("one of the owners sees %s", text)
	}
	if d := decode[query.TransactionDetail](t, h, "bob", "/transactions/{hash}", ""); d.Partial || d.Movements != 2 || !d.First.DirectDebit() {
		t.Errorf("the spender sees %s", mustJSON(d))
	}
}

// If a third party pays or issues funds using an allowance, the payee's statement must show the transaction's memo.
func testPayeesMemos(t *testing.T, h *harness) {
	for name, memo := range map[string]string{"carol": "ORDER-MEMO", "alice": "ISSUE-MEMO"} {
		payee := ledgertest.Address(name)
		for _, format := range []string{"", ".csv", ".xml"} {
			text := getAs(t, h.API, payee, http.MethodGet, Prefix+"/accounts/"+payee.String()+"/statement"+format+"?asset=EUR").Body.String()
			if !strings.Contains(text, memo) || strings.Contains(text, "SECRET-MEMO") {
				t.Errorf("%s's statement%s is\n%s", name, format, text)
			}
		}
	}
}

func testRecovery(t *testing.T, h *harness) {
	r := decode[query.Member](t, h, "", "/members/{member}", "").Recovery
	if r == nil || r.Keys[0].Address != ledgertest.Address("new key") || r.Effect != r.Started+7*24*3600 {
		t.Fatalf("the recovery is %+v", r)
	}
	if changes := decode[query.List[query.MemberChange]](t, h, "", "/members/{member}/history", "").Items; changes[0].RecoveryEffect != r.Effect {
		t.Errorf("the history is %+v", changes)
	}
}
