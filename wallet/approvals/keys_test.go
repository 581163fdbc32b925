package approvals

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

func TestKeysFormRefusesWhatTheCommandRefuses(t *testing.T) {
	f := newFixture(t)
	a, b := f.keys[0].Address(), f.keys[1].Address()
	for form, message := range map[string]string{
		"threshold=0":                                    "at least one key",
		"threshold=1&key1=0x12":                          "key 1: ",
		"threshold=1&key16=Nobody":                       "not in the address book",
		fmt.Sprintf("threshold=3&key1=%s&key2=%s", a, b): "must be from 1 to 2",
		fmt.Sprintf("threshold=1&key1=%s&key2=%[1]s", a): "key 2 repeats",
		fmt.Sprintf("threshold=1&key1=%s&weight1=0", a):  "the weight must be",
		fmt.Sprintf("threshold=1&key1=0x%040d&key2=", 0): "zero",
	} {
		f.expect(f.request("POST", "/keys?form="+f.openForm(), form), http.StatusBadRequest, message)
	}
	f.expect(f.request("GET", "/keys?account="+a.String(), ""), http.StatusNotFound, "not one of")
	f.expectDrafts(0)
	page, form := "/keys?form="+f.openForm(), "threshold=1&key1="+f.account.String()
	refused := f.expect(f.request("POST", page, form), http.StatusConflict, "unsafeKey:") // the fixture has replaced that key
	own := f.request("POST", page, form+"&"+formOf(refused.raw)).url
	f.expect(f.words(own), http.StatusOK, f.account.String()+" (not in the address book) Added, weight 1")
}

func TestClerkChoosesABankAndChangesAKeyDespiteWhatSurvives(t *testing.T) {
	f := newFixture(t)
	f.openBank("FORMBANK")
	bank := "/bank?form=" + f.openForm()
	f.expect(f.request("POST", bank, "asset=USD&payer="+f.account.String()), http.StatusBadRequest, "deposit asset")
	choice := f.expect(f.request("POST", bank, "asset=FORMBANK&payer="+f.account.String()), http.StatusSeeOther, "").url
	f.sign(choice, f.keys[:2]...)
	f.waitFor(choice, inState("applied"))
	grant := f.draftFile(f.reserve(), "1")
	grant.Body.Op = &ledger.Approve{Asset: usd(), Spender: chain.Accounts[0].Address, Amount: ledger.NewAmount(1)}
	f.payOutside(grant)

	page := "/keys?form=" + f.openForm()
	f.expect(f.request("GET", page, ""), http.StatusOK, `value="`+f.keys[2].Address().String())
	form := fmt.Sprintf("threshold=3&key1=%s&key2=%s&weight2=2&key3=<b>Payee</b>", f.keys[0].Address(), f.keys[1].Address())
	refused := f.expect(f.request("POST", page, form), http.StatusConflict, "survivingAllowances:")
	f.lacks(f.expect(refused, http.StatusConflict, "survivingChoices:"), "`")
	change := f.expect(f.request("POST", page, form+"&"+formOf(refused.raw)), http.StatusSeeOther, "").url
	showsChange := func() {
		for _, text := range []string{"changes from 2 to 3", "Payee&lt;/b&gt; Added, weight 1", "Kept, weight from 1 to 2",
			f.keys[2].Address().String() + " (not in the address book) Removed"} {
			f.expect(f.words(change), http.StatusOK, text)
		}
	}
	showsChange()
	f.expect(f.trySign(change, f.keys[0]), http.StatusConflict, "allowance") // each signer accepts it too
	for _, key := range f.keys[:2] {
		f.expect(f.request("POST", change+"/sign", withSignature(formOf(f.request("GET", change, "").raw), f.file(change), key)), http.StatusSeeOther, "")
	}
	f.waitFor(change, inState("applied"))
	f.restart()
	showsChange()
}
