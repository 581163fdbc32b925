//go:build long && unix

package guide

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/network"
)

const sendMethod, findMethod, outcomeMethod = "ledger_sendRawTransactionSync", "ledger_findPayment", "ledger_getOutcome"

func TestOtherLanguagesGuidePrintsTheDocumentedOutput(t *testing.T) {
	t.Parallel()
	python, dir := pythonExample(t)
	setup := example{commands: fmt.Sprintf("cp '%s'/*.py .\nexport no_proxy='*' PATH=\"%s:$PATH\"\n", dir, filepath.Dir(python))}
	checkExamples(t, append([]example{setup}, readExamples(t, "../../docs/payments/other-languages.md")...), devnettest.FreePorts(t, 4))
}

func TestPythonExamplePaysAndCreditsEachOrderOnce(t *testing.T) {
	t.Parallel()
	t.Run("one asset", func(t *testing.T) {
		t.Parallel()
		payAndCreditOnce(t, newBackEnd(t))
	})
	t.Run("two banks", func(t *testing.T) {
		t.Parallel()
		b := newBackEnd(t)
		b.foundBanks()
		b.addReserves(aliceDeposit)
		payAndCreditOnce(t, b)
	})
}

// In each round, three workers execute the same orders in different sequences while messages are lost. Two workers are
// killed as they send a transaction, each together with a follower. The store is then lost.
func payAndCreditOnce(t *testing.T, b *backEnd) {
	random := network.Random(t)
	books, want := b.database("books.db"), map[string]int{}
	for round := range network.Rounds(t, 1, 1, 100) {
		var orders []object
		for i := range 12 {
			key := fmt.Sprintf("order-%d-%d", round, i)
			want[key] = 1 + random.IntN(1000)
			if orders = append(orders, b.order(key, want[key])); i%3 == 0 {
				orders[i] = with(orders[i], object{"type": "hold", "expiry": b.since + 100_000})
			}
		}
		// Each crash has a separate order, so that it happens however fast the other workers are.
		var crashes []object
		for i := range 2 {
			key := fmt.Sprintf("crash-%d-%d", round, i)
			crashes, want[key] = append(crashes, b.order(key, 7)), 7
		}
		results := b.executeWithCrashes(random, orders, crashes)
		stopFollowers := []func(){b.lossyFollower(random), b.lossyFollower(random)}
		shop := b.worker("shop", b.gateway(lossy(random)).URL, 60)
		var captures []object
		for i, order := range orders {
			if hold := results[i].Hold; hold != "" {
				capture := object{"key": "capture-" + hold, "since": b.since, "type": "capture", "hold": hold, "amount": order["amount"]}
				shop.expect(capture, "paid", "")
				captures = append(captures, capture)
			}
		}
		must(b.database("payments.db").Exec("DELETE FROM records"))(t)
		for _, capture := range captures {
			shop.expect(capture, "paid", "")
		}
		shop.kill()
		b.repeatWithoutStore(random, orders, results)
		b.awaitBalances(books, want)
		for _, stop := range stopFollowers {
			stop()
		}
	}
	b.checkPaid(slices.Sorted(maps.Keys(want))...)
	t.Logf("exercised: %d orders, each paid and credited once", len(want))
}

// lossy loses one message in eight, either the request or the response.
func lossy(seeds *rand.Rand) fault {
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(seeds.Uint64(), 0))
	return func(_ string, forward func() []object) []object {
		mu.Lock()
		n := random.IntN(16)
		mu.Unlock()
		if n == 0 {
			return nil
		}
		if responses := forward(); n != 1 {
			return responses
		}
		return nil
	}
}

func (b *backEnd) lossyFollower(random *rand.Rand) (kill func()) {
	return b.start(b.followCommand(b.t.Context(), b.gateway(lossy(random)).URL))
}

