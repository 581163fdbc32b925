package approvals

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/consequence"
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

// Otherwise a member could invalidate every open page by admitting a customer, and so delay its removal.
func TestAcceptanceOfARemovalCoversAnyNumberOfCustomers(t *testing.T) {
	token := func(harm consequence.Harm, text string) string {
		return harmFindings(consequence.Findings{{Harm: harm, Text: text}})[0].Token()
	}
	for _, harm := range consequence.Harms() {
		if lasts := token(harm, "1") == token(harm, "2"); lasts != (harm == consequence.StrandedAccounts || harm == consequence.StrandedDeposits) {
			t.Errorf("%s: the acceptance lasts: %v", harm, lasts)
		}
	}
}
