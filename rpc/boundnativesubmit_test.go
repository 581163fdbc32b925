package rpc

import (
	"context"
	"reflect"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestCustomerCannotSimulateOperationsOnOtherAccounts(t *testing.T) {
	k := newBank(t)
	asset, one := k.node.net.Settlement, ledger.NewAmount(1)
	k.fails("notPermitted", alice, "ledger_simulate", k.body(bob, transferOfLegs(k.leg(bob, alice, 1, ""))))
	for _, op := range []ledger.Operation{
		transferOfLegs(k.leg(bob, alice, 1, "")),
		&ledger.Redeem{Asset: asset, From: bob, Amount: one},
		&ledger.Clawback{Asset: asset, From: bob, To: alice, Amount: one, Reason: 1},
		&ledger.FreezeHolder{Asset: asset, Account: bob},
		&ledger.CloseAccount{Account: bob},
	} {
		k.fails("notPermitted", alice, "ledger_simulate", k.body(alice, op))
	}
}

func TestAnotherCustomersHoldIsReportedAsNonexistent(t *testing.T) {
	k := newBank(t)
	one := ledger.NewAmount(1)
	for _, hold := range []crypto.Address{k.hold(bob, k.shop, crypto.Address{}, 99), strangerAddress} {
		for _, op := range []ledger.Operation{
			&ledger.ReleaseHold{Hold: hold},
			&ledger.CaptureHold{Hold: hold, Amount: one},
			&ledger.Settle{Captures: []ledger.Capture{{Hold: hold, By: k.notary, Amount: one}}},
		} {
			body := k.body(k.notary, op)
			if s := askFor[wire.Simulation](k, k.notary, "ledger_simulate", body); ledger.Code(s.Code) != ledger.CodeUnknownHold {
				t.Errorf("%s: %+v", op.Kind(), s)
			}
			k.fails("unknownHold", k.notary, "ledger_sendRawTransaction", wire.Bytes(k.sign(body).Raw))
		}
	}
}

// Anyone can compute a hold's ID from an address and a nonce. If simulating a payment to that ID failed with a distinct
// error, customers could discover each other's holds and nonces.
func TestPaymentToAHoldIDDoesNotRevealTheHoldToOtherCustomers(t *testing.T) {
	k := newBank(t)
	open, ended := k.hold(bob, k.shop, crypto.Address{}, 99), k.hold(bob, k.shop, crypto.Address{}, 99)
	k.do(k.shop, &ledger.ReleaseHold{Hold: ended})
	for _, hold := range []crypto.Address{open, ended} {
		for customer, want := range map[crypto.Address]ledger.Code{k.shop: ledger.CodeKeylessRecipient, k.notary: ledger.Applied} {
			body := k.body(customer, transferOfLegs(k.leg(customer, hold, 1, "")))
			if s := askFor[wire.Simulation](k, customer, "ledger_simulate", body); ledger.Code(s.Code) != want {
				t.Errorf("want %s, got %+v", want, s)
			}
			estimate := k.ask(customer, "eth_estimateGas", map[string]any{"from": customer, "to": hold})
			if (estimate.Error == nil) != (want == ledger.Applied) {
				t.Errorf("want %s, but the estimate's error is %+v", want, estimate.Error)
			}
		}
	}
}

func TestPayeeCanSimulateCapturingAndRefundingARestrictedAsset(t *testing.T) {
	k := newBank(t)
	created := k.do(alice, &ledger.CreateAsset{Symbol: "BOND", Name: "Bond", Flags: ledger.FlagRestricted})
	bond, one := k.node.net.AssetAddress(alice, created.Nonce), ledger.NewAmount(1)
	k.do(alice, &ledger.ApproveHolder{Asset: bond, Account: bob})
	k.do(alice, &ledger.ApproveHolder{Asset: bond, Account: k.shop})
	k.do(alice, &ledger.Issue{Asset: bond, To: bob, Amount: one})
	held := k.do(bob, &ledger.CreateHold{From: bob, To: k.shop, Asset: bond, Amount: one, Expiry: genesisTime + 99})
	body := k.body(k.shop, &ledger.Settle{
		Captures: []ledger.Capture{{Hold: k.node.net.HoldID(bob, held.Nonce, 0), By: k.shop, Amount: one}},
		Legs:     []ledger.Leg{{From: k.shop, To: bob, Asset: bond, Amount: one}},
	})
	if s := askFor[wire.Simulation](k, k.shop, "ledger_simulate", body); s.Code != 0 {
		t.Error(s.Message)
	}
}

func TestCustomerAPIKeyLearnsOnlyWhetherAPayeeCanReceive(t *testing.T) {
	k := newBank(t)
	body := k.body(bob, transferOfLegs(k.leg(bob, strangerAddress, 1, ""), k.leg(bob, k.shop, 1, "")))
	if s := askFor[wire.Simulation](k, bob, "ledger_simulate", body); s.Code != 0 || len(s.Events) != 2 {
		t.Errorf("want the two transfers without accountCreated, got %+v", s)
	}
	k.freeze(k.shop)
	s := askFor[wire.Simulation](k, bob, "ledger_simulate", body)
	e := k.fails("recipientInactive", bob, "ledger_sendRawTransaction", wire.Bytes(k.sign(body).Raw))
	if ledger.Code(s.Code) != ledger.CodeRecipientInactive || *s.Leg != 1 || *e.Data.Address != k.shop || s.Message != e.Message {
		t.Errorf("the simulation is %+v, and the rejection is %+v", s, e)
	}
	for _, code := range []ledger.Code{ledger.CodeRecipientNotAdmitted, ledger.CodeRecipientInactive, ledger.CodeRecipientNotApproved} {
		if !reflect.DeepEqual(native.PayeeRefusal(code, ledger.Location{}), native.PayeeRefusal(ledger.CodeRecipientFrozen, ledger.Location{})) {
			t.Errorf("%s can be distinguished", code)
		}
	}
}

func TestCapturingAHoldDoesNotRevealWhetherThePayerIsFrozen(t *testing.T) {
	k := newBank(t)
	id := k.hold(bob, k.shop, crypto.Address{}, 99)
	k.freeze(bob)
	capture := func(amount uint64) ledger.Body {
		return k.body(k.shop, &ledger.CaptureHold{Hold: id, Amount: ledger.NewAmount(amount)})
	}
	for _, body := range []ledger.Body{capture(50), capture(51)} {
		before, after := askFor[wire.Simulation](k, k.shop, "ledger_simulate", body, 1), askFor[wire.Simulation](k, k.shop, "ledger_simulate", body, 2)
		if before.Height = after.Height; !reflect.DeepEqual(before, after) {
			t.Errorf("the freeze changes the simulation from %+v to %+v", before, after)
		}
	}
	k.fails("exceedsHold", k.shop, "ledger_sendRawTransaction", wire.Bytes(k.sign(capture(51)).Raw))
	k.fails("reasonWithheld", k.shop, "ledger_sendRawTransaction", wire.Bytes(k.sign(capture(50)).Raw))
}

func TestMissingSignatureErrorRevealsNoAccountState(t *testing.T) {
	k := newBank(t)
	committed := k.payroll()
	k.fails("notPermitted", k.shop, "ledger_sendRawTransaction", wire.Bytes(committed.Raw))
	k.fails("notPermitted", k.shop, "ledger_sendRawTransactionSync", wire.Bytes(committed.Raw))
	var first *answerError
	for _, stranger := range []crypto.Address{alice, strangerAddress} {
		op := transferOfLegs(k.leg(bob, k.shop, 1, ""), k.leg(stranger, k.shop, 1, ""))
		for _, body := range []ledger.Body{
			{Sender: stranger, Op: op}, {Sender: stranger, Nonce: 1, Op: op}, {Sender: stranger, Nonce: 9999, Op: op}, k.body(bob, op),
		} {
			for _, signers := range [][]crypto.Address{{bob}, {bob, k.shop, k.notary}} {
				e := k.fails("unauthorized", bob, "ledger_sendRawTransaction", wire.Bytes(k.sign(body, signers...).Raw))
				if first == nil {
					first = e
				}
				if !reflect.DeepEqual(e, first) {
					t.Errorf("the rejections differ: %+v and %+v", e, first)
				}
			}
		}
	}
}

// swap returns a transfer in which Bob pays the notary and the shop pays Bob. Bob sends it, and the shop co-signs.
func (k *bank) swap(bobPays, shopPays uint64) ledger.Body {
	return k.body(bob, transferOfLegs(k.leg(bob, k.notary, bobPays, ""), k.leg(k.shop, bob, shopPays, "")))
}

func TestCoSignerCanSubmitAndResendATransaction(t *testing.T) {
	k := newBank(t)
	tx := k.sign(k.swap(1, 2))
	r := askFor[wire.Receipt](k, k.shop, "ledger_sendRawTransactionSync", wire.Bytes(tx.Raw))
	o := askFor[wire.Outcome](k, k.shop, "ledger_getOutcome", tx.Body)
	if !r.Partial || len(r.Events) != 1 || r.BodyHash != tx.BodyHash || o.Outcome != wire.OutcomePaid || !reflect.DeepEqual(o.Receipt, r) {
		t.Errorf("the receipt is %+v, and the outcome is %+v", r, o)
	}
	k.nonces[bob]++
	k.do(bob, &ledger.SetKeys{Threshold: 1, Keys: []ledger.Key{{Address: k.notary, Weight: 1}}})
	if hash := askFor[crypto.Hash](k, k.shop, "ledger_sendRawTransaction", wire.Bytes(tx.Raw)); *hash != tx.Hash {
		t.Errorf("resending after a change of keys returns %s", hash)
	}
}

func TestRejectionDoesNotRevealAnotherSignersBalanceOrNonce(t *testing.T) {
	k := newBank(t)
	reject := func(name string, customer crypto.Address, body ledger.Body, signers ...crypto.Address) *answerError {
		t.Helper()
		return k.fails(name, customer, "ledger_sendRawTransaction", wire.Bytes(k.sign(body, signers...).Raw))
	}
	theirs, mine := reject("reasonWithheld", k.shop, k.swap(1001, 1)), reject("reasonWithheld", k.shop, k.swap(1, 1001))
	if !reflect.DeepEqual(theirs, mine) || mine.Code != wire.CodeRejected || mine.Data.Code != 0 {
		t.Errorf("the rejections are %+v and %+v", theirs, mine)
	}
	reject("insufficientBalance", bobAndShop, k.swap(1001, 1))
	reject("superfluousSignature", k.shop, k.swap(1, 1), bob, k.shop, alice)
	ahead := k.swap(1, 1)
	ahead.Nonce = 9999
	reject("reasonWithheld", k.shop, ahead)
	reject("nonceTooHigh", bob, ahead)
	reject("reasonWithheld", alice, k.body(alice, &ledger.Clawback{
		Asset: k.node.net.Settlement, From: bob, To: alice, Amount: ledger.NewAmount(1001), Reason: 1,
	}))
	late := k.swap(1, 1)
	spender := k.do(bob, transferOfLegs(k.leg(bob, alice, 1, "")))
	if e := reject("nonceSpent", k.shop, late); e.Data.Hash != nil || e.Data.BodyHash != nil {
		t.Errorf("the co-signer learns of the sender's other transaction: %+v", e)
	}
	if e := reject("nonceSpent", bob, late); *e.Data.Hash != spender.Hash {
		t.Errorf("the sender gets %+v", e)
	}
}

func TestGetOutcomeHidesSendersNoncesFromCoSigner(t *testing.T) {
	k := newBank(t)
	spent, unspent := k.swap(1, 1), k.swap(1, 1)
	spent.ValidUntil = genesisTime + 1
	unspent.ValidUntil = genesisTime + 1
	unspent.Nonce = 5
	k.do(bob, transferOfLegs(k.leg(bob, alice, 1, "")))
	for _, want := range []string{wire.ReasonOpen, wire.ReasonExpired} {
		for _, body := range []ledger.Body{spent, unspent} {
			if o := askFor[wire.Outcome](k, k.shop, "ledger_getOutcome", body); o.Reason != want || o.Receipt != nil {
				t.Errorf("nonce %d: want %s, got %+v", body.Nonce, want, o)
			}
		}
		k.node.commit(t)
	}
	refused := k.do(bob, k.swap(1, 5000).Op)
	if o := askFor[wire.Outcome](k, k.shop, "ledger_getOutcome", refused.Body); o.Reason != wire.ReasonRefused {
		t.Errorf("the outcome of a refused transaction is %+v", o)
	}
	if askFor[wire.Receipt](k, k.shop, "ledger_getReceipt", refused.Hash) == nil ||
		askFor[wire.Receipt](k, k.notary, "ledger_getReceipt", refused.Hash) != nil {
		t.Error("a refused transaction must be visible to its co-signer, and not to its payee")
	}
	k.harness = newHarnessOver(t, k.options, k.node, withoutHistory{k.node})
	if o := askFor[wire.Outcome](k, k.shop, "ledger_getOutcome", spent); o.Outcome != wire.OutcomeUnknown {
		t.Errorf("the outcome on a pruned node is %+v", o)
	}
}

// overQuota is a node on which every sender has too many pending transactions.
type overQuota struct{ *memory }

func (overQuota) Admit(context.Context, *ledger.Tx, ledger.Code) (native.Verdict, error) {
	return native.Verdict{}, native.ErrAccountQuota
}

func TestMempoolQuotaErrorIsShownOnlyToTheSender(t *testing.T) {
	k := newBank(t)
	k.harness = newHarnessOver(t, k.options, k.node, overQuota{k.node})
	raw := wire.Bytes(k.sign(k.swap(1, 1)).Raw)
	k.fails("accountQuota", bob, "ledger_sendRawTransaction", raw)
	k.fails("poolFull", k.shop, "ledger_sendRawTransaction", raw)
}

// A lagging node may not know a co-signer's current keys, so it must return a retryable error. The network may already
// have executed the transaction.
func TestLaggingNodeDoesNotRejectACoSignersSignature(t *testing.T) {
	k := newBank(t)
	k.node.catching = true
	k.fails("catchingUp", bob, "ledger_sendRawTransaction", wire.Bytes(k.sign(k.swap(1, 1), bob, k.notary).Raw))
}

// paidTwin is a fake node that rejects every submission because the sender is frozen. It also reports that the same
// transaction body was already committed with different signatures.
type paidTwin struct {
	*memory
	bodyHash crypto.Hash
}

func (n paidTwin) Admit(context.Context, *ledger.Tx, ledger.Code) (native.Verdict, error) {
	return native.Verdict{Code: ledger.CodeSenderInactive, HolderHash: &crypto.Hash{1}, HolderBodyHash: &n.bodyHash}, nil
}

func TestCoSignerIsToldThatTransactionWasAlreadyCommitted(t *testing.T) {
	k := newBank(t)
	tx := k.sign(k.swap(1, 1))
	k.harness = newHarnessOver(t, k.options, k.node, paidTwin{k.node, tx.BodyHash})
	if e := k.fails("nonceSpent", k.shop, "ledger_sendRawTransaction", wire.Bytes(tx.Raw)); *e.Data.BodyHash != tx.BodyHash {
		t.Errorf("%+v", e)
	}
}

// refusing is a fake node that always reports an insufficient balance. The real mempool also reports that error in
// preference to a duplicate nonce.
type refusing struct{ *memory }

func (refusing) Admit(context.Context, *ledger.Tx, ledger.Code) (native.Verdict, error) {
	return native.Verdict{Code: ledger.CodeInsufficientBalance}, nil
}

func TestReusingAPendingNonceDoesNotRevealOtherBalances(t *testing.T) {
	k := newBank(t)
	probe := k.sign(k.body(alice, &ledger.Clawback{Asset: k.node.net.Settlement, From: bob, To: alice, Amount: ledger.NewAmount(1001), Reason: 1}))
	pending := k.queue(alice, transferOfLegs(k.leg(alice, bob, 1, "")))
	k.harness = newHarnessOver(t, k.options, k.node, refusing{k.node})
	if e := k.fails(ledger.CodeDuplicateNonce.String(), alice, "ledger_sendRawTransaction", wire.Bytes(probe.Raw)); *e.Data.Hash != pending.Hash {
		t.Errorf("%+v", e)
	}
}
