package client

import (
	"context"
	"encoding/json"
	"errors"
	"math/big"
	"sync/atomic"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	gethcrypto "github.com/ethereum/go-ethereum/crypto"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func (n *fakeNode) returns(method string, result any) {
	n.on(method, func([]json.RawMessage) (any, *fakeError) { return result, nil })
}

func receiptOf(tx *ledger.Tx, code ledger.Code) *wire.Receipt {
	r := &wire.Receipt{Hash: tx.Hash, BodyHash: tx.BodyHash, Sender: tx.Sender, Nonce: uint64(tx.Nonce), Code: uint32(code), Status: "refused"}
	if code == ledger.Applied {
		r.Status = "applied"
	}
	return r
}

func rejection(code ledger.Code) *fakeError {
	return &fakeError{wire.CodeRejected, code.Info().Meaning, wire.ErrorData{Name: code.String(), Code: uint32(code), Hint: "sign again"}}
}

func TestInconclusiveRepliesLeaveTheTransactionOutcomeUnknown(t *testing.T) {
	tx := signed(t, dial(t, newFake(t, "net-a")))
	for name, reply := range map[string]any{
		"gateway error":               &fakeError{Code: -32603, Message: "upstream error"},
		"pruned node":                 &fakeError{wire.CodeNotFound, "not kept", wire.ErrorData{Name: "notKept"}},
		"nonce too low":               rejection(ledger.CodeNonceTooLow),
		"nonce too high":              rejection(ledger.CodeNonceTooHigh),
		"nonce spent by unknown":      rejection(ledger.CodeNonceSpent),
		"pending conflict":            rejection(ledger.CodeDuplicateNonce),
		"rejected at admission":       rejection(ledger.CodeInsufficientBalance),
		"empty result":                struct{}{},
		"another receipt":             wire.Receipt{Hash: crypto.Hash{1}, Status: "applied"},
		"refusal without its code":    wire.Receipt{Hash: tx.Hash, Status: "refused"},
		"in a block, nonce not spent": receiptOf(tx, ledger.CodeUnauthorized),
	} {
		t.Run(name, func(t *testing.T) {
			a, b := newFake(t, "net-a"), newFake(t, "net-a")
			c := dial(t, a, b)
			failure, _ := reply.(*fakeError)
			for _, n := range []*fakeNode{a, b} {
				n.on(sync_, func([]json.RawMessage) (any, *fakeError) { return reply, failure })
			}
			_, err := c.SubmitAndWait(t.Context(), tx.Raw)
			if e, is := errors.AsType[*Error](err); !is || e.Outcome != wire.OutcomeUnknown || !e.Pending || *e.Submitted != tx.Hash || e.Hint != resendHint {
				t.Fatalf("%#v", err)
			}
			// The second node has committed the same transaction body with different signatures. It rejects the body in
			// ledger_getOutcome, so the client looks up the nonce.
			b.fails("ledger_getOutcome", wire.CodeRejected, wire.ErrorData{Name: "invalidField"})
			key, _ := crypto.GenerateKey()
			paid, _ := ledger.Sign(c.network, tx.Body, ledger.SchemeBodyHash, key)
			b.returns("ledger_getReceiptByNonce", receiptOf(paid, ledger.Applied))
			b.returns("ledger_getTransaction", nil)
			if r, err := c.SubmitAndWait(t.Context(), tx.Raw); err == nil {
				t.Errorf("accepted the hash of no transaction: %+v", r)
			}
			b.returns("ledger_getTransaction", wire.Transaction{Tx: paid.Body, Raw: paid.Raw})
			if r, err := c.SubmitAndWait(t.Context(), tx.Raw); err != nil || r.Hash != paid.Hash {
				t.Errorf("receipt %+v, %v", r, err)
			}
		})
	}
}

func TestOutcomeQueryRejectsInconsistentReplies(t *testing.T) {
	n := newFake(t, "net-a")
	c := dial(t, n)
	tx := signed(t, c)
	for name, corrupt := range map[string]func(*wire.Outcome){
		"another body":     func(o *wire.Outcome) { o.BodyHash[0]++ },
		"another nonce":    func(o *wire.Outcome) { o.Receipt.Nonce++ },
		"no receipt":       func(o *wire.Outcome) { o.Receipt = nil },
		"failed, but paid": func(o *wire.Outcome) { o.Outcome = wire.OutcomeFailed },
		"unknown, applied": func(o *wire.Outcome) { o.Outcome, o.Receipt = wire.OutcomeUnknown, nil },
	} {
		o := wire.OutcomeOf(tx.BodyHash, receiptOf(tx, ledger.Applied))
		corrupt(o)
		n.returns("ledger_getOutcome", o)
		if got, err := c.Outcome(t.Context(), tx.Body); err == nil {
			t.Errorf("%s: accepted %+v", name, got)
		}
	}
}

func TestPaymentOutcomeDistinguishesIdenticalBodiesBySignature(t *testing.T) {
	n := newFake(t, "net-a")
	c := dial(t, n)
	body := signed(t, c).Body
	signedBy := func(ids ...byte) *ledger.Tx {
		var keys []*crypto.PrivateKey
		for _, id := range ids {
			key, _ := crypto.PrivateKeyFromBytes(append(make([]byte, 31), id))
			keys = append(keys, key)
		}
		tx, _ := ledger.Sign(c.network, body, ledger.SchemeBodyHash, keys...)
		return tx
	}
	for want, committed := range map[string]*ledger.Tx{
		wire.OutcomePaid:    signedBy(1, 2),
		wire.OutcomeUnknown: signedBy(2, 3),
		wire.OutcomeFailed:  signedBy(3, 4),
	} {
		n.returns("ledger_getOutcome", wire.OutcomeOf(committed.BodyHash, receiptOf(committed, ledger.Applied)))
		n.returns("ledger_getTransaction", wire.Transaction{Tx: body, Raw: committed.Raw})
		if o, err := c.PaymentOutcome(t.Context(), signedBy(1, 2).Raw); err != nil || o.Outcome != want {
			t.Errorf("%+v, %v; want %s", o, err, want)
		}
		n.on(sync_, func([]json.RawMessage) (any, *fakeError) { return nil, rejection(ledger.CodeNonceSpent) })
		if _, err := c.ResumePayment(t.Context(), signedBy(1, 2).Raw); want != wire.OutcomePaid && wants(t, err, "nonceSpent").Outcome != want {
			t.Errorf("%v; want %s", err, want)
		}
	}
}

func TestClientAsksOtherNodesIfOneLacksTheReceipt(t *testing.T) {
	pruned, full := newFake(t, "net-a"), newFake(t, "net-a")
	c := dial(t, pruned, full)
	tx := signed(t, c)
	pruned.returns(receipt, nil)
	full.returns(receipt, receiptOf(tx, ledger.Applied))
	if r, err := c.Receipt(t.Context(), tx.Hash); err != nil || r == nil {
		t.Errorf("receipt %+v, %v", r, err)
	}
}

func TestPayDoesNotSignAgainWhileTheOutcomeIsUnknown(t *testing.T) {
	key, _ := crypto.PrivateKeyFromBytes(append(make([]byte, 31), 1))
	for _, reply := range []*fakeError{
		rejection(ledger.CodeDuplicateNonce), rejection(ledger.CodeNonceTooLow), rejection(ledger.CodeNonceSpent),
		rejection(ledger.CodeInsufficientBalance), rejection(ledger.CodeUnauthorized), {Code: -32603, Message: "upstream error"},
		denial("keyMissing"), denial("keyUnknown"), denial("scopeMissing"),
	} {
		n := newFake(t, "net-a")
		c := dial(t, n)
		n.returns("ledger_getAccountInfo", wire.AccountInfo{})
		n.returns("ledger_simulate", wire.Simulation{InactivePayees: noPayees})
		ctx, cancel := context.WithCancel(t.Context())
		n.on(sync_, func([]json.RawMessage) (any, *fakeError) {
			if n.count(sync_) == 3 {
				cancel()
			}
			return nil, reply
		})
		var attempts []*ledger.Tx
		record := func(tx *ledger.Tx) error { attempts = append(attempts, tx); return nil }
		_, err := c.Pay(ctx, key.Address(), signed(t, c).Op, PayOptions{Record: record}, NewLocalSigner(key))
		cancel()
		if e := asError(ctx, "", err); len(attempts) != 1 || e.Outcome != wire.OutcomeUnknown || string(e.Raw()) != string(attempts[0].Raw) {
			t.Errorf("%s: %d signatures, %#v", reply.Message, len(attempts), e)
		}

		sent := n.count(sync_)
		_, err = c.Pay(t.Context(), key.Address(), signed(t, c).Op, PayOptions{
			Record: func(*ledger.Tx) error { return errors.New("disk full") },
		}, NewLocalSigner(key))
		if e := wants(t, err, NameRecord); e.Outcome != wire.OutcomeFailed || n.count(sync_) != sent {
			t.Errorf("a transaction that could not be recorded: %#v", e)
		}
	}
}

func TestPayWithReadOnlyKeySendsNothing(t *testing.T) {
	const probe = "ledger_sendRawTransaction"
	key, _ := crypto.PrivateKeyFromBytes(append(make([]byte, 31), 1))
	readOnly, other := newFake(t, "net-a"), newFake(t, "net-a")
	for _, n := range []*fakeNode{readOnly, other} {
		n.returns("ledger_getAccountInfo", wire.AccountInfo{})
		n.returns("ledger_simulate", wire.Simulation{InactivePayees: noPayees})
		n.fails(sync_, wire.CodeInvalidInput, wire.ErrorData{Name: "scopeMissing"})
	}
	other.fails(probe, -32602, wire.ErrorData{Name: "invalidParams"})
	c, err := Dial(t.Context(), readOnly.URL+"/key/a", other.URL+"/key/b")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	op := signed(t, c).Op

	readOnly.fails(probe, wire.CodeUnavailable, wire.ErrorData{Name: "busy"})
	if err := c.At(0).CheckSubmitScope(t.Context()); err != nil {
		t.Errorf("without a definite answer: %v", err)
	}
	readOnly.fails(probe, wire.CodeInvalidInput, wire.ErrorData{Name: "scopeMissing"})
	_, err = c.At(0).Pay(t.Context(), key.Address(), op, PayOptions{}, NewLocalSigner(key))
	if e := wants(t, err, "scopeMissing"); e.Outcome != wire.OutcomeFailed || e.Submitted != nil || readOnly.count(sync_) != 0 {
		t.Errorf("with a read-only key: %#v", e)
	}
	// The other node denies permission only after it has received the transaction, which does not prove failure.
	for range 2 {
		_, err = c.Pay(t.Context(), key.Address(), op, PayOptions{}, NewLocalSigner(key))
		if e := wants(t, err, "scopeMissing"); e.Outcome != wire.OutcomeUnknown || other.count(probe) != 1 {
			t.Errorf("after %d checks: %#v", other.count(probe), e)
		}
	}
}

func denial(name string) *fakeError {
	return &fakeError{Code: wire.CodeInvalidInput, Message: name, Data: wire.ErrorData{Name: name}}
}

func TestTransactionRejectedAsTooLargeIsReportedAsPossiblyPending(t *testing.T) {
	n := newFake(t, "net-a")
	c := dial(t, n)
	n.on(sync_, func([]json.RawMessage) (any, *fakeError) { return nil, rejection(ledger.CodeTooLarge) })
	_, err := c.SubmitAndWait(t.Context(), signed(t, c).Raw)
	if e := wants(t, err, "tooLarge"); !e.Pending {
		t.Errorf("%#v", e)
	}
}

func TestOutcomeIsUnknownIfACommittedTransactionDiffersOnlyInGas(t *testing.T) {
	n := newFake(t, "net-a")
	c := dial(t, n)
	key, _ := gethcrypto.ToECDSA(append(make([]byte, 31), 1))
	withGas := func(gas uint64) []byte {
		transfer := &types.LegacyTx{To: &common.Address{19: 9}, Value: big.NewInt(1), Gas: gas}
		raw, _ := types.MustSignNewTx(key, types.NewEIP155Signer(big.NewInt(7077)), transfer).MarshalBinary()
		return raw
	}
	winner := c.newSubmission(withGas(21_000), byBody).tx
	n.returns("ledger_getOutcome", wire.OutcomeOf(winner.BodyHash, receiptOf(winner, ledger.Applied)))
	n.returns("ledger_getTransaction", wire.Transaction{Tx: winner.Body, Raw: winner.Raw})
	n.fails(sync_, wire.CodeRejected, wire.ErrorData{Name: "nonceSpent", Code: 22, Hash: &winner.Hash, BodyHash: &winner.BodyHash})
	_, err := c.SubmitAndWait(t.Context(), withGas(21_001))
	if e := wants(t, err, "nonceSpent"); e.Outcome != wire.OutcomeUnknown || *e.Hash != winner.Hash {
		t.Errorf("%#v", e)
	}
}

func TestCheckFindsMissingAndSuperfluousSigners(t *testing.T) {
	n := newFake(t, "net-a")
	c := dial(t, n)
	twoOfThree := wire.Authority{Threshold: 2}
	var signers []Signer
	for i := range byte(3) {
		twoOfThree.Keys = append(twoOfThree.Keys, ledger.Key{Address: crypto.Address{i + 1}, Weight: 1})
		signers = append(signers, NewExternalSigner(crypto.Address{i + 1}, FormDER, nil))
	}
	n.returns("ledger_simulate", wire.Simulation{Authorisers: []wire.Authority{twoOfThree}, InactivePayees: noPayees})
	body := signed(t, c).Body
	wants(t, c.Check(t.Context(), body, signers[0]), ledger.CodeUnauthorized.String())
	wants(t, c.Check(t.Context(), body, signers...), ledger.CodeSuperfluous.String())
	if err := c.Check(t.Context(), body, signers[1:]...); err != nil {
		t.Error(err)
	}
}

func TestRateLimitedSubmissionIsRetriedWithoutAnOutcomeQuery(t *testing.T) {
	n := newFake(t, "net-a")
	c := dial(t, n)
	tx := signed(t, c)
	var sent atomic.Int32
	n.on(sync_, func([]json.RawMessage) (any, *fakeError) {
		if sent.Add(1) == 1 {
			return nil, &fakeError{wire.CodeUnavailable, "too often", wire.ErrorData{Name: "rateLimited"}}
		}
		return receiptOf(tx, ledger.Applied), nil
	})
	if _, err := c.ResumePayment(t.Context(), tx.Raw); err != nil || n.count("ledger_getOutcome") != 0 {
		t.Errorf("%v after %d queries", err, n.count("ledger_getOutcome"))
	}
}
