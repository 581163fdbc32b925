package store_test

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

const rankedAssets, rankedAccounts = 3, 256

// totals holds each account's balance of each asset, as a reference model for the holder ranking. The array indexes are
// the first bytes of the addresses.
type totals [rankedAssets][rankedAccounts]ledger.Amount

func (m *totals) ranks(asset byte) (ranks []store.Rank) {
	for account, total := range m[asset] {
		if !total.IsZero() {
			ranks = append(ranks, store.NewRank(total, crypto.Address{byte(account)}))
		}
	}
	slices.SortFunc(ranks, func(a, b store.Rank) int { return bytes.Compare(b[:], a[:]) })
	return ranks
}

// change sets random balances in both the model and the Ranker. Occasionally it zeroes an asset's largest balances
// instead, to test that queries skip the former top holders.
func (m *totals) change(random *rand.Rand, k *store.Ranker) {
	set := func(asset, account byte, total ledger.Amount) {
		k.Move(crypto.Address{asset}, crypto.Address{account}, m[asset][account], total)
		m[asset][account] = total
	}
	if asset := byte(random.IntN(15 * rankedAssets)); asset < rankedAssets {
		ranks := m.ranks(asset)
		for _, rank := range ranks[:len(ranks)*3/4] {
			set(asset, rank.Account()[0], ledger.Amount{})
		}
		return
	}
	amounts := []ledger.Amount{{}, ledger.NewAmount(1), ledger.NewAmount(256), ledger.NewAmount(random.Uint64()), ledger.MaxAmount}
	for range 1 << random.IntN(10) {
		set(byte(random.IntN(rankedAssets)), byte(random.IntN(rankedAccounts)), amounts[random.IntN(len(amounts))])
	}
}

func (m *totals) checkPage(t *testing.T, random *rand.Rand, db *store.Store, asset byte) {
	t.Helper()
	want, n := m.ranks(asset), 1<<random.IntN(9)
	var below []byte
	if skip := random.IntN(2 * rankedAccounts); skip < len(want) {
		below, want = want[skip][:], want[skip+1:]
	}
	except := map[crypto.Address]bool{}
	for range 1 << random.IntN(10) {
		except[crypto.Address{byte(random.IntN(rankedAccounts))}] = true
	}
	want = slices.DeleteFunc(want, func(r store.Rank) bool { return except[r.Account()] })
	want = want[:min(n, len(want))]
	if got, err := store.TopRanks(t.Context(), db, crypto.Address{asset}, below, n, except); err != nil || !slices.Equal(got, want) {
		t.Fatalf("%d ranks of asset %d below %x:\n got %x (%v)\nwant %x", n, asset, below, got, err, want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openRanker(t *testing.T, db *store.Store, limits store.RankLimits) (*store.Writer, *store.Ranker) {
	w, err := db.Writer(t.Context())
	must(t, err)
	k := store.NewRanker(w, limits)
	must(t, k.Load(t.Context()))
	return w, k
}

// The holder ranking must match the model after any sequence of commits, background updates and crashes, even while a
// write transaction is open. The number of pending changes must stay below its limit.
func TestHolderRankingMatchesTheModelAfterCommitsAndCrashes(t *testing.T) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		ctx := t.Context()
		db := d.Open(t)
		random := rand.New(rand.NewPCG(1, 0))
		limits := store.RankLimits{Changes: 700, Batches: 8, Part: 50}
		w, k := openRanker(t, db, limits)
		defer func() { w.Close() }()
		var committed totals
		mixed := 0 // the number of commits made in the middle of a ranking update
		for range 200 {
			must(t, w.Begin(ctx))
			next := committed
			if random.IntN(8) == 0 {
				_, err := k.Step(ctx)
				must(t, err)
			} else {
				next.change(random, k)
				must(t, k.Write(ctx))
			}
			for asset := range byte(rankedAssets) {
				committed.checkPage(t, random, db, asset)
			}
			if random.IntN(8) == 0 {
				must(t, w.Close())
				w, k = openRanker(t, db, limits)
				continue
			}
			must(t, w.CommitAside(ctx))
			committed = next
			var pending, first, last int
			must(t,
				db.QueryRow(ctx,
					"SELECT coalesce(sum(size), 0), coalesce(min(batch), 0), coalesce(max(batch), 0) FROM rank_changes").Scan(&pending,
					&first, &last))
			if pending >= limits.Changes || k.Pending() != (pending > 0) {
				t.Fatalf("%d changes are pending, and Pending returns %t", pending, k.Pending())
			}
			if first < 0 && last > 0 {
				mixed++
			}
		}
		if mixed < 10 {
			t.Errorf("only %d commits left changes partly applied", mixed)
		}
	})
}

func TestTopHoldersQueryFailsOnCorruptRankingData(t *testing.T) {
	ctx, db := t.Context(), explorertest.SQLite(t).Open(t)
	w, _ := openRanker(t, db, store.DefaultRankLimits)
	defer w.Close()
	for i, data := range [][]byte{{0}, {15, 1, 2}, bytes.Repeat([]byte{0x7f}, 99), make([]byte, 38)} {
		asset := crypto.Address{byte(i)}
		must(t, w.Exec(ctx, "INSERT INTO rank_changes VALUES (1, ?, 0, 1, x'01', x'01', ?)", asset[:], data))
		if ranks, err := store.TopRanks(ctx, db, asset, nil, 1, nil); err == nil {
			t.Errorf("%x was read as %x", data, ranks)
		}
	}
}

// The holders of a newly distributed asset exist only in the table rank_changes. Reading the top 25 holders must not
// load all of them.
func TestTopHoldersQueryUsesLittleMemoryWithManyPendingChanges(t *testing.T) {
	const holders = 50_000
	ctx, db := t.Context(), explorertest.SQLite(t).Open(t)
	w, k := openRanker(t, db, store.DefaultRankLimits)
	defer w.Close()
	must(t, w.Begin(ctx))
	for _, i := range rand.New(rand.NewPCG(1, 0)).Perm(holders) {
		k.Move(crypto.Address{}, crypto.Address{byte(i), byte(i >> 8)}, ledger.Amount{}, ledger.NewAmount(uint64(i+1)))
	}
	must(t, k.Write(ctx))
	must(t, w.CommitAside(ctx))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	ranks, err := store.TopRanks(ctx, db, crypto.Address{}, nil, 25, nil)
	runtime.ReadMemStats(&after)
	if err != nil || len(ranks) != 25 || ranks[24] != store.NewRank(ledger.NewAmount(holders-24), ranks[24].Account()) {
		t.Fatalf("got %x (%v)", ranks, err)
	}
	if each := (after.TotalAlloc - before.TotalAlloc) / holders; each > 20 {
		t.Errorf("the page allocated %d bytes per pending change", each)
	}
}
