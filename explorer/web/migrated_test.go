//go:build long

package web

import (
	"errors"
	"net/http"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
)

func TestExplorerReturns503AfterANewerReleaseMigratesTheSchema(t *testing.T) {
	m := explorertest.NewMandates(t)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		q := indextest.Indexed(t, d, m.Chain)
		pages, tx := pagesAndAPI(q), "/transactions/"+m.Debits.Hash.String()
		expect(t, pages, tx, http.StatusOK)
		d.Exec(t, explorertest.LaterMigration+"; DELETE FROM transaction_hashes; DROP TABLE holds")
		for _, path := range []string{
			"/", "/overview", "/payments", "/holds", tx, tx + "/proof",
			"/api/v1/status", "/api/v1/payments.csv", "/api/v1/holds", "/api/v1" + tx, "/api/v1" + tx + "/proof",
		} {
			expect(t, pages, path, http.StatusServiceUnavailable, "must upgrade or restart")
		}
		if _, err := q.Block(t.Context(), 1); !errors.Is(err, query.ErrSchemaChanged) {
			t.Errorf("a live stream's query: %v", err)
		}
	})
}
