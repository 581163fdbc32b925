package approvals

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/wallet/consequence"
)

// openBank creates a deposit asset with a reserve of 100 USD, and issues 100 of it to the fixture's account.
func (f *fixture) openBank(symbol string) crypto.Address {
	admin, issuer := client.NewLocalSigner(layout.DeriveKeys(layout.FirstAdmin, 1)[0]), newKey()
	bank := client.NewLocalSigner(must(crypto.ParsePrivateKey(chain.Accounts[0].PrivateKey)))
	send := func(op ledger.Operation, keys ...client.Signer) crypto.Address {
		return must(node.Pay(f.Context(), keys[0].Address(), op, client.PayOptions{}, keys...)).Events[0].Asset
	}
	send(&ledger.AdmitAccount{Account: issuer.Address()}, admin)
	send(transfer(bank.Address(), issuer.Address(), "10000"), bank)
	asset := send(&ledger.CreateDeposit{Symbol: symbol, Name: symbol, ReserveAsset: usd(), Member: admin.Address()}, issuer, admin)
	send(&ledger.ApproveHolder{Asset: asset, Account: f.account}, issuer)
	send(&ledger.Issue{Asset: asset, To: f.account, Amount: ledger.NewAmount(10000)}, issuer)
	return asset
}

func TestAccountChoosesABankMovesItsBalanceAndKeepsTheChoiceAfterAKeyChange(t *testing.T) {
	f := newFixture(t)
	old, chosen := f.openBank("OLDBANK"), f.openBank("NEWBANK")
	submit := func(op ledger.Operation, shown string, accepted ...string) string {
		file := f.draftFile(f.reserve(), "1")
		file.Body.Op, file.Body.ValidUntil = op, expiryAfter(time.Hour)
		f.expect(f.submit(file, accepted...), http.StatusOK, "")
		f.expect(f.request("GET", pathOf(file), ""), http.StatusOK, shown)
		return pathOf(file)
	}
	choice := submit(&ledger.ChooseDeposit{Asset: chosen}, `("Devnet 1")`)
	f.sign(choice, f.keys[:2]...)
	f.waitFor(choice, "verdict-applied")

	leg := ledger.Leg{From: f.account, To: f.account, Asset: old, Amount: ledger.NewAmount(2500)}
	payment := submit(&ledger.Transfer{Legs: []ledger.Leg{leg}}, "receives the same amount in that bank's deposit asset.</p>")
	if page := f.request("GET", payment, "").text; strings.Contains(page, "Before you sign") {
		t.Errorf("a routine conversion has a warning:\n%s", page)
	}
	f.sign(payment, f.keys[:2]...)
	f.waitFor(payment, "verdict-applied")
	if got := must(node.Balance(t.Context(), f.account, chosen, nil)).Available; got != ledger.NewAmount(12500) {
		t.Errorf("the account has %s of the chosen asset", got)
	}

	harm := string(consequence.SurvivingChoices)
	change := submit(f.setKeys(3), "arrive as NEWBANK", harm)
	f.expect(f.trySign(change, f.keys[0]), http.StatusConflict, "choice of a bank")
	f.expect(f.submit(signed(f.file(change), f.keys[:2]...), harm), http.StatusOK, "")
	f.waitFor(change, "the account now has 1 choice of a bank")
}
