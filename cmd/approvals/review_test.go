package approvals

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

func TestDraftPageListsHoldOperationsAboveTheSignButton(t *testing.T) {
	f := newFixture(t)
	for _, legs := range []int{1, 5, 120} {
		stranger := newKey().Address()
		op := &ledger.Settle{
			Captures: []ledger.Capture{{Hold: crypto.Address{1}, By: f.account, Amount: ledger.NewAmount(1)}},
			Holds:    []ledger.Hold{{From: f.account, To: stranger, Asset: usd(), Amount: ledger.NewAmount(9000), Expiry: expiryAfter(day)}},
		}
		for range legs {
			op.Legs = append(op.Legs, transfer(f.account, f.payee, "1").Legs...)
		}
		file := f.draftFile(f.reserve(), "1")
		file.Body.Op = op
		f.expect(f.submit(file), http.StatusOK, "not in the address book")
		above, _, _ := strings.Cut(f.expect(f.request("GET", pathOf(file), ""), http.StatusOK, `id="sign"`).text, `id="sign"`)
		for _, text := range []string{`id="unlisted"`, stranger.String(), "90.00 USD", "of the hold"} {
			if !strings.Contains(above, text) {
				t.Errorf("%d legs: %q does not precede the Sign button:\n%s", legs, text, above)
			}
		}
	}
}
