package rpc

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestEthGetLogsReturnsOnlyLogsOfTheKeysAccounts(t *testing.T) {
	w := newWalletNode(t, jsonrpc.Options{}, 1)
	w.payroll(t, 2)
	w.alicePays(t, w.tally(alice, rival, 9))
	w.node.commit(t)
	for _, c := range []struct {
		filter map[string]any
		want   string
	}{
		{map[string]any{"fromBlock": "0x0", "address": w.node.net.Settlement}, "[100 7 3]"},
		{map[string]any{"fromBlock": "0x0", "address": w.euro()}, "[200]"},
		{map[string]any{"fromBlock": "0x0", "topics": []any{nil, nil, topic(rival)}}, "[3]"},
		{map[string]any{"fromBlock": "0x0", "topics": []any{nil, topic(alice)}}, "[7]"},
		{map[string]any{"blockHash": w.node.done[0].Hash, "address": w.euro()}, "[200]"},
		{map[string]any{"blockHash": w.node.blocks[0].Hash}, "[7 3]"},
		{map[string]any{}, "[]"},
	} {
		if got := logAmounts(walletResult[[]*eth.Log](t, w, "supplier", "eth_getLogs", c.filter)); got != c.want {
			t.Errorf("%v: got %s, want %s", c.filter, got, c.want)
		}
	}
	w.bindSupplier(apikey.Bind(supplier, rival))
	if got := logAmounts(walletResult[[]*eth.Log](t, w, "supplier", "eth_getLogs", map[string]any{"fromBlock": "0x1"})); got != "[1 2 1000 1001 7 3 9]" {
		t.Errorf("two accounts that pay each other: %s", got)
	}
	w.node.gone = 1
	if e := w.ask(t, "supplier", "eth_getLogs", map[string]any{"fromBlock": "0x1"}).Error; e == nil || e.Data.Name != jsonrpc.KindNotKept.Name {
		t.Errorf("a pruned range: %+v", e)
	}
}

// sparse is a fake chain in which only every step-th block pays the supplier. Reading a whole block returns an error, so
// the server must use the account index.
type sparse struct {
	*memory
	top, step ledger.Height
	legs      int // the number of payments to the supplier in each block that pays it
}

func (s *sparse) Height() ledger.Height { return s.top }

func (s *sparse) BlockResults(height ledger.Height) (*feed.BlockResults, error) {
	return nil, fmt.Errorf("all of block %d was read", height)
}

func (s *sparse) Places(q native.PlaceQuery) (out []ledger.Place, err error) {
	if q.Account == nil || *q.Account != supplier {
		return nil, fmt.Errorf("a stranger's history was read: %+v", q)
	}
	for h := (q.From.Height + s.step - 1) / s.step * s.step; h <= q.To.Height && len(out) < q.Limit; h += s.step {
		out = append(out, ledger.Place{Height: h, Index: 5})
	}
	return out, nil
}

func (s *sparse) ResultsAt(at ledger.Place) (*feed.BlockResults, error) {
	paid := wire.Event{Event: ledger.Event{Type: ledger.EventTransfer, From: alice, To: supplier, Amount: ledger.NewAmount(1)}}
	r := &wire.Receipt{Height: uint64(at.Height), Index: at.Index, Sender: alice, Events: slices.Repeat([]wire.Event{paid}, s.legs)}
	return &feed.BlockResults{Height: at.Height, Receipts: []*wire.Receipt{r}}, nil
}

func newSparseNode(t testing.TB, top, step ledger.Height, legs int) *walletNode {
	node := newMemory(t)
	w := &walletNode{harness: newHarnessOver(t, jsonrpc.Options{}, node, &sparse{node, top, step, legs})}
	w.bindSupplier(apikey.Bind(supplier))
	return w
}

func TestOnlyACustomersOwnPaymentsCountTowardsEthGetLogsLimits(t *testing.T) {
	for _, c := range []struct {
		top, step ledger.Height
		legs      int
		want      string // the block range that the error suggests, or empty if the query succeeds
	}{
		{1_000_000_000, 100_000_000, 1, ""},
		{30_000, 2, 1, "[0x1, 0x4e21]"}, // the range ends just before block 20,002, which has the 10,001st payment
		{30, 2, 4000, "[0x1, 0x5]"},
	} {
		w := newSparseNode(t, c.top, c.step, c.legs)
		e := w.ask(t, "supplier", "eth_getLogs", map[string]any{"fromBlock": "0x1"}).Error
		if (e == nil) != (c.want == "") || e != nil && !strings.Contains(e.Message, c.want) {
			t.Errorf("%+v: %+v", c, e)
		}
	}
}

func TestEthFilterUsesTheAPIKeysCurrentAccounts(t *testing.T) {
	w := newWalletNode(t, jsonrpc.Options{}, 1)
	logs := walletResult[string](t, w, "supplier", "eth_newFilter", map[string]any{"fromBlock": "0x1"})
	first := walletResult[string](t, w, "supplier", "eth_newFilter", map[string]any{"fromBlock": "0x1", "toBlock": "0x1"})
	blocks := walletResult[string](t, w, "supplier", "eth_newBlockFilter")
	expect := func(method, id, want string) {
		t.Helper()
		if got := logAmounts(walletResult[[]*eth.Log](t, w, "supplier", method, id)); got != want {
			t.Errorf("%s: got %s, want %s", method, got, want)
		}
	}
	w.payroll(t, 1)
	expect("eth_getFilterChanges", logs, "[7 3]")
	expect("eth_getFilterChanges", logs, "[]")
	w.payroll(t, 1)
	expect("eth_getFilterChanges", first, "[7 3]")
	expect("eth_getFilterLogs", logs, "[7 3 7 3]")
	if got := walletResult[[]crypto.Hash](t, w, "supplier", "eth_getFilterChanges", blocks); len(got) != 2 {
		t.Errorf("the new blocks: %v", got)
	}
	w.bindSupplier(apikey.Bind(bob))
	expect("eth_getFilterChanges", logs, "[1]")
	expect("eth_getFilterLogs", logs, "[1 1]")
}

