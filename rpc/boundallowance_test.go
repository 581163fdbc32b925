package rpc

import (
	"reflect"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// rejection simulates and then submits op with the sender's API key. It checks that the simulation returns the code
// `simulated`, and that the submission fails with the named error.
func (k *bank) rejection(sender crypto.Address, op ledger.Operation, simulated ledger.Code, name string) *answerError {
	k.t.Helper()
	body := k.body(sender, op)
	if s := askFor[wire.Simulation](k, sender, "ledger_simulate", body); ledger.Code(s.Code) != simulated {
		k.t.Errorf("the simulation of %+v is %+v, want %s", op, s, simulated)
	}
	return k.fails(name, sender, "ledger_sendRawTransaction", wire.Bytes(k.sign(body).Raw))
}

func TestOnlyOwnerAndSpenderSeeAnAllowance(t *testing.T) {
	k := newBankWithAllowances(t)
	terms := k.terms(k.shop, 100)
	terms.AnyPayee, terms.Payees = false, []crypto.Address{k.notary}
	grant := k.do(bob, terms)
	k.do(bob, k.terms(alice, 7))
	for _, spender := range []crypto.Address{k.shop, founder} { // only the shop has an allowance
		k.fails("notPermitted", k.notary, "ledger_getAllowance", k.allowanceID(bob, spender))
		k.fails("notPermitted", k.notary, "ledger_listAllowances", wire.AllowanceFilter{Spender: &spender})
		k.fails("notPermitted", k.notary, "ledger_listAllowances", wire.AllowanceFilter{Owner: &bob, Spender: &spender})
	}
	k.fails("notPermitted", k.shop, "ledger_listAllowances", wire.AllowanceFilter{Owner: &bob})
	k.fails("notPermitted", k.shop, "ledger_getSponsored", founder)
	page := askFor[wire.AllowancePage](k, k.shop, "ledger_listAllowances", wire.AllowanceFilter{Owner: &bob, Spender: &k.shop}, wire.Page{Limit: 1})
	if len(page.Items) != 1 || page.Next != nil {
		t.Errorf("the spender's list is %+v", page)
	}
	if tx := askFor[wire.Transaction](k, k.shop, "ledger_getTransaction", grant.Hash); tx.Partial {
		t.Errorf("the spender sees the grant as %+v", tx)
	}
	if tx := askFor[wire.Transaction](k, k.notary, "ledger_getTransaction", grant.Hash); tx != nil {
		t.Errorf("a permitted payee sees the grant %+v", tx)
	}
}

func TestCustomerAPIKeyCanGrantUseAndRevokeAllowances(t *testing.T) {
	k := newBankWithAllowances(t)
	asset, one := k.node.net.Settlement, ledger.NewAmount(1)
	issue, admit := k.terms(k.shop, 5), k.terms(k.shop, 5)
	issue.Purpose = ledger.PurposeIssue
	admit.Purpose = ledger.PurposeAdmit
	admit.Asset = crypto.Address{}
	k.do(founder, admit)
	for _, step := range []struct {
		sender crypto.Address
		op     ledger.Operation
	}{
		{bob, k.terms(k.shop, 100)},
		{bob, &ledger.Approve{Asset: asset, Spender: k.notary, Amount: one}},
		{alice, issue},
		{k.shop, debitOfLegs(k.leg(bob, k.shop, 40, ""), k.leg(bob, k.notary, 50, ""))},
		{k.shop, &ledger.IssueFor{Owner: alice, Asset: asset, To: bob, Amount: one}},
		{k.shop, &ledger.AdmitFor{Owner: founder, Account: strangerAddress}},
		{bob, &ledger.RevokeAllowance{Spender: k.shop, Purpose: ledger.PurposePay, Asset: asset}},
		{bob, &ledger.RevokeAllAllowances{}},
	} {
		body := k.body(step.sender, step.op)
		s := askFor[wire.Simulation](k, step.sender, "ledger_simulate", body)
		r := askFor[wire.Receipt](k, step.sender, "ledger_sendRawTransactionSync", wire.Bytes(k.sign(body).Raw))
		if k.nonces[step.sender]++; s.Code != 0 || r.Code != 0 || len(s.Authorisers) != 1 ||
			s.Events[0].Type != r.Events[0].Type || s.Events[0].Remaining != r.Events[0].Remaining {
			t.Errorf("%s: the simulation is %+v, and the receipt is %+v", step.op.Kind(), s, r)
		}
	}
}

func TestEachPartyToADebitSeesOnlyItsOwnPayments(t *testing.T) {
	k := newBankWithAllowances(t)
	k.do(alice, k.terms(k.shop, 100))
	k.do(bob, k.terms(k.shop, 100))
	legs := []ledger.Leg{k.leg(alice, k.shop, 1, "first"), k.leg(bob, k.notary, 2, "second")}
	debit := k.do(k.shop, debitOfLegs(legs...))
	for customer, want := range map[crypto.Address]struct {
		legs   []ledger.Leg
		events int
	}{k.shop: {legs, 4}, alice: {legs[:1], 2}, bob: {legs[1:], 2}, k.notary: {legs[1:], 1}} {
		tx, r := askFor[wire.Transaction](k, customer, "ledger_getTransaction", debit.Hash), askFor[wire.Receipt](k, customer, "ledger_getReceipt", debit.Hash)
		if !reflect.DeepEqual(tx.Tx.Op, debitOfLegs(want.legs...)) || len(r.Events) != want.events || tx.Partial != (customer != k.shop) {
			t.Errorf("%s sees %+v with the events %+v", customer, tx.Tx.Op, r.Events)
		}
	}
}

func TestPayeeSeesTheMemoOnlyIfItCanSeeAllPaymentsInTheTransaction(t *testing.T) {
	k := newBankWithAllowances(t)
	issue := k.terms(k.shop, 5)
	issue.Purpose = ledger.PurposeIssue
	k.do(alice, issue)
	k.do(bob, k.terms(k.shop, 100))
	k.do(bob, k.terms(k.notary, 100))
	own, other := k.leg(bob, k.notary, 2, ""), k.leg(bob, alice, 2, "")
	for _, c := range []struct {
		sender crypto.Address
		op     ledger.Operation
		memo   string
	}{
		{k.shop, debitOfLegs(own), "memo"},
		{k.shop, debitOfLegs(own, own), "memo"},
		{k.shop, &ledger.IssueFor{Owner: alice, Asset: own.Asset, To: k.notary, Amount: issue.Amount}, "memo"}, // exhausts the allowance
		{k.shop, debitOfLegs(own, other), ""},
		{bob, &ledger.RevokeAllAllowances{}, ""}, // also revokes the shop's allowance
	} {
		hash := k.do(c.sender, c.op).Hash
		if tx := askFor[wire.Transaction](k, k.notary, "ledger_getTransaction", hash); tx.Tx.Memo != c.memo || !tx.Partial || len(tx.Raw) > 0 {
			t.Errorf("%+v is shown as %+v", c.op, tx)
		}
		k.fails("notPermitted", k.notary, "ledger_getReceiptProof", hash) // the proof would show the allowance's events
	}
}

func TestSenderWithoutAnAllowanceLearnsNothingAboutTheOwner(t *testing.T) {
	k := newBankWithAllowances(t)
	k.do(bob, k.terms(k.notary, 5000))
	k.freeze(bob)
	for _, owner := range []crypto.Address{alice, bob, founder, strangerAddress} {
		for _, op := range []ledger.Operation{
			debitOfLegs(k.leg(owner, k.shop, 2000, "")),
			&ledger.IssueFor{Owner: owner, Asset: k.node.net.Settlement, To: k.shop, Amount: ledger.NewAmount(1)},
			&ledger.AdmitFor{Owner: owner, Account: bob},
		} {
			k.rejection(k.shop, op, ledger.CodeUnknownAllowance, "unknownAllowance")
		}
	}
}

func TestSpenderDoesNotLearnWhyTheOwnerCannotPay(t *testing.T) {
	k := newBankWithAllowances(t)
	k.do(k.notary, k.terms(k.shop, 5000))
	debit := func(amounts ...uint64) *ledger.TransferFrom {
		op := debitOfLegs()
		for _, amount := range amounts {
			op.Legs = append(op.Legs, k.leg(k.notary, k.shop, amount, ""))
		}
		return op
	}
	tooPoor := k.rejection(k.shop, debit(600, 401), ledger.Applied, "reasonWithheld")
	for _, first := range []uint64{1000, 1001} { // the owner has 1000; the error must be the same either way, to hide that balance
		if e := k.rejection(k.shop, debit(first, 5000), ledger.CodeExceedsAllowance, "exceedsAllowance"); *e.Data.Leg != 1 {
			t.Errorf("%+v", e)
		}
	}
	for _, change := range []func(){
		func() { k.do(k.notary, transferOfLegs(k.leg(k.notary, alice, 1000, ""))) },
		func() { k.freeze(k.notary) },
		func() { k.do(founder, &ledger.FreezeAccount{Account: k.notary}) },
	} {
		change()
		if e := k.rejection(k.shop, debit(1), ledger.Applied, "reasonWithheld"); !reflect.DeepEqual(e, tooPoor) {
			t.Errorf("the rejections differ: %+v and %+v", e, tooPoor)
		}
	}
	k.do(bob, k.terms(k.shop, 5000))
	own := k.sign(k.body(k.shop, debitOfLegs(k.leg(bob, k.shop, 1001, ""))))
	k.fails("insufficientBalance", bobAndShop, "ledger_sendRawTransaction", wire.Bytes(own.Raw))
}

func TestHugeDebitCannotOverflowAPayeesBalance(t *testing.T) {
	k := newBankWithAllowances(t)
	terms, leg := k.terms(k.shop, 0), k.leg(bob, k.notary, 0, "")
	terms.Amount, _ = ledger.MaxAmount.Sub(ledger.NewAmount(1))
	k.do(bob, terms)
	for _, below := range []uint64{999, 1000} { // the payee's balance of 1000 would overflow, or just reach the maximum
		leg.Amount, _ = ledger.MaxAmount.Sub(ledger.NewAmount(below))
		k.rejection(k.shop, debitOfLegs(leg), ledger.CodeInsufficientBalance, "insufficientBalance")
	}
}

func TestGrantErrorIsTheSameForFrozenAndMissingSpenders(t *testing.T) {
	k := newBankWithAllowances(t)
	approve := func(spender crypto.Address, amount uint64) *ledger.Approve {
		return &ledger.Approve{Asset: k.node.net.Settlement, Spender: spender, Amount: ledger.NewAmount(amount)}
	}
	k.do(alice, approve(k.shop, 5))
	k.do(founder, &ledger.FreezeAccount{Account: k.shop})
	missing := k.rejection(bob, k.terms(strangerAddress, 5), ledger.CodeInvalidSpender, "invalidSpender")
	for _, op := range []ledger.Operation{k.terms(k.shop, 5), approve(k.shop, 5), approve(k.shop, 0)} {
		if e := k.rejection(bob, op, ledger.CodeInvalidSpender, "invalidSpender"); !reflect.DeepEqual(e, missing) {
			t.Errorf("the rejections differ: %+v and %+v", e, missing)
		}
	}
	revoke := k.sign(k.body(alice, approve(k.shop, 0)))
	for range 2 { // an owner can revoke a frozen spender's allowance, and resend the revocation
		if r := askFor[wire.Receipt](k, alice, "ledger_sendRawTransactionSync", wire.Bytes(revoke.Raw)); r.Code != 0 {
			t.Errorf("%+v", r)
		}
	}
}

// An allowance to admit accounts lets its spender find out whether an account exists. This known disclosure is listed in
// docs/reference/bound-keys.md, under "What a customer can learn".
func TestAllowanceToAdmitAccountsRevealsWhetherAnAccountExists(t *testing.T) {
	k := newBankWithAllowances(t)
	admit := k.terms(k.shop, 5)
	admit.Purpose, admit.Asset = ledger.PurposeAdmit, crypto.Address{}
	k.do(founder, admit)
	k.do(founder, &ledger.FreezeAccount{Account: k.notary})
	for _, account := range []crypto.Address{alice, k.notary} {
		k.rejection(k.shop, &ledger.AdmitFor{Owner: founder, Account: account}, ledger.CodeAccountExists, "accountExists")
	}
}
