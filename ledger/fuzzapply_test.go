package ledger_test

import (
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/fuzztest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// FuzzApply applies an arbitrary transaction twice, without verifying signatures. The state contains allowances and a
// pending admin key recovery. Apply must not return an error, a refused transaction must change only its sender's
// nonce, and every allowance must eventually expire.
func FuzzApply(tf *testing.F) {
	f := fuzztest.New(tf)
	s := sceneAt(tf, 2, equal(4)...)
	playProtocol3(s)
	for _, sent := range []ledgertest.Sent{
		{By: "alice", Op: granting(250)}, {By: "alice", Op: granting(9, every(60), onlyTo("bob"))}, {By: "dave", Op: approving(9)},
		{By: "alice", Op: approving(0)}, {By: "alice", Op: revoking()}, {By: "alice", Op: new(ledger.RevokeAllAllowances)},
		{By: "bob", Op: debiting(300, 200)}, {By: "bob", Op: &ledger.AdmitFor{Owner: addr("m3"), Account: addr("frank")}},
		{By: "bob", Op: &ledger.IssueFor{Owner: addr("issuer"), Asset: bondAsset, To: addr("carol"), Amount: units(1)}},
		{By: "stranger", Op: recovering("m0")}, {By: "m3", Op: new(ledger.CancelRecovery)},
		{By: "m3", Op: &ledger.SetKeys{Threshold: 1, Keys: goldenKeys()}}, {By: "m0", Op: proposing(removing("m3"))},
	} {
		f.Add(ledger.EncodeNative(s.Net, &ledger.Body{Sender: addr(sent.By), Op: sent.Op}, nil), []byte{1})
	}
	f.Fuzz(func(t *testing.T, raw, delay []byte) {
		decoded, code := ledger.Decode(s.Net, raw)
		if code != ledger.Applied || decoded.Envelope != ledger.EnvelopeNative {
			return
		}
		state, block := s.State.Clone(), ledger.Block{Height: s.Height, Time: s.Time}
		for nonce := range ledger.Nonce(2) {
			body := decoded.Body
			body.Nonce = 100 + nonce
			tx, _ := ledger.Decode(s.Net, ledger.EncodeNative(s.Net, &body, []ledger.Signature{{Signature: crypto.Signature{1}}}))
			tx.AssumeSigners(body.Sender)
			block.Height, block.Time = block.Height+1, block.Time+fuzzDelay(delay)
			// An empty block handles expiries first, so the next block's changes come only from tx.
			applyFuzzed(t, s.Net, state, block)
			if result := applyFuzzed(t, s.Net, state, block, tx); result.Results[0].Code != ledger.Applied && len(result.Changes) > 1 {
				t.Fatalf("a transaction with the code %s changes %q", result.Results[0].Code, result.Changes)
			}
		}
		block.Height, block.Time = block.Height+1, block.Time+ledger.MaxAllowanceTime
		applyFuzzed(t, s.Net, state, block)
		if left := state.Under("allowance"); len(left) > 0 {
			t.Fatalf("after every expiry, these records remain: %x", left)
		}
	})
}

// fuzzDelay reads up to three bytes as a number of seconds.
func fuzzDelay(b []byte) (seconds ledger.UnixTime) {
	for _, c := range b[:min(len(b), 3)] {
		seconds = seconds<<8 | ledger.UnixTime(c)
	}
	return seconds
}

// applyFuzzed applies a block and writes its changes.
func applyFuzzed(t *testing.T, net *ledger.Network, state *ledgertest.State, block ledger.Block, txs ...*ledger.Tx) *ledger.BlockResult {
	block.Txs = txs
	result, err := ledger.Apply(net, block, state)
	if err != nil {
		t.Fatal(err)
	}
	state.Write(result.Changes)
	return result
}
