package rpc

import (
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

const caseReference = "SAR-4711"

// notices returns the notices that a customer's subscription delivers for the blocks after a height.
func (k *bank) notices(customer crypto.Address, after ledger.Height, reference *string) []wire.Notice {
	k.native.Progress = 0
	l := k.connect(customer)
	l.subscribe(native.FollowReceipts, wire.SubscribeOptions{Reference: reference, Cursor: &wire.Cursor{Height: uint64(after), Index: wire.IndexBlockEnd}})
	notices := l.until(wire.Cursor{Height: uint64(k.node.Height()), Index: wire.IndexBlockEnd})
	return slices.DeleteFunc(notices, func(n wire.Notice) bool { return n.Receipt == nil && n.Own == nil })
}

func TestCustomerSeesControlsOfItsAccountWithoutTheirCaseReference(t *testing.T) {
	k := newInterbank(t)
	start, one := k.node.Height(), ledger.NewAmount(1)
	controls := []*wire.Receipt{
		k.must(k.notary, &ledger.FreezeHolder{Asset: k.a, Account: bob, Reference: caseReference}),
		k.must(k.notary, &ledger.UnfreezeHolder{Asset: k.a, Account: bob, Reference: caseReference}),
		k.must(k.notary, &ledger.FreezeBalance{Asset: k.a, Account: bob, Amount: one, Reference: caseReference}),
		k.must(k.notary, &ledger.Clawback{Asset: k.a, From: bob, To: k.notary, Amount: one, Reason: 1, Reference: caseReference}),
		k.must(k.notary, &ledger.RevokeHolder{Asset: k.a, Account: bob}), // Bob still has a balance
		k.must(founder, &ledger.FreezeAccount{Account: bob, Reference: caseReference}),
		k.must(founder, &ledger.UnfreezeAccount{Account: bob, Reference: caseReference}),
	}
	for _, r := range controls {
		tx, receipt := askFor[wire.Transaction](k.bank, bob, "ledger_getTransaction", r.Hash), askFor[wire.Receipt](k.bank, bob, "ledger_getReceipt", r.Hash)
		want := r.Events[0]
		want.Reference = ""
		if !tx.Partial || tx.Tx.Memo != "" || len(tx.Raw) > 0 || !receipt.Partial || !slices.Equal(receipt.Events, []wire.Event{want}) {
			t.Errorf("%s: got %+v and %+v", r.Kind, tx, receipt)
		}
		if a := k.ask(bob, "ledger_getTransaction", r.Hash); strings.Contains(string(a.Result), caseReference) {
			t.Errorf("%s: got %s", r.Kind, a.Result)
		}
		k.fails("notPermitted", bob, "ledger_getReceiptProof", r.Hash)
	}
	if r := askFor[wire.Receipt](k.bank, k.notary, "ledger_getReceipt", controls[0].Hash); r.Partial || r.Events[0].Reference != caseReference {
		t.Errorf("the issuer got %+v", r)
	}
	if h := askFor[wire.Holder](k.bank, bob, "ledger_getHolder", k.a, bob); h.FrozenAmount != one {
		t.Errorf("got %+v", h)
	}

	k.must(founder, &ledger.Propose{VotingPeriod: 3600, Delay: 1, Actions: ledger.ActionList{&ledger.FreezeAccountAction{Account: bob, Reference: caseReference}}})
	k.node.commit(t) // the vote takes effect as an event of the block
	notices := k.notices(bob, start, nil)
	if len(notices) != len(controls)+1 || notices[len(controls)].Own.Events[0].Reference != "" {
		t.Errorf("got the notices %+v", notices)
	}
	if found := k.notices(bob, start, new(caseReference)); len(found) > 0 {
		t.Errorf("a guess of the reference matches %+v", found)
	}
	if history := string(k.ask(bob, "ledger_getHistory", bob).Result); strings.Contains(history, caseReference) || strings.Count(history, `"accountFrozen"`) != 2 {
		t.Errorf("got the history %s", history)
	}
}

func TestIssuerSeesTheWholeFreezeThatItsDelegateSent(t *testing.T) {
	k := newInterbank(t)
	k.must(k.notary, &ledger.GrantAllowance{
		Spender: alice, Purpose: ledger.PurposeFreeze, Asset: k.a, AnyPayee: true, Amount: ledger.NewAmount(1), Expiry: genesisTime + 1000,
	})
	hash := k.must(alice, &ledger.FreezeHolder{Asset: k.a, Account: k.shop, Reference: caseReference}).Hash
	for _, customer := range []crypto.Address{k.notary, alice} {
		tx, r := askFor[wire.Transaction](k.bank, customer, "ledger_getTransaction", hash), askFor[wire.Receipt](k.bank, customer, "ledger_getReceipt", hash)
		if tx.Partial || tx.Tx.Memo == "" || r.Partial || r.Events[1].Reference != caseReference {
			t.Errorf("got %+v and %+v", tx, r)
		}
	}
}

func TestCustomerCannotDetectAnotherBanksFreeze(t *testing.T) {
	k := newInterbank(t)
	spend := k.body(bob, transferOfLegs(ledger.Leg{From: bob, To: k.shop, Asset: k.b, Amount: ledger.NewAmount(1)}))
	answers := func() (all []string) {
		for limit := 1; limit <= 5; limit++ { // fewer items than Bob has, as many, and more
			all = append(all, string(k.ask(bob, "ledger_getHistory", bob, map[string]int{"limit": limit}).Result))
		}
		return append(all, string(k.ask(bob, "ledger_getHolder", k.b, bob).Result),
			askFor[wire.Simulation](k.bank, bob, "ledger_simulate", spend).Message,
			k.ask(bob, "ledger_sendRawTransaction", wire.Bytes(k.sign(spend).Raw)).Error.Message)
	}
	start, before := k.node.Height(), answers()
	freezes := []*wire.Receipt{
		k.must(k.bankB, &ledger.FreezeBalance{Asset: k.b, Account: bob, Amount: ledger.NewAmount(7)}),
		k.must(k.bankB, &ledger.FreezeHolder{Asset: k.b, Account: bob}),
		k.must(k.bankB, &ledger.UnfreezeHolder{Asset: k.b, Account: bob}),
		k.must(k.bankB, &ledger.FreezeHolder{Asset: k.b, Account: bob}),
	}
	for i, after := range answers() {
		if after != before[i] {
			t.Errorf("an answer changed from %s to %s", before[i], after)
		}
	}
	if notices := k.notices(bob, start, nil); len(notices) > 0 {
		t.Errorf("got the notices %+v", notices)
	}
	for _, r := range freezes {
		for _, method := range []string{"ledger_getReceipt", "ledger_getTransaction", "ledger_getReceiptProof", "eth_getTransactionReceipt", "eth_getTransactionByHash"} {
			if a := k.ask(bob, method, r.Hash); string(a.Result) != "null" {
				t.Errorf("%s: got %s %+v", method, a.Result, a.Error)
			}
		}
	}

	k.queue(k.bankB, &ledger.FreezeBalance{Asset: k.b, Account: bob})
	own := k.do(bob, transferOfLegs(k.leg(bob, alice, 1, "")))
	block := k.as(k.secrets[bob], request("eth_getBlockByNumber", "latest", true)).Body.String()
	if strings.Count(block, `"transactionIndex"`) != 1 || !strings.Contains(block, `"transactionIndex":"0x0"`) || !strings.Contains(block, own.Hash.String()) {
		t.Errorf("got the block %s", block)
	}

	k.must(k.bankB, &ledger.ApproveHolder{Asset: k.b, Account: bob})
	if !askFor[wire.Holder](k.bank, bob, "ledger_getHolder", k.b, bob).Frozen || askFor[wire.Receipt](k.bank, bob, "ledger_getReceipt", freezes[3].Hash) == nil {
		t.Error("the bank's own customer does not see the freeze")
	}
}