func TestCustomersEthFilterIsInvisibleToOtherAPIKeys(t *testing.T) {
	w := newWalletNode(t, jsonrpc.Options{}, 1)
	for _, pair := range [][2]string{{"supplier", "rival"}, {"supplier", "staff"}, {"staff", "supplier"}} {
		id := walletResult[string](t, w, pair[0], "eth_newFilter", map[string]any{})
		for _, method := range []string{"eth_getFilterChanges", "eth_getFilterLogs", "eth_uninstallFilter"} {
			if got, want := w.ask(t, pair[1], method, id), w.ask(t, pair[1], method, jsonrpc.NewID()); !reflect.DeepEqual(got, want) {
				t.Errorf("%s by %s of the filter of %s: %s %v", method, pair[1], pair[0], got.Result, got.Error)
			}
		}
		if !walletResult[bool](t, w, pair[0], "eth_uninstallFilter", id) {
			t.Errorf("%s removed the filter of %s", pair[1], pair[0])
		}
	}
	if !walletResult[bool](t, w, "auditor", "eth_uninstallFilter", walletResult[string](t, w, "staff", "eth_newBlockFilter")) {
		t.Error("unbound keys no longer share filters")
	}
	w.bindSupplier(nil)
	pending := walletResult[string](t, w, "supplier", "eth_newPendingTransactionFilter")
	w.bindSupplier(apikey.Bind(supplier))
	if e := w.ask(t, "supplier", "eth_getFilterChanges", pending).Error; e == nil || e.Data.Name != jsonrpc.KindNoFilter.Name {
		t.Errorf("a filter from before the key was bound: %+v", e)
	}
}

func TestEachCustomerAPIKeyHasItsOwnEthFilterQuota(t *testing.T) {
	now := time.Unix(genesisTime, 0)
	w := newWalletNode(t, jsonrpc.Options{Now: func() time.Time { return now }}, 1)
	full := func(key string, filter map[string]any) bool {
		e := w.ask(t, key, "eth_newFilter", filter).Error
		return e != nil && e.Data.Name == jsonrpc.KindFilters.Name
	}
	for range eth.MaxKeyFilters {
		walletResult[string](t, w, "supplier", "eth_newBlockFilter")
	}
	none := map[string]any{}
	if !full("supplier", none) || full("rival", none) || full("staff", none) {
		t.Error("the limit on filters must apply to the supplier alone")
	}
	now = now.Add(eth.FilterTTL + time.Second)
	topics := make([]common.Hash, eth.MaxKeyFilterWords/2)
	for i := range topics {
		topics[i] = common.Hash{byte(i), byte(i >> 8)}
	}
	large := map[string]any{"topics": []any{topics}}
	for i, want := range []bool{false, false, true} {
		if full("supplier", large) != want {
			t.Errorf("filter %d: expired filters must free the quota, and topics must count against it", i)
		}
	}
}

func TestEthSubscriptionsMatchQueryResultsForEachAPIKey(t *testing.T) {
	w := newWalletNode(t, jsonrpc.Options{}, 1)
	url := listening(t, w.harness).URL
	subscribe := func(key, kind string) (next func() string, e *answerError) {
		c := dialAs(t, url, key)
		say(t, c, request("eth_subscribe", kind))
		return func() string {
			var n struct {
				Params struct{ Result json.RawMessage }
			}
			if err := json.Unmarshal(hear(t, c), &n); err != nil {
				t.Fatal(err)
			}
			return string(n.Params.Result)
		}, readAnswer(t, hear(t, c)).Error
	}
	if _, e := subscribe("supplier", eth.FollowPending); e == nil || e.Data.Name != jsonrpc.KindBound.Name {
		t.Errorf("pending transactions: %+v", e)
	}
	heads, logs := map[string]func() string{}, map[string]func() string{}
	for _, key := range []string{"staff", "supplier", "rival"} {
		heads[key], _ = subscribe(key, eth.FollowHeads)
		logs[key], _ = subscribe(key, eth.FollowLogs)
	}
	w.payroll(t, 2)
	w.payroll(t, 1)
	for key := range heads {
		for _, height := range []string{"0x1", "0x2"} {
			want, _ := json.Marshal(walletResult[eth.Header](t, w, key, "eth_getBlockByNumber", height))
			if got := heads[key](); got != string(want) {
				t.Errorf("%s: got the head %s, want %s", key, got, want)
			}
		}
		for _, want := range walletResult[[]json.RawMessage](t, w, key, "eth_getLogs", map[string]any{"fromBlock": "0x1"}) {
			if got := logs[key](); got != string(want) {
				t.Errorf("%s: got the log %s, want %s", key, got, want)
			}
		}
	}
}
