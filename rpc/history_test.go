package rpc

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// historyPageJSON is a history page as a client decodes it, with the receipts as raw JSON.
type historyPageJSON struct {
	Items []struct {
		Height    uint64
		Index     *uint32
		Hash      *crypto.Hash
		BlockHash crypto.Hash
		BlockTime uint64
		Receipt   json.RawMessage
		Events    []json.RawMessage
	}
	Next *string
}

// pageOf requests one page of a history.
func pageOf(limit int, cursor *string) map[string]any {
	page := map[string]any{"limit": limit}
	if cursor != nil {
		page["cursor"] = *cursor
	}
	return page
}

// places pages through a whole history, and returns the positions of its items.
func (h *harness) places(t *testing.T, subject any, limit int) (places []string) {
	t.Helper()
	for cursor := (*string)(nil); ; {
		var page historyPageJSON
		h.result(t, &page, "ledger_getHistory", subject, pageOf(limit, cursor))
		if len(page.Items) > limit {
			t.Fatalf("%d items for the limit %d", len(page.Items), limit)
		}
		for _, item := range page.Items {
			place := fmt.Sprintf("%d:own", item.Height)
			if item.Index != nil {
				place = fmt.Sprintf("%d:%d", item.Height, *item.Index)
			}
			places = append(places, place)
		}
		if cursor = page.Next; cursor == nil {
			return places
		}
		if len(page.Items) == 0 {
			t.Fatal("an empty page is not the last one")
		}
	}
}

// newHistory builds four blocks. Block 1 has two payments with references, block 2 has a payment in another asset
// and a refused payment, block 3 is empty, and block 4 has one payment.
func newHistory(t *testing.T) *harness {
	h := newHarness(t, jsonrpc.Options{})
	h.node.hold = true
	euro, err := memoryView(h.node.top()).AssetBySymbol("EUR")
	if err != nil {
		t.Fatal(err)
	}
	eur := euro.Asset
	pay := func(nonce uint64, asset crypto.Address, from *crypto.PrivateKey, to crypto.Address, amount uint64, reference string) {
		tx, code := ledger.Sign(h.node.net, ledger.Body{Sender: from.Address(), Nonce: ledger.Nonce(nonce), Op: &ledger.Transfer{Legs: []ledger.Leg{
			{From: from.Address(), To: to, Asset: asset, Amount: ledger.NewAmount(amount), Reference: reference},
		}}}, ledger.SchemeBodyHash, from)
		if code != ledger.Applied {
			t.Fatal(code)
		}
		h.result(t, new(crypto.Hash), "ledger_sendRawTransaction", hexOf(tx.Raw))
	}
	pay(0, h.node.net.Settlement, aliceKey, bob, 5, "inv-1")
	pay(1, h.node.net.Settlement, aliceKey, strangerAddress, 5, "inv-2")
	h.node.commit(t)
	pay(0, eur, bobKey, alice, 50_000, "inv-1")
	pay(1, eur, bobKey, alice, 1, "inv-3") // refused: the balance is zero
	h.node.commit(t)
	h.node.commit(t)
	pay(2, h.node.net.Settlement, aliceKey, bob, 7, "")
	h.node.commit(t)
	return h
}

// The history of an account, asset or payment reference is complete and ordered newest first, for every page size.
func TestHistoryIsCompleteByAccountAssetAndReference(t *testing.T) {
	h := newHistory(t)
	settlement := h.node.net.Settlement
	for _, test := range []struct {
		subject any
		want    []string
	}{
		{alice, []string{"4:0", "2:0", "1:1", "1:0", "0:own"}},
		{map[string]any{"account": alice}, []string{"4:0", "2:0", "1:1", "1:0", "0:own"}},
		{strings.ToLower(bob.String()), []string{"4:0", "2:1", "2:0", "1:0", "0:own"}},
		{strangerAddress, []string{"1:1"}},
		{map[string]any{"asset": settlement}, []string{"4:0", "1:1", "1:0", "0:own"}},
		{map[string]any{"asset": "EUR"}, []string{"2:0", "0:own"}},
		{map[string]any{"asset": alice}, nil},
		{map[string]any{"reference": "inv-1"}, []string{"2:0", "1:0"}},
		{map[string]any{"reference": "inv"}, nil},
		{map[string]any{"reference": "inv-3"}, nil}, // only a failed transaction has this reference
		{map[string]any{"reference": "a\x00b"}, nil},
		{crypto.Address{9}, nil},
	} {
		for limit := 1; limit < 7; limit++ {
			if got := h.places(t, test.subject, limit); !slices.Equal(got, test.want) {
				t.Errorf("%v, by %d: %v, want %v", test.subject, limit, got, test.want)
			}
		}
	}
	var page historyPageJSON
	h.result(t, &page, "ledger_getHistory", alice) // the page parameter is optional
	if len(page.Items) != 5 || page.Next != nil {
		t.Errorf("%d items, next %v", len(page.Items), page.Next)
	}
	h.refused(t, wire.CodeNotFound, "noSuchAsset", "ledger_getHistory", map[string]any{"asset": "NONE"})
}

