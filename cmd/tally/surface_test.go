package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/test/compat/surface"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// Command lines written for the last release still work.
func TestCommandLineStaysCompatibleWithTheLastRelease(t *testing.T) {
	surface.CheckCommands(t, surface.DescribeCommands(t, newRoot, exitNames,
		nodecmd.HomeVariable, passphraseVariable, apiKeyVariable, rpcVariable, authorityVariable, databaseVariable, signerVariable))
}

// Co-signers may use different releases, and each release rejects unknown fields. So this release and the previous one
// must be able to read each other's transaction files.
func TestTransactionFileStaysCompatibleWithTheLastRelease(t *testing.T) {
	var changes []string
	old := surface.Baseline(t, "transaction.json")
	if _, err := txfile.Parse(old); err != nil {
		changes = append(changes, fmt.Sprintf("one that the released program wrote is refused: %v", err))
	}
	now := sampleTxJSON(t)
	if !bytes.Equal(bytes.TrimSpace(old), now) {
		changes = append(changes, fmt.Sprintf("it has other content, which the released program may refuse: %s", now))
	}
	surface.Check(t, surface.Transaction, changes)
}

// sampleTx returns a transaction file with one signature.
func sampleTx(t *testing.T) *txfile.File {
	t.Helper()
	key, err := crypto.PrivateKeyFromBytes(bytes.Repeat([]byte{1}, 32))
	if err != nil {
		t.Fatal(err)
	}
	network, err := ledger.NewNetwork("test-1", 7, crypto.Address{}, 0)
	if err != nil {
		t.Fatal(err)
	}
	file := &txfile.File{Network: network, Body: ledger.Body{Sender: key.Address(), Nonce: 5, ValidUntil: 1_800_000_000, Memo: "rent",
		Op: &ledger.Transfer{
			Legs: []ledger.Leg{
				{
					From:      key.Address(),
					To:        crypto.Address{19: 2},
					Asset:     crypto.Address{19: 3},
					Amount:    ledger.NewAmount(12),
					Reference: "INV-1",
				},
			},
		}}}
	file.Add(ledger.SchemeTypedData, key.Sign(network.TypedDataDigest(&file.Body)), key.Address())
	return file
}

// sampleTxJSON returns sampleTx as JSON, indented like the golden file from the last release.
func sampleTxJSON(t *testing.T) []byte {
	t.Helper()
	data, err := sampleTx(t).Marshal()
	if err == nil {
		data, err = json.MarshalIndent(json.RawMessage(data), "", " ")
	}
	if err != nil {
		t.Fatal(err)
	}
	return data
}
