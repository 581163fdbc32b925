package server

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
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
