//go:build long

package proof_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client/proof"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// The largest proof is that of a direct debit between banks in which every leg exhausts an allowance.
func TestProofOfTheLargestTransactionVerifiesWhenIndented(t *testing.T) {
	c, some := newChain(t, 0), crypto.Address{1}
	leg := ledger.Leg{From: some, To: some, Asset: some, Amount: ledger.MaxAmount, Reference: strings.Repeat("<", ledger.MaxReferenceBytes)} // JSON escapes it
	body := ledger.Body{Sender: payer.Address(), Op: &ledger.TransferFrom{Legs: slices.Repeat([]ledger.Leg{leg}, ledger.MaxLegs)}}
	tx, code := ledger.Sign(c.network, body, ledger.SchemeBodyHash, payer)
	if code != ledger.Applied {
		t.Fatal(code)
	}
	events := []ledger.Event{
		{Type: ledger.EventAllowanceUsed, From: some, To: some, Name: "pay", Asset: some, Amount: leg.Amount, Spent: leg.Amount},
		{Type: ledger.EventPaidOut, From: some, Account: some, Asset: some, Amount: leg.Amount, Reference: leg.Reference},
		{Type: ledger.EventReservesMoved, From: some, To: some, Asset: some, Amount: leg.Amount, Other: some, Account: some},
		{Type: ledger.EventPaidIn, Account: some, To: some, Asset: some, Amount: leg.Amount, Reference: leg.Reference},
		{Type: ledger.EventAllowanceEnded, From: some, To: some, Name: "pay", Asset: some, Symbol: "exhausted"},
	}
	c.txs, c.results = [][]byte{tx.Raw}, []ledger.TxResult{{BodyHash: tx.BodyHash, Events: slices.Repeat(events, ledger.MaxLegs)}}
	file, err := json.MarshalIndent(c.prove(t, 0), "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("the proof has %d bytes", len(file))
	read, err := proof.Read(file)
	if err == nil {
		_, err = proof.Verify(read, c.trust())
	}
	if err != nil {
		t.Fatal(err)
	}
}
