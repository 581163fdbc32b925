//go:build long

package web

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/backofficetest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
)

func TestPagesSetANumericSymbolApartFromItsAmount(t *testing.T) {
	pages := newPages(indextest.Indexed(t, explorertest.SQLite(t), backofficetest.New(t).Chain))
	account := "/accounts/" + addressOf("alice")
	for _, path := range []string{account, account + "/statement?asset=007&from=2025-09-01", "/assets/007", "/assets/007/holders", "/payments?asset=007"} {
		if text := visibleText(get(pages, path).Body.String()); !strings.Contains(text, "999 [007]") || strings.Contains(text, "999 007") {
			t.Errorf("%s:\n%s", path, text)
		}
	}
}
