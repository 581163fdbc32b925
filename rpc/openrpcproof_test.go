package rpc

import (
	"encoding/json"
	"testing"

	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestOpenRPCSchemaAcceptsOnlyEmptyOr64ByteVoteSignatures(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	tx, raw := h.rawTx(t, 0, 1)
	h.result(t, new(wire.Receipt), "ledger_sendRawTransactionSync", raw, 1000)
	_, raw = h.rawTx(t, 1, 1)
	h.result(t, new(wire.Receipt), "ledger_sendRawTransactionSync", raw, 1000)
	var proof wire.ReceiptProof
	h.result(t, &proof, "ledger_getReceiptProof", tx.Hash.String())
	for length, valid := range map[int]bool{0: true, 64: true, 65: false} {
		proof.Validators = []wire.ProofValidator{{PublicKey: make(wire.Bytes, 32), Vote: "signed", Signature: make(wire.Bytes, length)}}
		result, err := json.Marshal(proof)
		if err != nil {
			t.Fatal(err)
		}
		if err := theContract(t).results["ledger_getReceiptProof"].Validate(parse(t, result)); (err == nil) != valid {
			t.Errorf("a signature of %d bytes: %v", length, err)
		}
	}
}
