package proof_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client/proof"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// The largest outcome belongs to direct debits that all convert, with the longest amounts and with references that JSON
// must escape.
func TestProofOfTheMostConversionsIsWithinTheSizeLimit(t *testing.T) {
	c, amount := newChain(t, 1), ledger.MaxAmount
	leg := ledger.Leg{From: crypto.Address{3}, To: crypto.Address{1}, Asset: crypto.Address{2}, Amount: amount, Reference: strings.Repeat("<", ledger.MaxReferenceBytes)}
	used := ledger.Event{Type: ledger.EventAllowanceUsed, From: leg.From, To: payer.Address(), Name: string(ledger.PurposePay), Asset: leg.Asset,
		Amount: amount, Spent: amount, Remaining: amount, Number: 1 << 40}
	events := conversionOf(ledger.Event{From: leg.From, To: leg.To, Asset: leg.Asset, Amount: amount, Reference: leg.Reference})
	op := &ledger.TransferFrom{Legs: slices.Repeat([]ledger.Leg{leg}, ledger.MaxLegs)}
	tx, code := ledger.Sign(c.network, ledger.Body{Sender: payer.Address(), Op: op}, ledger.SchemeBodyHash, payer)
	if code != ledger.Applied {
		t.Fatal(code)
	}
	c.txs[0], c.results[0] = tx.Raw, ledger.TxResult{BodyHash: tx.BodyHash, Events: slices.Repeat(append(events, used), ledger.MaxLegs)}
	data := mustJSON(t, c.prove(t, 0))
	t.Logf("%d of %d bytes", len(data), proof.MaxBytes)
	p, err := proof.Read(data)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := proof.Verify(p, c.trust()); err != nil || len(got.Events) != 4*ledger.MaxLegs {
		t.Errorf("the proof does not show every event: %v", err)
	}
}
