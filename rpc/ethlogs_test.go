package rpc

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

func topic(a crypto.Address) common.Hash { return common.BytesToHash(a[:]) }

// grow commits three blocks of transfers. The genesis already has two logs.
func (h *harness) grow(t *testing.T) {
	t.Helper()
	h.node.hold = true
	send := func(tx *ledger.Tx) {
		t.Helper()
		h.result(t, new(crypto.Hash), "ledger_sendRawTransaction", hexOf(tx.Raw))
	}
	euro := h.euro()
	pay := func(nonce uint64, to crypto.Address, amount uint64) *ledger.Tx {
		b := ledger.Body{
			Sender: bob,
			Nonce:  ledger.Nonce(nonce),
			Op:     &ledger.Transfer{Legs: []ledger.Leg{{From: bob, To: to, Asset: euro, Amount: ledger.NewAmount(amount)}}},
		}
		tx, code := ledger.Sign(h.node.net, b, ledger.SchemeBodyHash, bobKey)
		if code != ledger.Applied {
			t.Fatal(code)
		}
		return tx
	}
	send(h.signed(t, h.payment(0, 1)))
	send(pay(0, alice, 2))
	h.node.commit(t)
	send(pay(1, strangerAddress, 3))
	h.node.commit(t)
	send(h.signed(t, h.payment(1, 4)))
	send(pay(2, alice, 5))
	h.node.commit(t)
	h.node.hold = false
}

// Each filter returns its logs in chain order. The test identifies logs by their amounts.
func TestEthGetLogsFiltersByBlockAddressAndTopic(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	h.grow(t)
	euro, coin := h.euro(), h.node.net.Settlement
	all := map[string]any{"fromBlock": "0x0"}
	with := func(more map[string]any) map[string]any {
		out := map[string]any{"fromBlock": "0x0", "toBlock": "latest"}
		for k, v := range more {
			out[k] = v
		}
		return out
	}
	transfer := eth.TransferTopic
	for _, c := range []struct {
		name   string
		filter map[string]any
		want   []int64
	}{
		{"all", all, []int64{1_000_000, 50_000, 1, 2, 3, 4, 5}},
		{"the newest block", map[string]any{}, []int64{4, 5}},
		{"a range", map[string]any{"fromBlock": "0x1", "toBlock": "0x2"}, []int64{1, 2, 3}},
		{"one block", map[string]any{"fromBlock": "0x2", "toBlock": "0x2"}, []int64{3}},
		{"the genesis", map[string]any{"fromBlock": "earliest", "toBlock": "earliest"}, []int64{1_000_000, 50_000}},
		{"by hash", map[string]any{"blockHash": h.node.blocks[0].Hash}, []int64{1, 2}},
		{"genesis by hash", map[string]any{"blockHash": h.node.done[0].Hash}, []int64{1_000_000, 50_000}},
		{"an asset", with(map[string]any{"address": euro}), []int64{50_000, 2, 3, 5}},
		{"assets", with(map[string]any{"address": []any{euro, coin}}), []int64{1_000_000, 50_000, 1, 2, 3, 4, 5}},
		{"no asset", with(map[string]any{"address": alice}), nil},
		{"from", with(map[string]any{"topics": []any{transfer, topic(bob)}}), []int64{2, 3, 5}},
		{"to", with(map[string]any{"topics": []any{nil, nil, topic(alice)}}), []int64{1_000_000, 2, 5}},
		{"from and to", with(map[string]any{"topics": []any{nil, []any{topic(alice), topic(bob)}, topic(alice)}}), []int64{2, 5}},
		{"to any of two", with(map[string]any{"topics": []any{nil, nil, []any{topic(strangerAddress), topic(alice)}}}), []int64{1_000_000, 2, 3, 5}},
		{"created", with(map[string]any{"topics": []any{transfer, common.Hash{}}}), []int64{1_000_000, 50_000}},
		{"an asset's to", with(map[string]any{"address": euro, "topics": []any{nil, nil, topic(alice)}}), []int64{2, 5}},
		{"another event", with(map[string]any{"topics": []any{common.Hash{1}}}), nil},
		{"no address as holder", with(map[string]any{"topics": []any{nil, common.Hash{1}}}), nil},
		{"many holders", with(map[string]any{"topics": []any{nil, nil, append(manyTopics(30), topic(alice))}}), []int64{1_000_000, 2, 5}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var logs []*eth.Log
			h.result(t, &logs, "eth_getLogs", c.filter)
			var got []int64
			for i, l := range logs {
				got = append(got, common.BytesToHash(l.Data).Big().Int64())
				if i > 0 && (l.BlockNumber < logs[i-1].BlockNumber || l.BlockNumber == logs[i-1].BlockNumber && l.LogIndex <= logs[i-1].LogIndex) {
					t.Errorf("log %d stands out of order", i)
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%v, want %v", got, c.want)
			}
		})
	}
}

