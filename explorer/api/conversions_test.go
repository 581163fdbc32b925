package api

import (
	"encoding/base32"
	"encoding/xml"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func TestExportsHaveOneRowForAConversion(t *testing.T) {
	banks := explorertest.NewBanks(t, 15)
	tx := banks.Sign("alice", &ledger.Transfer{Legs: []ledger.Leg{explorertest.Leg("alice", "bob", banks.A, 12_34, "INV-9")}}, "")
	height := banks.Apply(tx).Height
	id, reservesID := fmt.Sprintf("P%d-1-0", height), fmt.Sprintf("P%d-1-1", height)
	h := harnessOf(t, indextest.Indexed(t, explorertest.SQLite(t), banks.Chain), nil)
	alice, bob, bankA, bankB := addressOf("alice"), addressOf("bob"), addressOf("bankA"), addressOf("bankB")
	payment := "type=transfer,reference=INV-9,received asset=EURB,payment id=" + id
	for path, want := range map[string]string{
		"/payments.csv?":                                   payment + ",asset=EURA,paid asset=EURA,payer=" + alice + ",payee=" + bob,
		"/payments.csv?payee=" + bob:                       payment + ",asset=EURB,paid asset=EURA",
		"/transactions/" + tx.Hash.String() + "/legs.csv":  payment + ",asset=EURA,hold=,payer=" + alice + ",payee=" + bob,
		"/accounts/" + alice + "/statement.csv?asset=EURA": payment + ",asset=EURA,out=12.34,counterparty=" + bob,
		"/accounts/" + bob + "/statement.csv?asset=EURB":   payment + ",asset=EURB,in=12.34,counterparty=" + alice,
		"/accounts/" + bankB + "/statement.csv?asset=EUR": "type=reservesMoved,in=12.34,counterparty=" + bankA + ",payment id=" + reservesID +
			",settled payment id=" + id + ",settled payer=" + alice + ",settled payee=" + bob,
	} {
		rows := exported(t, h, Prefix+path)
		header := rows[0]
		if rows = slices.DeleteFunc(rows[1:], func(row []string) bool { return !slices.Contains(row, tx.Hash.String()) }); len(rows) != 1 {
			t.Fatalf("%s: %v", path, rows)
		}
		for cell := range strings.SplitSeq(want, ",") {
			if column, value, _ := strings.Cut(cell, "="); rows[0][slices.Index(header, column)] != value {
				t.Errorf("%s: %v lacks %s", path, rows[0], cell)
			}
		}
	}
	for account, want := range map[string]string{
		alice + "/statement.xml?asset=EURA": id + "-out DBIT 12.34 INV-9 DMCT To Account " + bob + ": INV-9",
		bob + "/statement.xml?asset=EURB":   id + "-in CRDT 12.34 INV-9 DMCT From Account " + alice + ": INV-9",
		bankA + "/statement.xml?asset=EUR": reservesID + "-out DBIT 12.34 NOTPROVIDED FICT To Account " + bankB + ": reserves for " + id +
			" from Account " + alice + " to Account " + bob,
	} {
		var d camtDocument
		if err := xml.Unmarshal(h.get(Prefix+"/accounts/"+account+"&version=02").Body.Bytes(), &d); err != nil {
			t.Fatal(err)
		}
		e := d.Statement.Entries[len(d.Statement.Entries)-1]
		if got := strings.Join([]string{e.Reference, e.Side, e.Amount.Value, e.Details.EndToEndID, e.Code.SubFamily, e.Information}, " "); got != want {
			t.Errorf("got %s\nwant %s", got, want)
		}
		if p := e.Details.Parties; strings.HasPrefix(want, reservesID) && p.UltimatePayer.Name+p.UltimatePayee.Name != "Account "+alice+"Account "+bob {
			t.Errorf("the parties are %+v", p)
		}
	}
	for path, target := range map[string]string{
		"/assets/{asset}/reconciliation": "/assets/EURA/reconciliation", "/assets/{asset}": "/assets/EURA", "/movements": "/movements",
		"/accounts/{account}": "/accounts/" + bob, "/accounts/{account}/statement": "/accounts/" + bob + "/statement?asset=EURB",
	} {
		w := h.get(Prefix + target)
		if h.check(t, Prefix+path, target, w); w.Code != http.StatusOK {
			t.Errorf("%s: %d %s", target, w.Code, w.Body)
		}
	}
}

func TestCamtStatementsOfDepositsTellBanksApart(t *testing.T) {
	banks := explorertest.NewBanks(t, 15)
	for _, payee := range []string{"carol", "bob"} { // at the same bank, and at another
		banks.Apply(banks.Sign("alice", &ledger.Transfer{Legs: []ledger.Leg{explorertest.Leg("alice", payee, banks.A, 1_00, "")}}, "Invoice 7"))
	}
	h := harnessOf(t, indextest.Indexed(t, explorertest.SQLite(t), banks.Chain), nil)
	read := func(account, asset string) (d camtDocument) {
		if err := xml.Unmarshal(h.get(Prefix+"/accounts/"+addressOf(account)+"/statement.xml?asset="+asset).Body.Bytes(), &d); err != nil {
			t.Fatal(err)
		}
		return d
	}

	ids := map[string]string{}
	for _, asset := range []string{"EUR", "EURA", "EURB"} {
		if account := read("alice", asset).Statement.Account; account.Currency == "EUR" && len(account.Other.ID) == 32 {
			ids[account.Other.ID] = asset
		}
	}
	alice := ledgertest.Address("alice")
	if len(ids) != 3 || ids[base32.StdEncoding.EncodeToString(alice[:])] != "EUR" {
		t.Errorf("the account IDs are %v", ids)
	}

	entries := read("alice", "EURA").Statement.Entries
	if e := entries[1]; e.Code.SubFamily != "BOOK" || ids[e.Details.Parties.PayerAccount.Other.ID] != "EURA" || entries[2].Details.Remittance == nil {
		t.Errorf("the customer's entries are %+v", entries)
	}
	entries = read("bankB", "EUR").Statement.Entries
	if d := entries[len(entries)-1].Details; d.Remittance != nil || !strings.Contains(d.Information, "reserves for") {
		t.Errorf("the bank's entry is %+v", d)
	}
}

func addressOf(name string) string { return ledgertest.Address(name).String() }
