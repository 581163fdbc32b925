package ledger_test

import (
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// From protocol 2, an ERC-20 transfer may have a zero amount, as the standard requires. Protocol 1 must still reject it
// with CodeZeroAmount, both before and after signature recovery.
func TestZeroAmountTransferCallNeedsProtocol2(t *testing.T) {
	alice, bob := ledgertest.Address("alice"), ledgertest.Address("bob")
	for _, symbol := range []string{"GOLD", "COIN"} { // COIN is the settlement asset
		for version := uint64(1); version <= 2; version++ {
			c := ledgertest.NewChain(t, ledgertest.Genesis(ledger.PolicyAdmitted, "alice", "bob"))
			if version > ledger.FirstProtocol {
				c.State.Write([]ledger.Change{{Key: []byte(ledger.KeyProtocol), Value: []byte{byte(version)}}})
			}
			asset := c.Asset(symbol)
			raw := plain(func(_ *ledgertest.Chain, tx *types.DynamicFeeTx) {
				tx.To = (*common.Address)(&asset)
				tx.Value = new(big.Int)
				tx.Data = ledgertest.TokenCall(bob, new(big.Int))
			})(c)
			before := c.Balance(t, alice, symbol)
			leg := ledger.Leg{From: alice, To: bob, Asset: asset}
			foreseen, err := ledger.SimulateCall(c.Net, c.Time+1, c.State, 0, leg)
			if err != nil {
				t.Fatal(err)
			}
			for _, recovered := range []bool{false, true} {
				tx, code := ledger.Decode(c.Net, raw)
				if code != ledger.Applied {
					t.Fatalf("%s: the bytes alone show %s", symbol, code)
				}
				if recovered {
					tx.RecoverSigners()
				}
				result, err := ledger.Simulate(c.Net, c.Time+1, c.State, tx)
				if err != nil {
					t.Fatal(err)
				}
				if result.Code != foreseen.Code {
					t.Errorf("%s, version %d: %s, foreseen %s", symbol, version, result.Code, foreseen.Code)
				}
				if version == ledger.FirstProtocol {
					if result.Code != ledger.CodeZeroAmount || result.BodyHash != (crypto.Hash{}) {
						t.Errorf("%s, recovered %v: %s with body hash %s", symbol, recovered, result.Code, result.BodyHash)
					}
					continue
				}
				moved := ledger.Event{Type: ledger.EventTransfer, From: alice, To: bob, Asset: asset}
				if result.Code != ledger.Applied || len(result.Events) != 1 || result.Events[0] != moved {
					t.Errorf("%s, version %d: %s %+v", symbol, version, result.Code, result.Events)
				}
			}
			tx, _ := ledger.Decode(c.Net, raw)
			result, err := ledger.Apply(c.Net, ledger.Block{Height: 1, Time: c.Time + 1, Txs: []*ledger.Tx{tx}}, c.State)
			if err != nil {
				t.Fatal(err)
			}
			c.State.Write(result.Changes)
			account, _ := c.Account(t, alice)
			if spent := account.Window.Usable(0) != ledger.Applied; spent != (version > ledger.FirstProtocol) || c.Balance(t, alice, symbol) != before {
				t.Errorf("%s, version %d: nonce spent %v", symbol, version, spent)
			}
		}
	}
}