func manyTopics(n int) (out []any) {
	for i := range n {
		out = append(out, common.BytesToHash([]byte{byte(i), 1}))
	}
	return out
}

func TestEthLogsAgreeWithReceipts(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	h.grow(t)
	var found, shown []*eth.Log
	h.result(t, &found, "eth_getLogs", map[string]any{"fromBlock": "0x1"})
	for height := 1; height <= 3; height++ {
		var receipts []*eth.Receipt
		h.result(t, &receipts, "eth_getBlockReceipts", hexutil.EncodeUint64(uint64(height)))
		for _, r := range receipts {
			shown = append(shown, r.Logs...)
		}
	}
	one, _ := json.Marshal(found)
	two, _ := json.Marshal(shown)
	if string(one) != string(two) {
		t.Errorf("%s\n%s", one, two)
	}
}

func TestEthLogsRejectsInvalidRangeAndUnknownBlock(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	h.grow(t)
	for _, ends := range [][2]string{{"0x3", "0x1"}, {"0x99", "0x98"}, {"latest", "0x2"}} {
		e := h.refused(t, jsonrpc.CodeInvalidParams, "invalidParams", "eth_getLogs", map[string]any{"fromBlock": ends[0], "toBlock": ends[1]})
		if !strings.HasPrefix(e.Message, "invalid block range params") {
			t.Errorf("%v: %s", ends, e.Message)
		}
	}
	h.refused(t, wire.CodeNotFound, "unknownHeight", "eth_getLogs", map[string]any{"blockHash": crypto.Hash{1}})
}

// A query for a block that the node does not have yet must fail, instead of returning no logs.
func TestEthGetLogsRejectsRangeBeyondLatestBlock(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	h.grow(t)
	for _, filter := range []map[string]any{
		{"fromBlock": "0x3", "toBlock": "0x4"}, {"fromBlock": "0x4", "toBlock": "0x4"}, {"fromBlock": "0x4"}, {"toBlock": "0x4"},
		{"fromBlock": "0x4", "toBlock": "latest"}, {"fromBlock": "0x1", "toBlock": "0x99", "address": h.euro()},
		{"fromBlock": "0x9", "toBlock": "0x99", "topics": []any{common.Hash{1}}}, // a topic that matches no log
	} {
		calls := map[string]any{"eth_getLogs": filter}
		id := h.text(t, "eth_newFilter", filter)
		calls["eth_getFilterLogs"] = id
		for method, param := range calls {
			if e := h.refused(t, jsonrpc.CodeInvalidParams, "invalidParams", method, param); e.Message != "block range extends beyond current head block" {
				t.Errorf("%s %v: %s", method, filter, e.Message)
			}
		}
		if got := h.call(t, "eth_getFilterChanges", id); string(got.Result) != "[]" {
			t.Errorf("changes of %v: %s", filter, got.Result) // polling is valid, because the blocks will arrive later
		}
	}
}

// long is a chain of many blocks with identical transfers.
type long struct {
	*memory
	top  ledger.Height
	logs int // the number of logs in each block
}

func (l *long) Height() ledger.Height { return l.top }

func (l *long) BlockResults(height ledger.Height) (*feed.BlockResults, error) {
	d := &feed.BlockResults{Height: height, Hash: crypto.Hash{byte(height)}}
	if height > l.top {
		return nil, nil
	}
	r := &wire.Receipt{Height: uint64(height), Hash: crypto.Hash{1}}
	for range l.logs {
		r.Events = append(r.Events, wire.Event{
			Event: ledger.Event{
				Type:   ledger.EventTransfer,
				Asset:  crypto.Address{7},
				From:   alice,
				To:     bob,
				Amount: ledger.NewAmount(1),
			},
		})
	}
	if l.logs > 0 {
		d.Receipts = append(d.Receipts, r)
	}
	return d, nil
}

func (l *long) Places(q native.PlaceQuery) (out []ledger.Place, err error) {
	for h := max(q.From.Height, 1); h <= min(q.To.Height, l.top) && len(out) < q.Limit; h++ {
		if p := (ledger.Place{Height: h, Index: 0}); p.Compare(q.From) >= 0 {
			out = append(out, p)
		}
	}
	return out, nil
}

func (l *long) ScanReceipts(height ledger.Height, from, to int, visit func(*wire.Receipt) bool) error {
	return scanResults(l, height, from, to, visit)
}
