package query

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

func execute(t testing.TB, db *store.Store, query string, args ...any) {
	t.Helper()
	w, err := db.Writer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(w.Exec(t.Context(), query, args...), w.Close()); err != nil {
		t.Fatal(err)
	}
}

// searchesFor searches for the amounts and references of random movements, and returns up to three result pages of each
// search as JSON. It often uses a low scan limit, so that many searches stop early.
func searchesFor(t *testing.T, r *Reader, movements []Movement) (answers []string) {
	t.Helper()
	ctx, random := t.Context(), rand.New(rand.NewPCG(3, 4))
	record := func(answer any, err error) {
		text, jsonErr := json.Marshal(answer)
		if err := errors.Join(err, jsonErr); err != nil {
			t.Fatal(err)
		}
		answers = append(answers, string(text))
	}
	follow := func(read func(Page) (answer any, next *string, err error)) {
		p := Page{Limit: 1 + random.IntN(4), Ascending: random.IntN(2) == 0}
		for range 3 {
			answer, next, err := read(p)
			if record(answer, err); next == nil {
				return
			}
			p.Cursor = *next
		}
	}
	for range 12 {
		m := movements[random.IntN(len(movements))]
		for m.ShownReference() == "" {
			m = movements[random.IntN(len(movements))]
		}
		r.scanLimit = []int{2, 7, MaxPaymentScan}[random.IntN(3)]
		text, reference := describe.Decimal(m.Amount, m.Decimals), m.ShownReference()
		amount, _ := new(big.Rat).SetString(fmt.Sprintf("%se-%d", m.Amount, m.Decimals))
		for _, f := range []PaymentFilter{
			{Min: amount, Max: amount}, {Min: amount, Max: amount, Asset: &m.Asset}, {Min: amount, Max: amount, To: new(ledger.UnixTime(m.Time))},
			{Max: amount}, {Reference: reference}, {Reference: string([]rune(reference)[0]), From: new(ledger.UnixTime(m.Time))},
		} {
			follow(func(p Page) (any, *string, error) {
				list, err := r.Payments(ctx, f, p)
				if err != nil {
					return nil, nil, err
				}
				return list, list.Next, nil
			})
		}
		follow(func(p Page) (any, *string, error) {
			list, err := r.Movements(ctx, MovementFilter{Reference: reference}, p)
			if err != nil {
				return nil, nil, err
			}
			return list, list.Next, nil
		})
		for _, query := range []string{text + " " + m.Symbol, reference, string([]rune(reference)[:min(3, len([]rune(reference)))])} {
			record(r.Search(ctx, query, 0))
		}
	}
	return answers
}

// The movements table is partitioned into segments. Moving the segment boundaries must not change any result or cursor.
func TestTableSegmentBoundariesDoNotAffectQueryResults(t *testing.T) {
	eachQuery(t, 31, 30, func(t *testing.T, r *Reader, _ *explorertest.Chain) {
		movements := pages(t, MaxLimit, true, func(p Page) (*List[Movement], error) { return r.Movements(t.Context(), MovementFilter{}, p) })
		want, random := searchesFor(t, r, movements), rand.New(rand.NewPCG(5, 6))
		for range 2 {
			for range 20 { // random boundaries, which may split a transaction or leave a segment empty
				first := movements[random.IntN(len(movements))]
				execute(t, r.db.(*store.Store),
					"UPDATE movements SET segment = segment + 1 WHERE (position, n) >= (?, ?)", first.position(),
					int64(first.Order))
			}
			for i, got := range searchesFor(t, r, movements) {
				if got != want[i] {
					t.Fatalf("answer %d with segments:\n%s\nwithout:\n%s", i, got, want[i])
				}
			}
		}
	})
}

// fillSegments replaces the movements table with `count` generated rows, spread evenly over the segments. valueOf gives
// each row's amount and invoice number. The first `opening` rows belong to the genesis block, and the rest to block 1.
func fillSegments(t testing.TB, db *store.Store, asset crypto.Address, count, opening, segments int, valueOf func(i int) uint64) {
	t.Helper()
	w, err := db.Writer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	err = errors.Join(w.Begin(t.Context()), w.Exec(t.Context(), "DELETE FROM movements"))
	for i := 0; i < count && err == nil; i++ {
		position, value := store.TxAt(1, 0), valueOf(i)
		if i < opening {
			position = store.OwnAt(0)
		}
		w.Add(store.Movements, int64(position), int64(i), int64(ledger.EventTransfer), asset[:], asset[:], asset[:],
			store.AmountBytes(ledger.NewAmount(value)), nil, invoice(value), []byte(invoice(value)), int64(i)*int64(segments)/int64(count))
		err = w.FlushIfLarge(t.Context())
	}
	if err = errors.Join(err, w.CommitAside(t.Context())); err == nil && db.Kind() == "postgres" {
		err = w.Exec(t.Context(), "VACUUM ANALYZE movements") // update planner statistics
	}
	if err != nil {
		t.Fatal(err)
	}
}