// executeWithCrashes returns the orders' results. It starts a worker and a follower for each of the crashes, and kills them
// before or after the node receives that order. One more worker finishes their orders.
func (b *backEnd) executeWithCrashes(random *rand.Rand, orders, crashes []object) (results []orderResult) {
	var group sync.WaitGroup
	defer group.Wait()
	for i, crash := range crashes {
		g := b.gateway(lossy(random))
		w, killFollower, sequence := b.worker("alice", g.URL, 60), b.lossyFollower(random), random.Perm(len(orders))
		group.Go(func() {
			defer killFollower()
			for _, at := range sequence[:len(orders)/2] {
				if _, err := w.repeat(orders[at], "paid", ""); err != nil {
					b.t.Error(err)
				}
			}
			var killed atomic.Bool
			g.set(func(method string, forward func() []object) []object {
				if method != sendMethod {
					return forward()
				}
				if i%2 == 0 {
					forward()
				}
				killed.Store(true)
				w.kill()
				return nil
			})
			if r, err := w.repeat(crash, "paid", ""); err != nil && !killed.Load() {
				b.t.Errorf("the worker was not killed: %+v, %v", r, err)
			}
		})
	}
	survivor := b.worker("alice", b.gateway(lossy(random)).URL+","+b.gateway(lossy(random)).URL, 60)
	defer survivor.kill()
	for _, order := range orders {
		results = append(results, survivor.expect(order, "paid", ""))
	}
	group.Wait()
	for _, crash := range crashes {
		survivor.expect(with(crash, object{"amount": 8}), "idempotencyConflict", "")
		survivor.expect(crash, "paid", "")
	}
	return results
}

func (b *backEnd) repeatWithoutStore(random *rand.Rand, orders []object, first []orderResult) {
	if err := os.Remove(filepath.Join(b.dir, "payments.db")); err != nil {
		b.t.Fatal(err)
	}
	w := b.worker("alice", b.gateway(lossy(random)).URL, 60)
	defer w.kill()
	for i, order := range orders {
		if order["type"] == "hold" {
			order = with(order, object{"expiry": b.since + 200_000})
		}
		if again := w.expect(order, "paid", ""); again != first[i] {
			b.t.Errorf("order %v: got %+v, but first %+v", order, again, first[i])
		}
		w.expect(with(order, object{"amount": 5000}), "idempotencyConflict", "")
	}
}

// checkPaid checks that the ledger has exactly one transaction with each reference.
func (b *backEnd) checkPaid(references ...string) {
	b.t.Helper()
	for _, reference := range references {
		var page wire.HistoryPage
		b.Read(0, &page, network.Ask("ledger_getHistory", object{"reference": reference}))
		if len(page.Items) != 1 {
			b.t.Errorf("%s has %d transactions", reference, len(page.Items))
		}
	}
}

func toShop(from, reference string, asset crypto.Address, legs int) *ledger.Transfer {
	l := leg(from, "shop", asset, 1)
	l.Reference = reference
	return &ledger.Transfer{Legs: slices.Repeat([]ledger.Leg{l}, legs)}
}

// transfer pays the shop one unit in each leg.
func (b *backEnd) transfer(from, reference string, asset crypto.Address, legs int) *ledger.Tx {
	b.t.Helper()
	return apply(b.t, b.nodes, toShop(from, reference, asset, legs), from)
}

// attempt signs b.order(key, 1) with the Go client.
func (b *backEnd) attempt(key string, nonce ledger.Nonce) *ledger.Tx {
	body := ledger.Body{Sender: ledgertest.Address("alice"), Nonce: nonce, Memo: must(client.TagMemo("", key))(b.t), Op: toShop("alice", key, b.asset, 1)}
	return must(b.nodes.Sign(b.t.Context(), body, ledger.SchemeTypedData, client.NewLocalSigner(ledgertest.Key("alice"))))(b.t)
}

