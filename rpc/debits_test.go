package rpc

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestDebitFilterRevealsNothingAboutOtherCustomersPayees(t *testing.T) {
	k := newBank(t)
	shared := k.do(k.shop, transferOfLegs(k.leg(bob, alice, 1, ""), k.leg(k.shop, k.notary, 2, "")))
	k.do(k.shop, transferOfLegs(k.leg(k.shop, k.notary, 3, "")))
	k.do(bob, transferOfLegs(k.leg(bob, k.shop, 4, "")))
	asset := k.node.net.Settlement
	debits := func(limit int, cursor *string, payees ...crypto.Address) *wire.HistoryPage {
		return askFor[wire.HistoryPage](k, bob, "ledger_listDebits", bob, asset, 0, pageOf(limit, cursor), payees)
	}
	if items := debits(10, nil, alice, k.notary).Items; len(items) != 1 || *items[0].Hash != shared.Hash || len(items[0].Receipt.Events) != 1 {
		t.Errorf("got %+v, want only Bob's part of the shared transaction", items)
	}
	if items := debits(10, nil, alice, k.shop).Items; len(items) != 2 {
		t.Errorf("got %d items for two payees", len(items))
	}
	// The notary, whom only the shop has paid, must look like an address without an account, also in the cursors.
	for _, payee := range []crypto.Address{k.notary, {19: 0x77}} {
		for cursor, more := (*string)(nil), true; more; more = cursor != nil {
			got, unfiltered := debits(1, cursor, payee), debits(1, cursor)
			if cursor = unfiltered.Next; len(got.Items) != 0 || (got.Next == nil) != (cursor == nil) || cursor != nil && *got.Next != *cursor {
				t.Fatalf("%s: got %+v, want an empty page with the cursor of %+v", payee, got, unfiltered)
			}
		}
	}
	k.fails("notPermitted", bob, "ledger_listDebits", k.shop, asset, 0, nil, []crypto.Address{bob})
}

// allDebits pages through Bob's debits. pruned reports that the list ended with the error notKept.
func allDebits(t *testing.T, h *harness, since ledger.UnixTime, limit int, filters ...any) (items []wire.HistoryItem, calls int, pruned bool) {
	t.Helper()
	for cursor := (*string)(nil); ; {
		a := h.call(t, "ledger_listDebits", append([]any{bob, h.node.net.Settlement, uint64(since), pageOf(limit, cursor)}, filters...)...)
		if calls++; a.Error != nil && a.Error.Code == wire.CodeNotFound {
			return items, calls, true
		}
		var page wire.HistoryPage
		if err := json.Unmarshal(a.Result, &page); err != nil || len(page.Items) > limit {
			t.Fatalf("%d items for the limit %d: %v, %+v", len(page.Items), limit, err, a.Error)
		}
		if items, cursor = append(items, page.Items...), page.Next; cursor == nil {
			return items, calls, false
		}
	}
}

// Bob and the shop are busy at different times, so consecutive pages read different histories.
func TestFilteredDebitsAreThoseOfTheWholeList(t *testing.T) {
	const blocks = 40
	k, random := newBank(t), rand.New(rand.NewPCG(1, 0))
	payees := []crypto.Address{alice, alice, alice, k.notary, k.notary, bob, founder}
	for block := range blocks {
		for range 1 + random.IntN(3) {
			from := []crypto.Address{bob, k.shop}[(block/10+random.IntN(5)/4)%2]
			leg := func(from crypto.Address) ledger.Leg {
				return k.leg(from, payees[random.IntN(len(payees)-1)], 1+random.Uint64N(3), "")
			}
			k.queue(from, transferOfLegs([]ledger.Leg{leg(from), leg([]crypto.Address{from, from, bob}[random.IntN(3)])}[:1+random.IntN(2)]...))
		}
		k.node.commit(t)
	}
	h := k.unbound()
	for range 200 {
		k.node.gone = ledger.Height(max(random.IntN(blocks)-blocks/2, 0))
		since, chosen := genesisTime+ledger.UnixTime(random.IntN(blocks/2)), []crypto.Address{payees[random.IntN(len(payees))], payees[random.IntN(len(payees))]}
		sieve, amount := wire.NewSieve(100), ledger.NewAmount(1+random.Uint64N(3))
		sieve.AddAmount(chosen[0], amount)
		filters := []any{chosen, wire.Bytes(sieve)}[:1+random.IntN(2)]
		want, _, wantPruned := allDebits(t, h, since, 1000)
		want = slices.DeleteFunc(want, func(item wire.HistoryItem) bool {
			return !slices.ContainsFunc(item.Receipt.Events, func(e wire.Event) bool {
				return e.From == bob && slices.Contains(chosen, e.To) && (len(filters) == 1 || e.To == chosen[0] && e.Amount == amount)
			})
		})
		got, _, pruned := allDebits(t, h, since, 1+random.IntN(16), filters...)
		if pruned != wantPruned || !slices.EqualFunc(got, want, func(a, b wire.HistoryItem) bool { return *a.Hash == *b.Hash }) {
			t.Fatalf("pruned to %d, since %d, %v: got %d items (%t), want %d (%t)", k.node.gone, since, filters, len(got), pruned, len(want), wantPruned)
		}
	}
}