func invoice(number uint64) string { return fmt.Sprintf("inv-%08d", number) }

// A prefix search returns the payment references that sort first across all table segments. It skips references in the
// genesis block, because they have no transaction to link to.
func TestPrefixSearchReturnsSortedResultsFromAllTableSegments(t *testing.T) {
	const count, opening = 1000, 2 * MaxHits
	eachQuery(t, 1, 1, func(t *testing.T, r *Reader, chain *explorertest.Chain) {
		shuffled := rand.New(rand.NewPCG(7, 8)).Perm(count)
		var want []string
		fillSegments(t, r.db.(*store.Store), chain.Network().Settlement, count, opening, 7, func(i int) uint64 {
			if i < opening {
				return uint64(i)
			}
			want = append(want, invoice(uint64(opening+shuffled[i])))
			return uint64(opening + shuffled[i])
		})
		slices.Sort(want)
		hits, err := r.Search(t.Context(), "inv-0", MaxHits)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, hit := range hits.Items {
			got = append(got, hit.Label)
		}
		if !slices.Equal(got, want[:MaxHits]) {
			t.Errorf("found %v, want %v", got, want[:MaxHits])
		}
	})
}

// BenchmarkSegments times searches in a movements table of 300,000 rows. It compares one segment with the number of
// segments that 100 million rows would need. A tenth of the rows share one amount and reference; the rest are unique.
//
//	scripts/postgres go test ./explorer/query -run '^$' -bench Segments -benchtime 20x
func BenchmarkSegments(b *testing.B) {
	const (
		count    = 300_000
		frequent = 1
		rare     = 1000
	)
	shuffled := rand.New(rand.NewPCG(9, 10)).Perm(count)
	valueOf := func(i int) uint64 {
		if shuffled[i]%10 == frequent {
			return frequent
		}
		return uint64(shuffled[i])
	}
	databases := []explorertest.Database{explorertest.SQLite(b)}
	if d, ok := explorertest.Postgres(b); ok {
		databases = append(databases, d)
	}
	chain := explorertest.New(b, 1)
	chain.Grow(1)
	for _, d := range databases {
		r, db := indexed(b, d, chain)
		asset, err := r.AssetRef(b.Context(), chain.Network().Settlement)
		if err != nil {
			b.Fatal(err)
		}
		for _, segments := range []int{1, 100_000_000/store.SegmentSize + 1} {
			fillSegments(b, db, asset.Asset, count, 0, segments, valueOf)
			measure := func(name string, search func(context.Context) (any, error)) {
				b.Run(fmt.Sprintf("%s/%d/%s", d.Kind, segments, name), func(b *testing.B) {
					for b.Loop() {
						if _, err := search(b.Context()); err != nil {
							b.Fatal(err)
						}
					}
				})
			}
			for _, value := range []uint64{rare, frequent} {
				name, reference := map[uint64]string{rare: "rare-", frequent: "frequent-"}[value], invoice(value)
				amount := new(big.Rat).SetFrac(big.NewInt(int64(value)), unitsPerWhole(asset.Decimals))
				text := describe.Decimal(ledger.NewAmount(value), asset.Decimals) + " " + asset.Symbol
				measure(name+"payments-amount", func(ctx context.Context) (any, error) {
					return r.Payments(ctx, PaymentFilter{Min: amount, Max: amount}, Page{})
				})
				measure(name+"payments-reference", func(ctx context.Context) (any, error) {
					return r.Payments(ctx, PaymentFilter{Reference: reference}, Page{})
				})
				measure(name+"movements", func(ctx context.Context) (any, error) {
					return r.Movements(ctx, MovementFilter{Reference: reference, Type: "transfer"}, Page{})
				})
				measure(name+"search", func(ctx context.Context) (any, error) { return r.Search(ctx, text, 0) })
			}
			measure("search-prefix", func(ctx context.Context) (any, error) { return r.Search(ctx, "inv-0", 0) })
		}
	}
}