func TestPythonExampleFollowsTheRulesForIdempotencyKeys(t *testing.T) {
	t.Parallel()
	b := newBackEnd(t)
	first, second := b.gateway(noFault), b.gateway(noFault)
	w, store := b.worker("alice", first.URL+","+second.URL, 0), b.database("payments.db")
	both := func(f fault) { first.set(f); second.set(f) }
	none := object{"result": object{"status": "none"}}
	prunedAt := func(time int64) fault {
		return answering(findMethod, none, object{"earliestHeight": 2, "earliestBlockTime": time})
	}
	pending := func(tx *ledger.Tx) fault {
		return answering(findMethod, object{"result": object{"status": "pending", "raw": wire.Bytes(tx.Raw)}}, nil)
	}

	t.Log("an error names a redirect")
	proxy := httptest.NewServer(http.RedirectHandler(b.url, http.StatusMovedPermanently))
	defer proxy.Close()
	b.worker("alice", proxy.URL, 0).expect(b.order("redirected", 1), "unknown", "HTTP status 301 is a redirect")

	t.Log("a new payment does not wait for the second node")
	var sent atomic.Bool
	first.set(func(method string, forward func() []object) []object {
		sent.CompareAndSwap(false, method == sendMethod)
		return forward()
	})
	second.set(func(method string, forward func() []object) []object {
		if !sent.Load() {
			t.Errorf("the second node was asked for %s", method)
		}
		return forward()
	})
	lost := b.order("lost", 1)
	w.expect(lost, "paid", "")

	t.Log("a node that reports that it is behind does not end the lookup")
	must(store.Exec("DELETE FROM records"))(t)
	first.set(answering(findMethod, none, object{"catchingUp": true}))
	second.set(noFault)
	w.expect(lost, "paid", "")

	t.Log("a lookup that proves nothing leaves the outcome unknown")
	must(store.Exec("DELETE FROM records"))(t)
	for _, c := range []struct {
		fault   fault
		message string
	}{
		{prunedAt(b.since - 3599), "history starts too late"},
		{answering(findMethod, none, object{"predecessor": object{"height": 9}}), "history starts too late"},
		{answering(findMethod, none, object{"earliestHeight": nil, "earliestBlockTime": nil}), "history starts too late"},
		{answering(findMethod, none, object{"networkId": "other"}), "wrongNetwork"},
		{answering(findMethod, object{"error": object{"code": -32601, "message": "", "data": object{"name": "methodNotFound"}}}, nil), "methodNotFound"},
		{pending(b.attempt("another key", 500)), "another payment"},
		{dropping(findMethod), "unreachable"},
	} {
		both(c.fault)
		w.expect(lost, "unknown", c.message)
	}
	t.Log("a node with more history has the payment, and an hour of history is enough for a new one")
	first.set(prunedAt(b.since))
	second.set(noFault)
	w.expect(lost, "paid", "")
	both(prunedAt(b.since - 3600))
	w.expect(b.order("recent", 1), "paid", "")

	t.Log("a pending attempt of another client is adopted")
	tx := b.attempt("pending", 500)
	both(pending(tx))
	if r := w.expect(b.order("pending", 1), "paid", ""); r.Hash != tx.Hash.String() {
		t.Errorf("paid by %s, want %s", r.Hash, tx.Hash)
	}

	t.Log("a failed attempt in one mempool does not hide its successor in another")
	failed, successor := b.attempt("hidden", 500), b.attempt("hidden", 501)
	both(pending(failed))
	w.expect(b.order("hidden", 1), "unknown", "lists a failed attempt")
	var asked atomic.Bool
	both(func(method string, forward func() []object) []object {
		if method == findMethod && !asked.Swap(true) {
			return pending(failed)(method, forward)
		}
		return pending(successor)(method, forward)
	})
	if r := w.expect(b.order("hidden", 1), "paid", ""); r.Hash != successor.Hash.String() {
		t.Errorf("paid by %s, want %s", r.Hash, successor.Hash)
	}

	t.Log("a stored attempt is not resent if another is pending or applied")
	stored, rival := b.order("stored", 1), b.attempt("stored", 1000)
	both(dropping(sendMethod))
	w.expect(stored, "unknown", "can still be paid")
	both(pending(rival))
	w.expect(stored, "unknown", "idempotencyPending")
	must(b.nodes.SubmitAndWait(t.Context(), rival.Raw))(t)
	both(noFault)
	w.expect(stored, "paid", "")

	t.Log("an attempt whose nonce is spent is replaced")
	both(dropping(sendMethod))
	w.expect(b.order("overtaken", 1), "unknown", "can still be paid")
	both(noFault)
	w.expect(b.order("overtaking", 1), "paid", "")
	w.expect(b.order("overtaken", 1), "paid", "")

	t.Log("the second node decides an attempt that a node which is cut off still lists as pending")
	both(dropping(sendMethod))
	w.expect(b.order("cut off", 1), "unknown", "can still be paid")
	var raw string
	if err := store.QueryRow("SELECT attempt ->> 'raw' FROM records WHERE key = 'cut off' ORDER BY version DESC").Scan(&raw); err != nil {
		t.Fatal(err)
	}
	both(noFault)
	w.expect(b.order("takes the nonce", 1), "paid", "")
	first.set(cutOff(raw))
	b.worker("alice", first.URL+","+second.URL, 0).expect(b.order("cut off", 1), "paid", "") // a new worker prefers the first node

	t.Log("a refusal in a block is reported, and a repeat makes a new attempt")
	both(func(method string, forward func() []object) []object {
		responses := dropping(sendMethod)(method, forward)
		if method != outcomeMethod || responses == nil {
			return responses
		}
		if result, ok := responses[0]["result"].(object); ok {
			maps.Copy(result, object{"outcome": "failed", "reason": "refused", "message": "refused"})
		}
		return responses
	})
	w.expect(b.order("refused", 1), "failed", "refused")
	both(noFault)
	w.expect(b.order("refused", 1), "paid", "")

	t.Log("invalid orders, unpayable orders and corrupt records pay nothing")
	w.expect(b.order("too much", 1<<60), "failed", "balance")
	for field, value := range (object{"amount": 1.5, "since": b.since * 1000, "reference": strings.Repeat("x", 36), "to": "shop", "key": "", "memo": ""}) {
		w.expect(with(b.order("invalid", 1), object{field: value}), "invalidOrder", field)
	}
	must(store.Exec("UPDATE records SET attempt = '{' WHERE key = 'recent'"))(t)
	w.expect(b.order("recent", 1), "unknown", "corrupt")

	t.Log("a stored receipt is returned unless its block was replaced")
	must(store.Exec("UPDATE records SET attempt = json_set(attempt, '$.receipt.blockHash', '0x00') WHERE key = 'lost'"))(t)
	both(dropping("ledger_getBlock"))
	w.expect(lost, "paid", "")
	both(noFault)
	b.Until("a node answers within the short timeout", func() error {
		return unless(must(w.try(lost))(t).Error == "historyChanged", "the receipt is returned")
	})
	b.checkPaid("lost", "recent", "pending", "stored", "overtaken", "cut off", "refused")
}

