package rpc

import (
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The test follows the hint of each rejection.
func TestPaymentThatABankCannotHandleIsLocatedAndCanBeResent(t *testing.T) {
	for code, c := range map[ledger.Code]struct {
		cause, repair func(*interbank)
		leg           int
		address       func(*interbank) crypto.Address
	}{
		ledger.CodeBankCannotSettle: {
			func(k *interbank) { k.must(k.notary, transferOfLegs(k.leg(k.notary, alice, 1, ""))) },
			func(k *interbank) { k.must(alice, transferOfLegs(k.leg(alice, k.notary, 1, ""))) },
			1, func(k *interbank) crypto.Address { return k.a },
		},
		ledger.CodeBankCannotReceive: {
			func(k *interbank) { k.must(k.bankB, &ledger.PauseAsset{Asset: k.b}) },
			func(k *interbank) { k.must(k.bankB, &ledger.ResumeAsset{Asset: k.b}) },
			0, func(k *interbank) crypto.Address { return k.shop },
		},
	} {
		k := newInterbank(t)
		h, body := k.unbound(), k.body(bob, transferOfLegs(k.toShop(500), k.toShop(500)))
		raw := hexOf(k.sign(body).Raw)
		wantOutcome := func(want string) {
			t.Helper()
			var got wire.Outcome
			if h.result(t, &got, "ledger_getOutcome", body); got.Outcome != want {
				t.Errorf("%s: got %+v, want %s", code, got, want)
			}
		}
		c.cause(k)
		e := h.refused(t, wire.CodeRejected, code.String(), "ledger_sendRawTransaction", raw).Data
		if *e.Leg != c.leg || *e.Address != c.address(k) || !strings.HasPrefix(e.Hint, "nothing was paid") || !strings.Contains(e.Hint, "ledger_getOutcome") {
			t.Errorf("%s: leg %d, address %s, hint %q", code, *e.Leg, e.Address, e.Hint)
		}
		wantOutcome(wire.OutcomeUnknown)
		c.repair(k)
		var receipt wire.Receipt
		h.result(t, &receipt, "ledger_sendRawTransactionSync", raw)
		wantOutcome(wire.OutcomePaid)
	}
}

// holdForOutsider commits a hold for a customer of bank B that no member sponsors.
func (k *interbank) holdForOutsider(arbiter crypto.Address) (hold, payee crypto.Address) {
	payee = ledgertest.Address("outsider")
	k.keys[payee] = ledgertest.Key("outsider")
	k.must(alice, transferOfLegs(k.leg(alice, payee, 1, "")))
	k.must(k.bankB, &ledger.ApproveHolder{Asset: k.b, Account: payee})
	k.must(payee, &ledger.ChooseDeposit{Asset: k.b})
	terms := &ledger.CreateHold{From: bob, To: payee, Arbiter: arbiter, Asset: k.a, Amount: ledger.NewAmount(5), Expiry: genesisTime + 100}
	return k.must(bob, terms).Events[0].Other, payee
}

func TestInactivePayeeOfAConvertedCaptureIsReported(t *testing.T) {
	k := newInterbank(t)
	hold, payee := k.holdForOutsider(alice)
	k.propose(&ledger.AdmitMemberAction{Admin: payee, Name: "Payee"}, &ledger.SuspendMemberAction{Member: payee})
	var s wire.Simulation
	k.unbound().result(t, &s, "ledger_simulate", k.body(alice, &ledger.CaptureHold{Hold: hold, Amount: ledger.NewAmount(5)}))
	if want := []wire.InactivePayee{{Account: payee, Reason: wire.MemberSuspended}}; !slices.Equal(s.InactivePayees, want) {
		t.Errorf("got %+v, want %v", s, want)
	}
}

func TestConversionReachesTheSubscribersOfEveryPartyAndAsset(t *testing.T) {
	k := newInterbank(t)
	hold, payee := k.holdForOutsider(crypto.Address{})
	start := &wire.Cursor{Height: uint64(k.node.Height()), Index: wire.IndexBlockEnd}
	capture := k.must(payee, &ledger.CaptureHold{Hold: hold, Amount: ledger.NewAmount(5), Reference: "part"})
	h, schema := k.unbound(), noticeSchema(t)
	for name, options := range map[string]wire.SubscribeOptions{
		"payer": {Account: &bob}, "payer's bank": {Account: &k.notary}, "payee's bank": {Account: &k.bankB}, "hold": {Account: &hold},
		"paid asset": {Asset: &k.a}, "reserve asset": {Asset: &k.node.net.Settlement}, "payee and its asset": {Account: &payee, Asset: &k.b},
		"payer's member": {Member: &founder}, "reference": {Reference: new("part")},
	} {
		options.Cursor = start
		l := listen(t, h, "receipts", options)
		l.schema = schema
		if got := l.until(wire.Cursor{Height: capture.Height}); len(got) != 1 || !slices.Equal(got[0].Receipt.Events, capture.Events) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestSponsoredAssetsIncludeDepositAssets(t *testing.T) {
	k := newInterbank(t)
	var got wire.Sponsored
	if k.unbound().result(t, &got, "ledger_getSponsored", founder); !slices.Contains(got.Assets, k.a) || !slices.Contains(got.Assets, k.b) {
		t.Errorf("got %+v", got)
	}
}

func TestDepositsAndDelegationBeforeTheUpgradeAreRejectedWithAdvice(t *testing.T) {
	k := newBankWithAllowances(t)
	k.node.commit(t)
	h, grant := k.unbound(), k.terms(k.shop, 1)
	grant.Purpose = ledger.PurposeFreeze
	for op, name := range map[ledger.Operation]string{&ledger.ChooseDeposit{Asset: grant.Asset}: "malformed", grant: "invalidField"} {
		body := k.body(alice, op)
		for _, e := range []*answerError{
			h.refused(t, jsonrpc.CodeInvalidParams, "invalidParams", "ledger_simulate", body),
			h.refused(t, wire.CodeRejected, name, "ledger_sendRawTransaction", hexOf(k.sign(body).Raw)),
		} {
			if !strings.Contains(e.Message, "needs protocol 5") {
				t.Errorf("%s: %s", op.Kind(), e.Message)
			}
		}
	}
}
