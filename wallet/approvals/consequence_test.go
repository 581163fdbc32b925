package approvals

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/consequence"
	"github.com/tallystick/tallystick/wallet/txfile"
)

func TestCosignatureIsRefusedIfTheDraftNeverExpires(t *testing.T) {
	f := newFixture(t)
	sender := newSerialFixture(t) // a counterparty
	for cents, until := range map[string]ledger.UnixTime{"1": 0, "2": expiryAfter(time.Hour)} {
		file := sender.draftFile(sender.reserve(), cents)
		file.Body.ValidUntil, file.Body.Op = until, transfer(f.account, f.payee, cents)
		submitted := f.expect(f.submit(file), http.StatusOK, "bodyHash")
		page := f.expect(f.request("GET", pathOf(file), ""), http.StatusOK, "cannot reverse a payment.</dd>")
		for _, text := range []string{submitted.text, page.text} {
			if strings.Contains(text, "its sender can make it valid later") != (until == 0) {
				t.Errorf("valid until %d:\n%s", until, text)
			}
		}
		if until == 0 {
			f.expectRefusal(signed(file, f.keys[0]), string(consequence.LongExpiry))
		} else {
			f.sign(pathOf(file), f.keys[0])
		}
	}
}

func TestEachSignerMustAcceptHarmAsItIsWhenTheSignatureArrives(t *testing.T) {
	f := newManualFixture(t)
	grant := func(spender crypto.Address) {
		op := &ledger.Approve{Spender: spender, Asset: usd(), Amount: ledger.NewAmount(1)}
		must(node.Pay(t.Context(), f.account, op, client.PayOptions{}, f.keys[:2]...))
	}
	file := f.draftFile(50, "1")
	file.Body.Op = f.setKeys(3)
	draft, harm := pathOf(file), string(consequence.SurvivingAllowances)
	f.expect(f.submit(file, harm), http.StatusOK, "")

	t.Log("an allowance appears after the page was loaded, and then a second one")
	for _, spender := range chain.Accounts[:2] {
		stale := formOf(f.request("GET", draft, "").text)
		grant(spender.Address)
		f.expect(f.request("POST", draft+"/sign", withSignature(stale, file, f.keys[0])), http.StatusConflict, "allowance")
	}
	fresh := formOf(f.expect(f.request("GET", draft, ""), http.StatusOK, "could leave allowances usable").text)
	f.expect(f.request("POST", draft+"/sign", withSignature(fresh, file, f.keys[0])), http.StatusSeeOther, "")

	t.Log("the first signer's acceptance does not count for the second")
	f.expect(f.trySign(draft, f.keys[1]), http.StatusConflict, "allowance")
	f.expectRefusal(signed(file, f.keys[1]), harm)
	if f.expect(f.submit(signed(file, f.keys[1]), harm), http.StatusOK, ""); !f.isRequested() {
		t.Error("the draft is not sent")
	}
}

// Otherwise a member could invalidate every open page by admitting a customer, and so delay its removal. A holder could
// delay a freeze, and a busy bank could never accept a finding about its reserve.
func TestAcceptanceCoversAnyFiguresThatOthersCanChange(t *testing.T) {
	token := func(harm consequence.Harm, text string) string {
		return harmFindings(consequence.Findings{{Harm: harm, Text: text}})[0].Token()
	}
	lasting := []string{"committedReserve", "strandedAccounts", "strandedDeposits", "survivingHolds"}
	for _, harm := range consequence.Harms() {
		if lasts := token(harm, "1") == token(harm, "2"); lasts != slices.Contains(lasting, string(harm)) {
			t.Errorf("%s: the acceptance lasts: %v", harm, lasts)
		}
	}
}

