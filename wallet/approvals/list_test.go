package approvals

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/txfile"
)

func TestListFindsDraftsAndPutsThoseThatAwaitTheKeyFirst(t *testing.T) {
	f := newFixture(t)
	oldest := f.uploaded(f.csv("1200.50,Inv-7,", "3.25,Inv-8,"), "")
	for cents := range draftsPerPage {
		f.sign(f.create(fmt.Sprintf("0.%02d", cents+1)), f.keys[0])
	}
	f.lacks(f.expect(f.request("GET", "/", ""), http.StatusOK, "Page 1 of 2"), oldest, "Previous")
	f.lacks(f.expect(f.request("GET", "/?page=99", ""), http.StatusOK, oldest), "Next")
	mine := f.expect(f.request("GET", "/", "", "Cookie", "signer="+f.keys[0].Address().String()), http.StatusOK, "The first draft awaits")
	if _, first, _ := strings.Cut(mine.text, `<h2><a href="`); !strings.HasPrefix(first, oldest) {
		t.Errorf("the draft that awaits the key is not the first:\n%s", mine.text)
	}
	for query, want := range map[string]int{
		"inv-8": 1, "$1,200.5": 1, "1203.75 USD": 1, "3.25": 1, "bills": 1, "0.07": 1, "3.26": 0, `"><b>`: 0,
		"payee": draftsPerPage, f.payee.String(): draftsPerPage,
	} {
		page := f.request("GET", "/?q="+url.QueryEscape(query), "").raw
		if got := strings.Count(page, "<article"); got != want || strings.Contains(page, "<b>") {
			t.Errorf("%q finds %d drafts, want %d:\n%s", query, got, want, page)
		}
	}
}

// BenchmarkList measures the list at the limits on drafts, each of which has the most rows.
func BenchmarkList(b *testing.B) {
	account := chain.Accounts[0].Address
	s := &Service{Node: node, Accounts: []crypto.Address{account}, Log: slog.New(slog.DiscardHandler), store: &store{drafts: map[crypto.Hash]draft{}}}
	op := &ledger.Transfer{}
	for i := range ledger.MaxLegs {
		op.Legs = append(op.Legs, ledger.Leg{From: account, To: crypto.Address{1, byte(i), byte(i >> 8)}, Asset: usd(),
			Amount: ledger.NewAmount(uint64(1000 + i)), Reference: fmt.Sprint("INVOICE-", i)})
	}
	for i := range maxOpen + maxFinished {
		d := draft{ID: crypto.Hash{byte(i), byte(i >> 8)}, File: &txfile.File{Network: node.Network(), Body: ledger.Body{Sender: account, Op: op}}}
		if d.Created = time.Now(); i >= maxOpen {
			d.Outcome = wire.OutcomePaid
		}
		s.store.drafts[d.ID] = d
	}
	routes := s.routes()
	for name, query := range map[string]string{"first": "", "signer": "signer=" + account.String(), "noText": "q=nobody", "noAmount": "q=1.23"} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				w := httptest.NewRecorder()
				if routes.ServeHTTP(w, httptest.NewRequest("GET", "/?"+query, nil)); w.Code != http.StatusOK {
					b.Fatal(w.Body)
				}
			}
		})
	}
}
