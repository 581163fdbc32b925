package approvals

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client"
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
		f.expect(f.submit(file, duplicates, repeatedRows), http.StatusOK, "not in the address book")
		above, _, _ := strings.Cut(f.expect(f.request("GET", pathOf(file), ""), http.StatusOK, `id="sign"`).text, `id="sign"`)
		for _, text := range []string{`id="unlisted"`, stranger.String(), "90.00 USD", "of the hold"} {
			if !strings.Contains(above, text) {
				t.Errorf("%d legs: %q does not precede the Sign button:\n%s", legs, text, above)
			}
		}
	}
}

// The account is the hold's arbiter, so neither party appears in the transaction.
func TestDraftPageShowsTheAddressesOfAHoldsParties(t *testing.T) {
	f := newFixture(t)
	payer := client.NewLocalSigner(must(crypto.ParsePrivateKey(chain.Accounts[1].PrivateKey)))
	create := &ledger.CreateHold{From: payer.Address(), To: f.payee, Arbiter: f.account, Asset: usd(), Amount: ledger.NewAmount(9), Expiry: expiryAfter(day)}
	receipt := must(node.Pay(t.Context(), payer.Address(), create, client.PayOptions{}, payer))
	hold := node.Network().HoldID(payer.Address(), ledger.Nonce(receipt.Nonce), 0)
	for _, op := range []ledger.Operation{
		&ledger.CaptureHold{Hold: hold, Amount: ledger.NewAmount(1)},
		&ledger.ReleaseHold{Hold: hold},
		&ledger.Settle{Captures: []ledger.Capture{{Hold: hold, By: f.account, Amount: ledger.NewAmount(1)}}},
	} {
		file := f.draftFile(f.reserve(), "1")
		file.Body.Op = op
		f.expect(f.submit(file), http.StatusOK, "")
		above, _, _ := strings.Cut(f.expect(f.request("GET", pathOf(file), ""), http.StatusOK, `id="sign"`).text, `id="sign"`)
		if !strings.Contains(above, payer.Address().String()) || !strings.Contains(above, f.payee.String()) {
			t.Errorf("%s: the hold's parties do not precede the Sign button:\n%s", op.Kind(), above)
		}
	}
}

func TestEveryPageNamesTheNetworkAtTheTop(t *testing.T) {
	f := newFixture(t)
	for _, page := range []string{"/", "/new?form=" + f.openForm(), f.create("1"), "/proposals", "/drafts/0x00", "/missing"} {
		if header, _, _ := strings.Cut(f.request("GET", page, "").text, "</header>"); !strings.Contains(header, node.Network().ID) {
			t.Errorf("%s does not name the network:\n%s", page, header)
		}
	}
}