// A pruned node returns the items that it retains, and then reports that older items may be missing.
func TestHistoryReportsThatOlderItemsWerePruned(t *testing.T) {
	h := newHistory(t)
	h.node.gone = 1
	for limit, want := range map[int]int{1: 1, 2: 2, 3: 2, 100: 2} {
		var page historyPageJSON
		h.result(t, &page, "ledger_getHistory", alice, pageOf(limit, nil))
		if len(page.Items) != want || page.Next == nil {
			t.Errorf("by %d: %d items, next %v", limit, len(page.Items), page.Next)
		}
		if want == 2 {
			h.refused(t, wire.CodeNotFound, "notKept", "ledger_getHistory", alice, pageOf(limit, page.Next))
		}
	}
	if e := h.refused(t, wire.CodeNotFound, "notKept", "ledger_getHistory", strangerAddress); e.Data.EarliestHeight != 2 {
		t.Errorf("the error does not name block 2 as the earliest: %+v", e.Data)
	}
}

// An incomplete list of debits must not look complete, or a duplicate payment would go unnoticed.
func TestListDebitsFailsIfRequiredBlocksArePruned(t *testing.T) {
	h := newHistory(t)
	h.node.gone = 1
	asset := h.node.net.Settlement
	var page historyPageJSON
	h.result(t, &page, "ledger_listDebits", alice, asset)
	h.refused(t, wire.CodeNotFound, "notKept", "ledger_listDebits", alice, asset, 0, pageOf(100, page.Next))
	h.refused(t, wire.CodeNotFound, "notKept", "ledger_listDebits", strangerAddress, asset)
	h.refused(t, wire.CodeNotFound, "unknownHeight", "ledger_listDebits", alice, asset, 0, pageOf(100, new("999.1")))
	if h.result(t, &page, "ledger_listDebits", alice, asset, uint64(ledger.MaxJSONInteger)); page.Next != nil {
		t.Errorf("the pruned blocks are before the period, but the list continues at %s", *page.Next)
	}
}

// A history item for a transaction has the same receipt that ledger_getReceipt returns. An item for block-level events,
// such as the genesis, has only the events of the requested account.
func TestHistoryItemsHaveReceiptsAndEvents(t *testing.T) {
	h := newHistory(t)
	var page historyPageJSON
	h.result(t, &page, "ledger_getHistory", bob)
	for _, item := range page.Items {
		if item.Index == nil {
			continue
		}
		want := h.call(t, "ledger_getReceipt", *item.Hash).Result
		var receipt wire.Receipt
		if err := json.Unmarshal(want, &struct{ Height, Index any }{&receipt.Height, &receipt.Index}); err != nil {
			t.Fatal(err)
		}
		if string(item.Receipt) != string(want) || item.Height != receipt.Height || *item.Index != receipt.Index || len(item.Events) != 0 {
			t.Errorf("the item is %+v, the receipt %s", item, want)
		}
	}
	genesis := page.Items[len(page.Items)-1]
	if string(genesis.Receipt) != "null" || genesis.Hash != nil || genesis.BlockHash != h.node.done[0].Hash || genesis.BlockTime != genesisTime {
		t.Errorf("the genesis is %+v", genesis)
	}
	text, err := json.Marshal(genesis.Events)
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(string(text), bob.String()); n != len(genesis.Events) || strings.Contains(string(text), alice.String()) || n < 3 {
		t.Errorf("bob's genesis is %s", text)
	}
}

// A history cursor continues where its page ended, even if new blocks have been committed.
func TestHistoryCursorSurvivesNewBlocks(t *testing.T) {
	h := newHistory(t)
	before := h.places(t, alice, 100)
	var got []string
	var cursor *string
	for i := uint64(0); ; i++ {
		var page historyPageJSON
		h.result(t, &page, "ledger_getHistory", alice, pageOf(1, cursor))
		for _, item := range page.Items {
			index := "own"
			if item.Index != nil {
				index = fmt.Sprint(*item.Index)
			}
			got = append(got, fmt.Sprintf("%d:%s", item.Height, index))
		}
		if cursor = page.Next; cursor == nil {
			break
		}
		_, raw := h.rawTx(t, 10+i, 1)
		h.result(t, new(crypto.Hash), "ledger_sendRawTransaction", raw)
		h.node.commit(t)
	}
	if !slices.Equal(got, before) {
		t.Errorf("%v, want %v", got, before)
	}
}

func TestHistoryRejectsMalformedAndFutureCursors(t *testing.T) {
	h := newHistory(t)
	for _, cursor := range []string{
		"0", "1", "1.", ".1", "1.1.1", "1.0.0", "01.1", "1.01", "+1.1", "1.-1", "9007199254740993.1", "1.4294967296",
		"1.0.2147483648", "1.0.1.1", "1 .1", alice.String(),
	} {
		h.refused(t, jsonrpc.CodeInvalidParams, "invalidParams", "ledger_getHistory", alice, map[string]any{"cursor": cursor})
	}
	// A cursor above this node's height is rejected, because the results would omit the blocks that the node lacks.
	h.refused(t, wire.CodeNotFound, "unknownHeight", "ledger_getHistory", alice, map[string]any{"cursor": "5.1"})
	for _, cursor := range []string{"0.0", "0.1", "4.4294967295", "2.0.9999"} { // any well-formed position is accepted
		h.result(t, new(historyPageJSON), "ledger_getHistory", alice, map[string]any{"cursor": cursor})
	}
}

func TestListMethodsReportBackendFailure(t *testing.T) {
	h := newHistory(t)
	h.node.fail = fmt.Errorf("disk on fire")
	for _, method := range []string{"ledger_getHistory", "ledger_pending", "ledger_peers"} {
		h.refused(t, wire.CodeUnavailable, "internal", method, map[string][]any{"ledger_getHistory": {alice}}[method]...)
	}
}
