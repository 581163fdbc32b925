package rpc

import (
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// ledger_pending pages through pending transactions in order of arrival, optionally for one sender, with the reason
// why each is pending. Committed transactions are omitted.
func TestPendingTransactionsAreListedInArrivalOrder(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	h.node.hold = true
	var want []crypto.Hash
	for nonce := range uint64(5) {
		tx, raw := h.rawTx(t, nonce, 1)
		h.result(t, new(crypto.Hash), "ledger_sendRawTransaction", raw)
		want = append(want, tx.Hash)
	}
	for limit := 1; limit < 7; limit++ {
		for _, filter := range []any{nil, map[string]any{}, map[string]any{"account": alice}} {
			var got []crypto.Hash
			for cursor := (*string)(nil); ; {
				var page wire.PendingPage
				h.result(t, &page, "ledger_pending", filter, pageOf(limit, cursor))
				if page.Total != len(want) || page.Height != 0 || len(page.Items) > limit {
					t.Fatalf("%+v", page)
				}
				for _, item := range page.Items {
					got = append(got, item.Hash)
				}
				if cursor = page.Next; cursor == nil {
					break
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("by %d: %v, want %v", limit, got, want)
			}
		}
	}
	var page wire.PendingPage
	h.result(t, &page, "ledger_pending")
	item := page.Items[2]
	if item.Sender != alice || item.Nonce != 2 || item.Kind != "transfer" || item.SizeBytes < 100 || item.ValidUntil != 0 ||
		item.Reason != wire.PendingNext || !strings.Contains(item.Message, "next block") {
		t.Errorf("%+v", item)
	}
	h.result(t, &page, "ledger_pending", map[string]any{"account": bob})
	if len(page.Items) != 0 || page.Total != 5 || page.Next != nil {
		t.Errorf("bob's: %+v", page)
	}
	h.node.commit(t)
	h.result(t, &page, "ledger_pending")
	if len(page.Items) != 0 || page.Total != 0 || page.Height != 1 || page.BlockTime != genesisTime+1 {
		t.Errorf("after the block: %+v", page)
	}
}

// ledger_peers lists every connected peer, including those that no consortium member has registered.
func TestPeerListIncludesUnregisteredPeers(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	height := uint64(7)
	h.node.peers = []wire.Peer{
		{
			NodeID:      strings.Repeat("cd", 20),
			Moniker:     "<b>",
			Address:     "10.0.0.1:26656",
			Direction:   "out",
			ConnectedMs: 5,
			Height:      &height,
		},
		{NodeID: strings.Repeat("ef", 20), Direction: "in"},
	}
	var peers wire.Peers
	h.result(t, &peers, "ledger_peers")
	if len(peers.Items) != 2 || peers.Items[0].Member != nil || peers.NodeID != strings.Repeat("ab", 20) ||
		*peers.Items[0].Height != 7 || peers.Items[1].Height != nil {
		t.Errorf("%+v", peers)
	}
	h.node.peers = nil
	if a := h.call(t, "ledger_peers"); !strings.Contains(string(a.Result), `"items":[],"missing":[]`) {
		t.Errorf("nobody: %s", a.Result)
	}
}
