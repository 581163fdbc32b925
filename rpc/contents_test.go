//go:build long

package rpc

import (
	"bytes"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// whole fetches all pages of ledger_getBlockContents for a height, and merges them.
func (h *harness) whole(t *testing.T, height uint64) (all wire.BlockContents, parts int) {
	t.Helper()
	from := uint64(0)
	for {
		var part wire.BlockContents
		h.result(t, &part, "ledger_getBlockContents", height, from)
		parts++
		events, txs := append(all.Events, part.Events...), append(all.Transactions, part.Transactions...)
		all = part
		all.Events, all.Transactions = events, txs
		if part.Next == nil {
			return all, parts
		}
		if *part.Next <= from {
			t.Fatalf("the part at %d goes on at %d", from, *part.Next)
		}
		from = *part.Next
	}
}

func TestGetBlockContentsReturnsGenesisAndLaterBlocks(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	_, raw := h.rawTx(t, 0, 1)
	h.result(t, new(wire.Receipt), "ledger_sendRawTransactionSync", raw, 1000)
	zero, _ := h.whole(t, 0)
	if zero.Params == nil || len(zero.Events) != len(h.node.done[0].Events) || len(zero.Transactions) > 0 {
		t.Fatalf("the genesis is %+v", zero)
	}
	one, _ := h.whole(t, 1)
	if one.Params != nil || len(one.Transactions) != 1 || hexOf(one.Transactions[0].Raw) != raw ||
		len(one.Transactions[0].Events) != 1 || one.Block.Hash != h.node.blocks[0].Hash || len(one.Votes) != 1 {
		t.Fatalf("block 1 is %+v", one)
	}
	var behind wire.BlockContents
	h.result(t, &behind, "ledger_getBlockContents", 1, 1_000_000)
	if len(behind.Transactions)+len(behind.Events) > 0 || behind.Next != nil {
		t.Fatalf("behind the end there is %+v", behind)
	}
	h.refused(t, wire.CodeNotFound, "unknownHeight", "ledger_getBlockContents", 2)
}

// A large block is returned in parts, each limited in events and bytes.
func TestGetBlockContentsPaginatesLargeBlocks(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	done := &feed.BlockResults{Height: 0, Events: make([]ledger.Event, 3*native.ContentsEvents+1)}
	for i := range done.Events {
		done.Events[i] = ledger.Event{Type: ledger.EventAccountCreated, Account: crypto.Address{byte(i), byte(i >> 8), 1}}
	}
	h.node.done[0] = done
	all, parts := h.whole(t, 0)
	if parts != 4 || len(all.Events) != len(done.Events) {
		t.Fatalf("%d events in %d parts", len(all.Events), parts)
	}
	for i, e := range all.Events {
		if e.Event != done.Events[i] {
			t.Fatalf("event %d is %+v", i, e)
		}
	}
}

// A large signed block is returned in parts, which reassemble into the original.
func TestGetSignedBlockPaginatesLargeBlocks(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	h.refused(t, wire.CodeNotFound, "unknownHeight", "ledger_getSignedBlock", 0)
	h.refused(t, wire.CodeNotFound, "unknownHeight", "ledger_getSignedBlock", 1)
	_, raw := h.rawTx(t, 0, 1)
	h.result(t, new(wire.Receipt), "ledger_sendRawTransactionSync", raw, 1000)
	want, _ := h.node.SignedBlock(1)
	var all []byte
	parts := 0
	for next := new(uint64); next != nil; parts++ {
		var part wire.SignedBlock
		h.result(t, &part, "ledger_getSignedBlock", 1, *next)
		if part.Height != 1 || len(part.Commit) == 0 || len(part.Validators) == 0 {
			t.Fatalf("a part is %+v", part)
		}
		all, next = append(all, part.Block...), part.Next
	}
	if parts != 3 || !bytes.Equal(all, want.Block) {
		t.Errorf("%d parts have %d bytes, want 3 with %d", parts, len(all), len(want.Block))
	}
	var behind wire.SignedBlock
	h.result(t, &behind, "ledger_getSignedBlock", 1, 9007199254740991)
	if len(behind.Block) > 0 || behind.Next != nil {
		t.Errorf("behind the end there is %+v", behind)
	}
}

// Until a height is provable, ledger_getStateProof returns the retryable error catchingUp.
func TestGetStateProofCoversPresentAndAbsentKeys(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	h.refused(t, wire.CodeUnavailable, "catchingUp", "ledger_getStateProof", hexOf([]byte("params")))
	for nonce := range uint64(3) {
		_, raw := h.rawTx(t, nonce, 1)
		h.result(t, new(wire.Receipt), "ledger_sendRawTransactionSync", raw, 1000)
	}
	var p wire.StateProof
	h.result(t, &p, "ledger_getStateProof", hexOf([]byte("params")))
	if string(p.Key) != "params" || len(p.Value) == 0 || p.Height == 0 {
		t.Fatalf("a proof is %+v", p)
	}
	h.result(t, &p, "ledger_getStateProof", hexOf([]byte("nothing")))
	if len(p.Value) > 0 {
		t.Fatalf("an absent key has a value: %+v", p)
	}
}
