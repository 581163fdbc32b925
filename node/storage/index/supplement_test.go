package index

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/contenthash"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newTaggedChain returns a chain of random payments with idempotency tags in their memos. Tags and payments repeat, and
// nonces are used out of order. Some payments debit a co-signer's account, and some are refused.
func newTaggedChain(t *testing.T, seed uint64) *chain {
	c := newChain(t, seed)
	memos := []string{"", "idem:0", fmt.Sprintf("idem:%032x", 1), fmt.Sprintf("rent idem:%032x", 1)}
	var signed []*ledger.Tx
	c.extra = func() []*ledger.Tx {
		for range 4 {
			sender, payer := c.keys[c.random.IntN(2)], c.keys[c.random.IntN(2)]
			leg := ledger.Leg{From: payer.Address(), To: c.keys[2].Address(), Asset: c.assets(c.states[0])[c.random.IntN(2)],
				Amount: ledger.NewAmount([]uint64{1, 1, 1, 1e6}[c.random.IntN(4)])}
			body := ledger.Body{Sender: sender.Address(), Nonce: c.nonces[sender.Address()], ValidUntil: 1_700_000_500,
				Memo: memos[c.random.IntN(len(memos))], Op: &ledger.Transfer{Legs: []ledger.Leg{leg, leg}}}
			c.nonces[body.Sender]++
			tx, code := ledger.Sign(c.genesis.Network, body, ledger.SchemeBodyHash, slices.Compact([]*crypto.PrivateKey{sender, payer})...)
			if code != ledger.Applied {
				t.Fatal(code)
			}
			signed = slices.Insert(signed, c.random.IntN(len(signed)+1), tx)
		}
		txs := slices.Clone(signed[c.random.IntN(len(signed)+1):])
		signed = signed[:len(signed)-len(txs)]
		return txs
	}
	return c
}

func finishBackfill(t *testing.T, x *Index, src Source) {
	t.Helper()
	for !x.backfilled.Load() {
		check(t, x.backfill(src))
	}
}

// walk visits the transactions that the index retains, in order.
func (c *chain) walk(x *Index, visit func(ledger.Place, *ledger.Tx, *ledger.TxResult)) {
	for _, b := range c.blocks[x.Base():x.Height()] {
		for i, tx := range b.Txs {
			visit(ledger.Place{Height: b.Height, Index: uint32(i)}, tx, &b.Results[i])
		}
	}
}

// checkPayments looks up each of the transactions, and returns the number found.
func checkPayments(t *testing.T, x *Index, c *chain, txs []*ledger.Tx) (found int) {
	t.Helper()
	earliest := map[crypto.Hash]*ledger.Tx{}
	c.walk(x, func(_ ledger.Place, tx *ledger.Tx, r *ledger.TxResult) {
		if content := contenthash.Of(x.net, &tx.Body); r.Code == ledger.Applied && strings.HasSuffix(tx.Memo, "01") && earliest[content] == nil {
			earliest[content] = tx
		}
	})
	for _, tx := range txs {
		content := contenthash.Of(x.net, &tx.Body)
		got, complete, err := x.Payment(tx.Sender, content)
		check(t, err)
		if want := earliest[content]; got == nil && complete && want != nil || got != nil && (want == nil || got.Hash != want.Hash) {
			t.Fatalf("blocks %d to %d: found %+v, want %+v", x.Base()+1, x.Height(), got, want)
		}
		if got != nil {
			found++
			if other, _, err := x.Payment(c.keys[2].Address(), content); other != nil || err != nil {
				t.Fatalf("found %+v for the payee: %v", other, err)
			}
		}
	}
	return found
}

// checkDebits compares DebitPlaces for a random account with a scan of the chain. It returns the number of debits in
// transactions that other accounts sent.
func checkDebits(t *testing.T, x *Index, c *chain) (byOthers int) {
	t.Helper()
	account, asset := c.keys[c.random.IntN(3)].Address(), c.assets(c.states[0])[c.random.IntN(2)]
	debits := func(e ledger.Event) bool {
		return e.Type == ledger.EventTransfer && e.From == account && e.Asset == asset
	}
	var got, want []ledger.Place
	c.walk(x, func(at ledger.Place, tx *ledger.Tx, r *ledger.TxResult) {
		if tx.Sender == account && r.Code.SpendsNonce() {
			want = append(want, at)
		} else if slices.ContainsFunc(r.Events, debits) {
			want, byOthers = append(want, at), byOthers+1
		}
	})
	q := Query{Account: &account, Asset: &asset, From: ledger.FirstPlace(1), To: ledger.LastPlace(newest), Descending: true, Limit: 1 + c.random.IntN(5)}
	for {
		page, err := x.DebitPlaces(q)
		check(t, err)
		if got = append(got, page...); len(page) < q.Limit {
			break
		}
		q.To, _ = page[len(page)-1].Previous()
	}
	if !x.backfilled.Load() {
		got = slices.DeleteFunc(got, func(at ledger.Place) bool { return !slices.Contains(want, at) })
	}
	if slices.Reverse(want); !slices.Equal(got, want) {
		t.Fatalf("pages of %d: got %v, want %v", q.Limit, got, want)
	}
	return byOthers
}

