package server

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// A full statement can be large, so it must be streamed. The test detects buffering by the Content-Length header.
func TestAccountStatementsAreStreamedInsteadOfBuffered(t *testing.T) {
	s := New(Options{Queries: indextest.Indexed(t, explorertest.SQLite(t), explorertest.New(t, 1))})
	account := "/accounts/" + ledgertest.Address("alice").String()
	for path, buffered := range map[string]bool{
		account + "?": true, account + "/statement?": false, "/api/v1" + account + "/statement?": true,
		"/api/v1" + account + "/statement.xml?currency=XAU&": false, account + "/statement?complete=1&": false,
	} {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path+"asset=GOLD", nil))
		if length := w.Header().Get("Content-Length"); w.Code != http.StatusOK || (length != "") != buffered {
			t.Errorf("%s: status %d, Content-Length %q", path, w.Code, length)
		}
	}
}

func TestCorruptStatementsAreRefusedInEveryFormat(t *testing.T) {
	chain, alice := explorertest.New(t, 1), ledgertest.Address("alice")
	leg := ledger.Leg{From: alice, To: ledgertest.Address("bob"), Asset: chain.Network().Settlement, Amount: ledger.NewAmount(1)}
	for range query.MaxLimit/50 + 1 {
		chain.Block(chain.Sign("alice", &ledger.Transfer{Legs: slices.Repeat([]ledger.Leg{leg}, 50)}, ""))
	}
	const first, last = " WHERE n = 5 AND position >> 20 = 1", " WHERE n = 45 AND position = (SELECT max(position) FROM entries)"
	const wrong = " SET amount = (SELECT available FROM entries ORDER BY available DESC LIMIT 1)"
	page := "/accounts/" + alice.String() + "/statement"
	exports := []string{"/api/v1" + page + ".csv?spreadsheet=true&", "/api/v1" + page + ".xml?currency=USD&", page + "?complete=1&"}
	for damage, paths := range map[string][]string{
		"UPDATE movements" + wrong + first: {page + "?"},
		"UPDATE movements" + wrong + last:  {"/api/v1" + page + "?", "/accounts/" + alice.String() + "?"},
		"UPDATE entries" + wrong + first:   {"/api/v1" + page + "?"}, // only the totals include the line
		"DELETE FROM movements" + first:    {page + "?"},
	} {
		t.Run(strings.Fields(damage)[0], func(t *testing.T) {
			explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
				s := httptest.NewServer(New(Options{Queries: indextest.Indexed(t, d, chain), Log: slog.New(slog.DiscardHandler)}))
				defer s.Close()
				d.Exec(t, damage)
				for _, path := range slices.Concat(paths, exports) {
					response, err := s.Client().Get(s.URL + path + "asset=" + leg.Asset.String())
					if err != nil {
						t.Fatal(err)
					}
					body, _ := io.ReadAll(response.Body) // a download is aborted
					response.Body.Close()
					has := func(text string) bool { return strings.Contains(string(body), text) }
					refused := response.StatusCode == http.StatusInternalServerError || has("is incomplete")
					if !refused || !has("to rebuild it") || has("End of statement") || has(",balance so far,") || has("two copies") {
						t.Errorf("%s: %s: status %d, ending in %s", damage, path, response.StatusCode, body[max(0, len(body)-300):])
					}
				}
			})
		})
	}
}
