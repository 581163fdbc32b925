package ledger_test

import (
	"fmt"
	"log"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// This example builds a genesis state, executes a block in which Alice pays Bob, and reads Bob's balance.
func Example() {
	aliceKey, err := crypto.GenerateKey()
	if err != nil {
		log.Fatal(err)
	}
	alice, bob := aliceKey.Address(), crypto.Address{0xb0}

	// The ledger never writes. It returns changes, which the caller commits to its store.
	state := ledger.MapState{}
	commit := func(changes []ledger.Change) {
		for _, c := range changes {
			if c.Value == nil {
				delete(state, string(c.Key))
			} else {
				state[string(c.Key)] = c.Value
			}
		}
	}

	// Amounts are in an asset's smallest unit, so Alice starts with 100.00 EUR.
	genesis := ledger.Genesis{
		Protocol:   ledger.Protocol,
		NetworkID:  "example",
		ChainID:    ledger.DeriveChainID("example"),
		Settlement: "EUR",
		Params:     ledger.NewGenesisParams(ledger.DefaultParams()),
		Accounts:   []ledger.GenesisAccount{{Address: alice}, {Address: bob}},
		Assets:     []ledger.GenesisAsset{{Symbol: "EUR", Name: "Euro", Decimals: 2, Issuer: alice}},
		Balances:   []ledger.GenesisBalance{{Account: alice, Symbol: "EUR", Amount: ledger.NewAmount(10000)}},
	}
	initial, err := genesis.Build()
	if err != nil {
		log.Fatal(err)
	}
	commit(initial.Changes)
	network, euro := initial.Network, initial.Network.Settlement

	transfer := &ledger.Transfer{Legs: []ledger.Leg{{From: alice, To: bob, Asset: euro, Amount: ledger.NewAmount(2500)}}}
	tx, code := ledger.Sign(network, ledger.Body{Sender: alice, Nonce: 0, Op: transfer}, ledger.SchemeBodyHash, aliceKey)
	if code != ledger.Applied {
		log.Fatal(code)
	}

	// A refused transaction is not an error. Each transaction's result has a code.
	result, err := ledger.Apply(network, ledger.Block{Height: 1, Time: 1_800_000_000, Txs: []*ledger.Tx{tx}}, state)
	if err != nil {
		log.Fatal(err)
	}
	commit(result.Changes)
	fmt.Println("transfer:", result.Results[0].Code)

	balance, err := ledger.DecodeBalance(state[string(ledger.KeyBalance(bob, euro))])
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("Bob has", balance.Available, "cents")
	// Output:
	// transfer: applied
	// Bob has 2500 cents
}
