package query

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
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

// searchesFor returns the first pages of searches for the amounts and references of random movements. The
// scans are short, so that many stop early.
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

// Every answer, including its cursor and the point at which a scan stops, is the same wherever the segments begin.
func TestSegmentsDoNotAffectAnswers(t *testing.T) {
	eachQuery(t, 31, 30, func(t *testing.T, r *Reader, _ *explorertest.Chain) {
		movements := pages(t, MaxLimit, true, func(p Page) (*List[Movement], error) { return r.Movements(t.Context(), MovementFilter{}, p) })
		want, random := searchesFor(t, r, movements), rand.New(rand.NewPCG(5, 6))
		for range 2 {
			for range 20 { // a boundary can be inside a transaction, and two at the same place leave a segment empty
				first := movements[random.IntN(len(movements))]
				execute(t, r.db.(*store.Store), "UPDATE movements SET segment = segment + 1 WHERE (position, n) >= (?, ?)", first.position(), int64(first.Order))
			}
			for i, got := range searchesFor(t, r, movements) {
				if got != want[i] {
					t.Fatalf("answer %d with segments:\n%s\nwithout:\n%s", i, got, want[i])
				}
			}
		}
	})
}

// BenchmarkSegments times searches among 300,000 movements, in one segment and in as many as 100 million would
// have. Every tenth movement has the same amount and reference, and those of the others are unique.
//
//	scripts/postgres go test ./explorer/query -run '^$' -bench Segments -benchtime 20x
func BenchmarkSegments(b *testing.B) {
	const count = 300_000
	databases := []explorertest.Database{explorertest.SQLite(b)}
	if d, ok := explorertest.Postgres(b); ok {
		databases = append(databases, d)
	}
	chain := explorertest.New(b, 1)
	chain.Grow(1)
	coin := chain.Network().Settlement
	for _, d := range databases {
		r, db := indexed(b, d, chain)
		asset, err := r.AssetRef(b.Context(), coin)
		if err != nil {
			b.Fatal(err)
		}
		for _, segments := range []int{1, 100_000_000/store.SegmentSize + 1} {
			fillSegments(b, db, coin, count, segments)
			for name, value := range map[string]int64{"rare": count/2 + 1, "frequent": 1} {
				amount, reference := new(big.Rat).SetFrac(big.NewInt(value), unitsPerWhole(asset.Decimals)), fmt.Sprintf("%08d", value)
				for _, search := range []struct {
					name string
					run  func() (any, error)
				}{
					{"amount", func() (any, error) { return r.Payments(b.Context(), PaymentFilter{Min: amount, Max: amount}, Page{}) }},
					{"prefix", func() (any, error) { return r.Payments(b.Context(), PaymentFilter{Reference: reference}, Page{}) }},
					{"reference", func() (any, error) { return r.Movements(b.Context(), MovementFilter{Reference: reference}, Page{}) }},
					{"search-prefix", func() (any, error) { return r.Search(b.Context(), reference[:4], 0) }},
					{"search-amount", func() (any, error) {
						return r.Search(b.Context(), describe.Decimal(ledger.NewAmount(uint64(value)), asset.Decimals)+" "+asset.Symbol, 0)
					}},
				} {
					b.Run(fmt.Sprintf("%s/%d/%s-%s", d.Kind, segments, name, search.name), func(b *testing.B) {
						for b.Loop() {
							if _, err := search.run(); err != nil {
								b.Fatal(err)
							}
						}
					})
				}
			}
		}
	}
}

// fillSegments replaces all movements with the legs of the first transaction in block 1.
func fillSegments(b *testing.B, db *store.Store, asset crypto.Address, count, segments int) {
	w, err := db.Writer(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	defer w.Close()
	err = errors.Join(w.Begin(b.Context()), w.Exec(b.Context(), "DELETE FROM movements"))
	for i := 0; i < count && err == nil; i++ {
		value := uint64(i)
		if i%10 == 0 {
			value = 1
		}
		reference := fmt.Sprintf("%08d", value)
		w.Add(store.Movements, int64(store.TxAt(1, 0)), int64(i), int64(ledger.EventTransfer), asset[:], asset[:], asset[:],
			store.AmountBytes(ledger.NewAmount(value)), nil, reference, []byte(reference), int64(i)*int64(segments)/int64(count))
		err = w.FlushIfLarge(b.Context())
	}
	if err := errors.Join(err, w.CommitAside(b.Context())); err != nil {
		b.Fatal(err)
	}
}
