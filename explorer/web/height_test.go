//go:build long

package web

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func TestPagesReportTheLastIndexedBlockWhenTheIndexLags(t *testing.T) {
	chain, db := explorertest.New(t, 70), explorertest.SQLite(t).Open(t)
	chain.At(0).Time = 1_700_000_000 // 2023-11-14
	chain.Grow(3)
	indextest.Update(t, db, chain)
	reader := query.New(db, &follower{problem: "no node answers"})
	pages := newPages(reader)
	check := func(path string, status int, wants ...string) {
		t.Helper()
		w := get(pages, path)
		for _, want := range wants {
			if w.Code != status || !strings.Contains(w.Body.String(), want) {
				t.Errorf("%s: status %d, want %d with %q", path, w.Code, status, want)
			}
		}
	}
	const asOf, coverage = `As of <a href="/blocks/3">`, "the last indexed block is 3"
	account, hash := "/accounts/"+ledgertest.Address("alice").String(), indextest.Unknown()["hash"]
	timed := []string{account + "?at="}
	for _, path := range []string{"/blocks?", "/transactions?", "/transactions?reference=x&", account + "?", account + "/statement?asset=COIN&"} {
		timed = append(timed, path+"from=", path+"to=")
	}
	for _, path := range timed {
		check(path+"2024-01-01", http.StatusServiceUnavailable, coverage)
		check(path+"2999-01-01", http.StatusOK, asOf)
	}
	check("/transactions/"+hash, http.StatusNotFound, coverage, "does not prove")
	check("/transactions/"+hash+"/proof", http.StatusNotFound, coverage, "does not prove")
	check("/search?q=nothinglikethis", http.StatusOK, "up to block 3", "does not prove")
	check("/transactions?reference=unknown", http.StatusOK, "up to block 3")

	first, err := reader.Transactions(t.Context(), query.TransactionFilter{}, query.Page{Limit: 1})
	if err != nil {
		t.Fatal(err)
	}
	chain.Grow(1)
	indextest.Update(t, db, chain)
	check("/transactions?cursor="+*first.Next, http.StatusOK, asOf, `indexed up to <a href="/blocks/4">`)
}
