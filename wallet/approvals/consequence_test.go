package approvals

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

func TestPageAndAPIWarnIfACosignedDraftNeverExpires(t *testing.T) {
	f := newFixture(t)
	for _, until := range []ledger.UnixTime{0, expiryAfter(time.Hour)} {
		file := f.draftFile(f.reserve(), "1")
		file.Body.ValidUntil, file.Body.Op = until, transfer(chain.Accounts[0].Address, f.payee, "1")
		submitted := f.expect(f.submit(file), http.StatusOK, "bodyHash")
		page := f.expect(f.request("GET", pathOf(file), ""), http.StatusOK, "cannot reverse a payment.</dd>")
		for _, text := range []string{submitted.text, page.text} {
			if strings.Contains(text, "its sender can make it valid later") != (until == 0) {
				t.Errorf("valid until %d:\n%s", until, text)
			}
		}
	}
}