func supplementOf(t *testing.T, db dbm.DB) table {
	all := dump(t, db)
	maps.DeleteFunc(all, func(k string, _ []byte) bool {
		return k != string(keySupplement) && bytes.IndexByte(supplementSpaces, k[0]) < 0
	})
	return all
}

func replaceSupplement(t *testing.T, db dbm.DB, with table) {
	for k := range supplementOf(t, db) {
		check(t, db.Delete([]byte(k)))
	}
	for k, v := range with {
		check(t, db.Set([]byte(k), v))
	}
}

// changeBlocks randomly adds, prunes or replaces a block. A replacement keeps the block hash but has a different state
// root, as after a rollback.
func changeBlocks(t *testing.T, x *Index, c *chain) (added []*ledger.Tx) {
	switch choice, top := c.random.IntN(5), x.Height(); {
	case choice == 0:
		x.pruneTo.Store(uint64(x.Base() + 1))
		_, err := x.prune()
		check(t, err)
		return nil
	case choice <= 2 && top > max(x.Base(), 1):
		check(t, x.Undo(c.blocks[top-1]))
		c.blocks, c.states = c.blocks[:top-1], c.states[:top]
	}
	b := c.grow()
	b.Root = crypto.Keccak256(be64(c.random.Uint64()))
	check(t, x.write(b))
	return b.Txs
}

// restartAfterKill starts a backfill, simulates a crash after up to two write batches, and reopens the index.
func restartAfterKill(t *testing.T, x *Index, c *chain) *Index {
	x.db = &mortal{DB: x.db, writes: c.random.IntN(3)}
	err := x.openSupplement(false)
	for err == nil && !x.backfilled.Load() {
		err = x.backfill(c)
	}
	if !errors.Is(err, errKilled) {
		check(t, err)
	}
	check(t, x.Close())
	reopened := indexOf(t, x.dir, c)
	if reopened.Height() != x.Height() {
		t.Fatalf("the index restarts at block %d instead of %d", reopened.Height(), x.Height())
	}
	return reopened
}

func TestPaymentAndDebitLookupsMatchAChainScan(t *testing.T) {
	payments, debits := 0, 0
	for seed := range uint64(6) {
		c := newTaggedChain(t, seed)
		x := indexOf(t, t.TempDir(), c)
		var txs []*ledger.Tx
		for range 30 {
			switch c.random.IntN(9) {
			case 0: // simulate an index written by a release without the payment and debit keys
				replaceSupplement(t, x.db, nil)
				x = restartAfterKill(t, x, c)
			case 1, 2: // simulate a temporary downgrade, which leaves the payment and debit keys stale
				untouched := supplementOf(t, x.db)
				for range c.random.IntN(4) {
					txs = append(txs, changeBlocks(t, x, c)...)
				}
				replaceSupplement(t, x.db, untouched)
				x = restartAfterKill(t, x, c)
			case 3:
				check(t, x.backfill(c))
			case 4, 5:
				finishBackfill(t, x, c)
				checkAgainstJoinedIndex(t, x, c)
			default:
				txs = append(txs, changeBlocks(t, x, c)...)
			}
			payments, debits = payments+checkPayments(t, x, c, txs), debits+checkDebits(t, x, c)
		}
		check(t, x.Close())
	}
	if payments < 100 || debits < 20 {
		t.Errorf("the chains exercised only %d payments and %d debits by other senders", payments, debits)
	}
}

// checkAgainstJoinedIndex checks that x has the same payment and debit keys as a new index built from the state at
// x.Base().
func checkAgainstJoinedIndex(t *testing.T, x *Index, c *chain) {
	o := c.options()
	if x.Base() > 0 {
		o.Start = func() (*Start, error) { return c.startAt(int(x.Base())), nil }
	}
	joined, err := Open(t.TempDir(), o)
	check(t, err)
	defer joined.Close()
	check(t, joined.catchUp(t.Context(), c))
	if got, want := supplementOf(t, x.db), supplementOf(t, joined.db); !sameTable(got, want) {
		t.Fatalf("blocks %d to %d: got %x, want %x", x.Base()+1, x.Height(), got, want)
	}
}