func TestPythonExampleFollowsTheRulesForDeposits(t *testing.T) {
	t.Parallel()
	b := newBackEnd(t)
	alice, shop, units := ledgertest.Address("alice"), ledgertest.Address("shop"), ledger.NewAmount
	const issuer = "validator0"
	created := apply(t, b.nodes, &ledger.CreateAsset{Symbol: "BOND", Name: "Bond", Flags: ledger.FlagFreezable | ledger.FlagClawback}, issuer)
	b.asset = b.Ledger.AssetAddress(ledgertest.Address(issuer), created.Nonce)
	b.received = b.asset
	apply(t, b.nodes, &ledger.Issue{Asset: b.asset, To: alice, Amount: units(10_000)}, issuer)
	holds := map[string]crypto.Address{}
	for _, reference := range []string{"open", "ended", "pruned"} {
		hold := &ledger.CreateHold{From: alice, To: shop, Asset: b.asset, Amount: units(10), Expiry: ledger.UnixTime(b.since + 100_000), Reference: reference}
		holds[reference] = b.Ledger.HoldID(alice, apply(t, b.nodes, hold, "alice").Nonce, 0)
	}
	start := must(b.nodes.Receipt(t.Context(), b.transfer("alice", "too early", b.asset, 1).Hash))(t).Height + 1
	g, books := b.gateway(noFault), b.database("books.db")
	kill := b.start(b.followCommand(t.Context(), g.URL, "--from-height", fmt.Sprint(start)))

	escaped := strings.Repeat("<", ledger.MaxReferenceBytes) // with this reference, the receipt has about 1.6 MiB
	b.transfer("alice", escaped, b.asset, ledger.MaxLegs)
	b.transfer("alice", "another asset", b.Ledger.Settlement, 1)
	apply(t, b.nodes, &ledger.Issue{Asset: b.asset, To: shop, Amount: units(2), Reference: "issued"}, issuer)
	apply(t, b.nodes, &ledger.Clawback{Asset: b.asset, From: alice, To: shop, Amount: units(3), Reason: 1, Reference: "clawed back"}, issuer)
	apply(t, b.nodes, &ledger.CaptureHold{Hold: holds["open"], Amount: units(4), Reference: "sale"}, "shop")
	apply(t, b.nodes, &ledger.CaptureHold{Hold: holds["ended"], Amount: units(10)}, "shop")
	want := map[string]int{escaped: ledger.MaxLegs, "issued": 2, "clawed back": 3, "open": 4, "ended": 10}
	b.awaitBalances(books, want)

	t.Log("a released hold is no deposit, and the capture of a pruned hold is set aside")
	g.set(answering("ledger_getHistory", object{"result": object{"items": []object{}, "next": nil}}, nil))
	apply(t, b.nodes, &ledger.ReleaseHold{Hold: holds["open"]}, "shop")
	capture := apply(t, b.nodes, &ledger.CaptureHold{Hold: holds["pruned"], Amount: units(10), Reference: "sale"}, "shop")
	b.awaitBalances(books, want)
	var id string
	err := books.QueryRow("SELECT group_concat(id) FROM deposits WHERE customer IS NULL").Scan(&id)
	if want := strings.ToLower(fmt.Sprintf("%s-%s-0", capture.Hash, shop)); id != want {
		t.Errorf("the unassigned deposits are %q, want %q (%v)", id, want, err)
	}

	t.Log("nothing is credited twice after the cursor is discarded, and a node that is behind is the last resort")
	kill()
	g.set(func(method string, forward func() []object) []object {
		responses := forward()
		if method == "ledger_status" && responses != nil {
			responses[0]["result"] = object{"catchingUp": true}
		}
		return responses
	})
	must(books.Exec("DELETE FROM cursors"))(t)
	kill = b.start(b.followCommand(t.Context(), g.URL, "--from-height", fmt.Sprint(start)))
	b.awaitBalances(books, want)

	t.Log("a follower stops if the cursor's block was replaced, even if finding that out exceeds a rate limit")
	kill()
	b.Stop(0)
	b.Start(0, "TALLY_RPC_RATE=2")
	must(books.Exec("UPDATE cursors SET hash = '0x00'"))(t)
	ctx, cancel := context.WithTimeout(t.Context(), devnettest.Patience)
	defer cancel()
	if out, err := b.followCommand(ctx, b.url).CombinedOutput(); err == nil || !strings.Contains(string(out), "was replaced") {
		t.Fatalf("the follower ended with %v:\n%s", err, out)
	}
}