func TestSecondOfTwoRequestedFreezesIsSentOnlyOnceItsHarmIsAccepted(t *testing.T) {
	f := newManualFixture(t)
	create := &ledger.CreateAsset{Symbol: "FROZEN", Name: "-", Flags: ledger.FlagFreezable}
	asset := must(node.Pay(t.Context(), f.account, create, client.PayOptions{}, f.keys[:2]...)).Events[0].Asset
	holder := chain.Accounts[0].Address
	request := func(amount uint64) *txfile.File {
		file := f.draftFile(f.reserve(), "1")
		file.Body.Op = &ledger.FreezeBalance{Asset: asset, Account: holder, Amount: ledger.NewAmount(amount)}
		f.expect(f.submit(signed(file, f.keys[:2]...)), http.StatusOK, "")
		return file
	}
	stored := func(file *txfile.File) draft {
		drafts := f.service.store.list()
		return drafts[slices.IndexFunc(drafts, func(d draft) bool { return d.File.Body.Nonce == file.Body.Nonce })]
	}
	first, second := request(600), request(100)
	check(t, f.service.advance(t.Context(), stored(first)))
	check(t, f.service.advance(t.Context(), stored(second)))
	if d := stored(second); d.Sent || f.service.requested(d) {
		t.Fatal("the service sends the second freeze")
	}
	frozen := func(amount uint64) func() bool {
		return func() bool {
			return must(node.Holder(t.Context(), asset, holder)).FrozenAmount == ledger.NewAmount(amount)
		}
	}
	eventually(t, "the first freeze", frozen(600))
	f.expect(f.request("POST", pathOf(second)+"/send", ""), http.StatusConflict, "already frozen")
	form := formOf(f.request("GET", pathOf(second), "").text)
	f.expect(f.request("POST", pathOf(second)+"/send", form), http.StatusSeeOther, "")
	check(t, f.service.advance(t.Context(), stored(second)))
	eventually(t, "the second freeze", frozen(100))
}

func TestReplacedKeyIsAddedOnlyOnceItsHarmIsAccepted(t *testing.T) {
	f := newFixture(t)
	file := f.draftFile(f.reserve(), "1")
	file.Body.Op = &ledger.SetKeys{} // the fixture has replaced the account's own key
	f.expectRefusal(signed(file, f.keys[0]), string(consequence.UnsafeKey))
	f.expect(f.submit(signed(file, f.keys[0]), string(consequence.UnsafeKey)), http.StatusOK, "")
}

func TestSignedFreezeIsSentDespiteANewHoldAndANodeError(t *testing.T) {
	f := newManualFixture(t)
	pay := func(op ledger.Operation) crypto.Address {
		return must(node.Pay(t.Context(), f.account, op, client.PayOptions{}, f.keys[:2]...)).Events[0].Asset
	}
	asset := pay(&ledger.CreateAsset{Symbol: "HELD", Name: "-", Flags: ledger.FlagFreezable})
	holder, whole := client.NewLocalSigner(must(crypto.ParsePrivateKey(chain.Accounts[0].PrivateKey))), ledger.NewAmount(600)
	pay(&ledger.Issue{Asset: asset, To: holder.Address(), Amount: whole})
	file := f.draftFile(f.reserve(), "1")
	file.Body.Op = &ledger.FreezeBalance{Asset: asset, Account: holder.Address(), Amount: whole}
	f.expect(f.submit(signed(file, f.keys[:2]...)), http.StatusOK, "")
	hold := &ledger.CreateHold{From: holder.Address(), To: f.account, Asset: asset, Amount: ledger.NewAmount(1), Expiry: expiryAfter(day)}
	must(node.Pay(t.Context(), holder.Address(), hold, client.PayOptions{}, holder))

	stored := func() draft { return f.service.store.list()[0] }
	for _, method := range []string{"ledger_pending", "ledger_getHolder"} {
		f.failing.Store(&method)
		if err := f.service.advance(t.Context(), stored()); err == nil || stored().Sent || !f.service.requested(stored()) {
			t.Fatalf("while %s fails, the error is %v, and the draft is %+v", method, err, stored())
		}
	}
	f.failing.Store(nil)
	must(f.service.store.update(stored(), func(d *draft) error { d.Request = sendRequest{}; return nil })) // as if it had lapsed
	if page := f.request("GET", pathOf(file), "").text; !strings.Contains(page, "does not cover") || strings.Contains(page, "survivingHolds") {
		t.Errorf("the page must only warn of the hold: %s", page)
	}
	f.expect(f.request("POST", pathOf(file)+"/send", ""), http.StatusSeeOther, "")
	check(t, f.service.advance(t.Context(), stored()))
	eventually(t, "the freeze", func() bool { return must(node.Holder(t.Context(), asset, holder.Address())).FrozenAmount == whole })
}