func TestMissingIndexEntriesForPaymentsAndDebitsAreBackfilled(t *testing.T) {
	c := newTaggedChain(t, 1)
	dir, all := closedIndex(t, c, 10)
	keys := slices.Sorted(maps.Keys(all))
	for _, letter := range slices.Concat(supplementSpaces, keySupplement) {
		lost := keys[slices.IndexFunc(keys, func(k string) bool { return k[0] == letter })]
		edit(t, dir, func(db dbm.DB) error { return db.Delete([]byte(lost)) })
		x := indexOf(t, dir, c)
		if _, complete, err := x.Payment(crypto.Address{}, crypto.Hash{}); complete || err != nil || x.Height() != 10 {
			t.Errorf("without a key %c: complete is %t at height %d: %v", letter, complete, x.Height(), err)
		}
		if finishBackfill(t, x, c); !sameTable(dump(t, x.db), all) {
			t.Errorf("the key %x was not restored", lost)
		}
		check(t, x.Close())
	}
}

func TestBackfillSkipsPrunedBlocks(t *testing.T) {
	c := newTaggedChain(t, 1)
	x := indexOf(t, t.TempDir(), c, c.grow(), c.grow())
	defer x.Close()
	replaceSupplement(t, x.db, nil)
	check(t, x.openSupplement(false))
	if err := x.backfill(broken{base: 1, err: errKilled}); !errors.Is(err, errKilled) {
		t.Errorf("an unreadable block: %v", err)
	}
	finishBackfill(t, x, broken{base: 3, err: errKilled})
}

// Other accounts cannot slow down an account's lookups by paying it, clawing back its funds or copying its idempotency
// tag.
func TestLookupCostIsIndependentOfOtherAccountsActivity(t *testing.T) {
	cost := func(others int) (debits, payment int) {
		c := newChain(t, 1)
		b := c.payments(1, 1+others)
		own, asset := b.Txs[0], b.Results[0].Events[0].Asset
		for i, tx := range b.Txs {
			tx.Memo = fmt.Sprintf("idem:%032x", 1)
			b.Results[i].Events[0].To = own.Sender
			b.Results[i].Events = append(b.Results[i].Events, ledger.Event{Type: ledger.EventClawback, From: own.Sender, To: tx.Sender, Asset: asset})
		}
		x := indexOf(t, t.TempDir(), c, b)
		defer x.Close()
		db := &metered{DB: x.db, deleted: dump(t, x.db)} // counts every key that an iterator passes
		x.db = db
		if places, err := x.DebitPlaces(Query{Account: &own.Sender, Asset: &asset, To: ledger.LastPlace(1), Descending: true, Limit: 1000}); len(places) != 1 {
			t.Fatal(places, err)
		}
		debits = db.lookups + db.passed
		if r, _, err := x.Payment(own.Sender, contenthash.Of(x.net, &own.Body)); r == nil {
			t.Fatal("the payment was not found", err)
		}
		return debits, db.lookups + db.passed - debits
	}
	debits, payment := cost(0)
	if d, p := cost(200); d != debits || p != payment {
		t.Errorf("the keys read rose from %d to %d for debits, and from %d to %d for a payment", debits, d, payment, p)
	}
}

// Nonces can be used out of order within a window, so the newest transaction can have the window's lowest nonce.
// DebitPlaces must find that transaction without scanning the nonces below the window.
func TestDebitQueryScansOnlyRecentNonces(t *testing.T) {
	c := newChain(t, 1)
	b := c.payments(1, 40)
	sender, last := b.Txs[0].Sender, len(b.Txs)-1
	for i, tx := range b.Txs {
		tx.Sender = sender
		tx.Nonce = ledger.Nonce(i * 1000)
		b.Results[i].Events = nil
	}
	b.Txs[last].Nonce = b.Txs[last-1].Nonce + 1 - ledger.WindowBelow
	x := indexOf(t, t.TempDir(), c, b)
	defer x.Close()
	db := &metered{DB: x.db, deleted: dump(t, x.db)}
	x.db = db
	places, err := x.DebitPlaces(Query{Account: &sender, Asset: &sender, To: ledger.LastPlace(1), Descending: true, Limit: 1})
	if !slices.Equal(places, []ledger.Place{{Height: 1, Index: uint32(last)}}) || db.passed > 10 {
		t.Errorf("found %v in %d keys: %v", places, db.passed, err)
	}
}

func TestTransfersWithoutAnIdempotencyTagAddNoExtraIndexEntries(t *testing.T) {
	c := newChain(t, 1)
	x := indexOf(t, t.TempDir(), c, c.payments(1, 50))
	defer x.Close()
	if keys := supplementOf(t, x.db); len(keys) != 1 {
		t.Errorf("the supplement has %d keys, want only its cursor", len(keys))
	}
}
