package client

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// succeed makes the fake node serve a new network that has replaced the network old. The URL stays the same.
func (n *fakeNode) succeed(old *ledger.Network) {
	n.returns("ledger_status", wire.Status{NetworkID: "successor", ChainID: 7078, Height: 5, SettlementAsset: settlement, Predecessor: &ledger.Predecessor{
		NetworkIDs: ledger.NetworkIDs{NetworkID: old.ID, ChainID: old.ChainID}, Settlement: settlement, SettlementDecimals: 18,
	}})
	n.fails("ledger_sendRawTransactionSync", wire.CodeUnavailable, wire.ErrorData{Name: NamePredecessor})
	n.fails("ledger_getOutcome", wire.CodeUnavailable, wire.ErrorData{Name: "busy"})
}

func TestPaymentForAPredecessorNetworkHasAnUnknownOutcome(t *testing.T) {
	n := newFake(t, "old")
	running := dial(t, n)
	tx := signed(t, running)
	n.succeed(running.Network())
	restarted := dial(t, n)
	for i, c := range []*Client{running, restarted} {
		_, err := c.ResumePayment(t.Context(), tx.Raw)
		e, _ := errors.AsType[*Error](err)
		if e == nil || e.Name != NamePredecessor || e.Outcome != wire.OutcomeUnknown ||
			!e.Pending || e.Temporary() || n.count("ledger_sendRawTransactionSync") != i+1 {
			t.Errorf("client %d: %#v", i, e)
		}
	}
	byBytes, err1 := restarted.PaymentOutcome(t.Context(), tx.Raw)
	byBody, err2 := restarted.OutcomeOn(t.Context(), running.Network(), tx.Body)
	if err1 != nil || err2 != nil || *byBytes != *byBody || byBody.Reason != wire.ReasonPredecessor || byBody.BodyHash != tx.BodyHash {
		t.Errorf("%+v, %v; %+v, %v", byBytes, err1, byBody, err2)
	}
	key, _ := crypto.GenerateKey()
	_, err := running.Pay(t.Context(), tx.Sender, tx.Op, PayOptions{}, NewLocalSigner(key))
	if e, _ := errors.AsType[*Error](err); e == nil || e.Name != NameNetwork || e.Submitted != nil {
		t.Errorf("a new payment for the old network: %v", err)
	}
}

func TestOutcomeQueryIncludesTheBodyHashOnlyIfTheNetworkIsKnown(t *testing.T) {
	n := newFake(t, "successor")
	c := dial(t, n)
	tx := signed(t, c)
	n.on("ledger_getOutcome", func(params []json.RawMessage) (any, *fakeError) {
		if len(params) == 2 && string(params[1]) == `"`+tx.BodyHash.String()+`"` {
			return wire.Outcome{Outcome: wire.OutcomeFailed, Reason: wire.ReasonExpired, BodyHash: tx.BodyHash}, nil
		}
		return wire.Outcome{Outcome: wire.OutcomeUnknown, Reason: wire.ReasonPredecessor, BodyHash: tx.BodyHash}, nil
	})
	bare, err1 := c.Outcome(t.Context(), tx.Body)
	named, err2 := c.OutcomeOn(t.Context(), c.Network(), tx.Body)
	stored, err3 := c.PaymentOutcome(t.Context(), tx.Raw)
	if err := errors.Join(err1, err2, err3); err != nil || bare.Outcome != wire.OutcomeUnknown ||
		named.Outcome != wire.OutcomeFailed || stored.Outcome != wire.OutcomeFailed {
		t.Errorf("%+v, %+v, %+v, %v", bare, named, stored, err)
	}
}