func TestDebitsToAPayeeCostTheShorterOfTheTwoHistories(t *testing.T) {
	for _, busy := range []string{"payer", "payee"} {
		k := newBank(t)
		k.do(k.shop, transferOfLegs(k.leg(k.shop, alice, 1, ""))) // block 1 is pruned below
		k.do(k.shop, transferOfLegs(k.leg(k.shop, alice, 1, "")))
		paid := k.do(bob, transferOfLegs(k.leg(bob, k.notary, 1, "")))
		for range 20 {
			leg := map[string]ledger.Leg{"payer": k.leg(bob, alice, 1, ""), "payee": k.leg(k.shop, k.notary, 1, "")}[busy]
			k.do(leg.From, transferOfLegs(leg))
		}
		for _, k.node.gone = range []ledger.Height{0, 1} {
			items, calls, pruned := allDebits(t, k.unbound(), genesisTime+3, 2, []crypto.Address{k.notary})
			if len(items) != 1 || *items[0].Hash != paid.Hash || calls != 1 || pruned {
				t.Errorf("a busy %s, pruned to %d: %d items in %d calls, pruned is %t", busy, k.node.gone, len(items), calls, pruned)
			}
		}
	}
}

// countingPlaces counts the queries for positions, and their results.
type countingPlaces struct {
	*memory
	queries, listed int
}

func (c *countingPlaces) Places(q native.PlaceQuery) ([]ledger.Place, error) {
	places, err := c.memory.Places(q)
	c.queries, c.listed = c.queries+1, c.listed+len(places)
	return places, err
}

// Anyone can pay a payer's payees, and one batch adds a position to each of their histories.
func TestPayeesWithLongHistoriesAddAtMostOnePageOfWork(t *testing.T) {
	const batches = 8
	k := newBank(t, func(g *ledger.Genesis) {
		for i := range 120 {
			g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: crypto.Address{0x5a, byte(i)}})
		}
	})
	var payees []crypto.Address
	var legs []ledger.Leg
	for i := range 120 {
		payees = append(payees, crypto.Address{0x5a, byte(i)})
		legs = append(legs, k.leg(k.shop, payees[i], 1, ""))
	}
	k.do(bob, transferOfLegs(k.leg(bob, payees[0], 1, "")))
	for range batches {
		k.do(k.shop, transferOfLegs(legs...))
	}
	for _, c := range []struct{ payees, limit, queries, listed int }{{120, 1000, 1, 1}, {50, 200, 51, 202}} {
		node := &countingPlaces{memory: k.node}
		h := newHarnessOver(t, jsonrpc.Options{}, k.node, node)
		items, calls, _ := allDebits(t, h, 0, c.limit, payees[:c.payees])
		if len(items) != 1 || calls != 1 || node.queries > c.queries || node.listed > c.listed {
			t.Errorf("%+v: %d items in %d calls, after %d queries for %d positions", c, len(items), calls, node.queries, node.listed)
		}
	}
}

// pruningNode prunes another block during each of its first queries, and block 3 during a scan.
type pruningNode struct{ *memory }

func (p pruningNode) Places(q native.PlaceQuery) ([]ledger.Place, error) {
	if p.gone < 2 {
		p.gone++
	}
	return p.memory.Places(q)
}

func (p pruningNode) ScanDebits(account crypto.Address, places []ledger.Place, visit native.DebitVisitor) error {
	p.gone = 3
	retained := slices.DeleteFunc(slices.Clone(places), func(at ledger.Place) bool { return at.Height <= p.gone })
	if err := p.memory.ScanDebits(account, retained, visit); err != nil || len(retained) == len(places) {
		return err
	}
	return &native.NotKeptError{From: p.gone + 1}
}

func TestRetainedDebitsAreListedWhilePruningRuns(t *testing.T) {
	k := newBank(t)
	for range 5 {
		k.do(bob, transferOfLegs(k.leg(bob, alice, 1, "")))
	}
	want := int(k.node.Height()) - 3
	h := newHarnessOver(t, jsonrpc.Options{}, k.node, pruningNode{k.node})
	if items, _, pruned := allDebits(t, h, 0, 100); len(items) != want || !pruned {
		t.Errorf("got %d items, want %d; pruned is %t", len(items), want, pruned)
	}
}

// prunedResults prunes block 3 after a query has listed it.
type prunedResults struct{ *memory }

func (p prunedResults) ResultsAt(at ledger.Place) (*feed.BlockResults, error) {
	if p.gone = 3; at.Height <= p.gone {
		return nil, &native.NotKeptError{From: p.gone + 1}
	}
	return p.memory.ResultsAt(at)
}

func TestRetainedHistoryIsListedWhilePruningRuns(t *testing.T) {
	k := newBank(t)
	for range 5 {
		k.do(bob, transferOfLegs(k.leg(bob, alice, 1, "")))
	}
	h := newHarnessOver(t, jsonrpc.Options{}, k.node, prunedResults{k.node})
	var page wire.HistoryPage
	a := h.call(t, "ledger_getHistory", map[string]any{"account": bob})
	if err := json.Unmarshal(a.Result, &page); err != nil || len(page.Items) != int(k.node.Height())-3 || page.Next == nil {
		t.Fatalf("got %s, %+v", a.Result, a.Error)
	}
	if a = h.call(t, "ledger_getHistory", map[string]any{"account": bob}, pageOf(100, page.Next)); a.Error == nil || a.Error.Code != wire.CodeNotFound {
		t.Errorf("the next page is %s, %+v", a.Result, a.Error)
	}
}

func TestPruningDuringACallDoesNotShowABoundKeyThatAStrangerHasHistory(t *testing.T) {
	k := newBank(t)
	k.harness = newHarnessOver(t, k.options, k.node, prunedResults{k.node})
	k.fails("notPermitted", bob, "ledger_getHistory", map[string]any{"account": k.shop})
}