func TestPythonExamplePaysAndCreditsAcrossBanks(t *testing.T) {
	t.Parallel()
	b := newBackEnd(t)
	b.foundBanks()
	w, books, order := b.worker("alice", b.url, 60), b.database("books.db"), b.order("invoice", 300)

	t.Log("an order that the bank cannot settle fails, and is later paid once, also after the store is lost")
	w.expect(order, "failed", "bank cannot settle")
	b.addReserves(1000)
	paid := w.expect(order, "paid", "")
	must(b.database("payments.db").Exec("DELETE FROM records"))(t)
	if again := w.expect(order, "paid", ""); again != paid {
		t.Errorf("got %+v, but first %+v", again, paid)
	}
	b.checkPaid("invoice")

	t.Log("a converted capture is credited to its hold's reference, and conversions are numbered separately")
	hold := w.expect(with(b.order("escrow", 50), object{"type": "hold", "expiry": b.since + 100_000}), "paid", "").Hold
	capture := object{"key": "sale", "since": b.since, "type": "capture", "hold": hold, "amount": 50}
	captured := b.worker("shop", b.url, 60).expect(capture, "paid", "")
	converted, plain := toShop("alice", "batch", b.asset, 1).Legs[0], leg("alice", "shop", b.Ledger.Settlement, 1)
	batch := apply(t, b.nodes, &ledger.Transfer{Legs: []ledger.Leg{plain, converted, plain, converted}}, "alice")
	want := map[string]int{"invoice": 300, "escrow": 50, "batch": 2}
	kill := b.start(b.followCommand(t.Context(), b.url))
	b.awaitBalances(books, want)

	t.Log("a replay credits nothing again, and neither does a change of bank")
	kill()
	must(books.Exec("DELETE FROM cursors"))(t)
	shop := ledgertest.Address("shop")
	apply(t, b.nodes, &ledger.ApproveHolder{Asset: b.asset, Account: shop}, "bank0")
	apply(t, b.nodes, &ledger.Issue{Asset: b.asset, To: shop, Amount: ledger.NewAmount(1)}, "bank0")
	b.transfer("shop", "change of bank", b.asset, 1)
	b.start(b.followCommand(t.Context(), b.url))
	b.awaitBalances(books, want)
	var ids string
	err := books.QueryRow("SELECT group_concat(id, ' ' ORDER BY rowid) FROM deposits").Scan(&ids)
	wantIDs := fmt.Sprintf("%[2]s-%[1]s-in0 %[3]s-%[1]s-in0 %[4]s-%[1]s-in0 %[4]s-%[1]s-in1", shop, paid.Hash, captured.Hash, batch.Hash)
	if ids != strings.ToLower(wantIDs) {
		t.Errorf("the deposits are %q, want %q (%v)", ids, wantIDs, err)
	}
}
