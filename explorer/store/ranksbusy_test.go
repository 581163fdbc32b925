package store_test

import (
	"context"
	"database/sql"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// rankCounter counts the rows that queries return from the table ranks.
type rankCounter struct {
	store.Read
	rows int
}

func (c *rankCounter) Query(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	if strings.Contains(query, "FROM ranks") {
		if err := store.Each(ctx, c.Read, func(store.Scanner) error { c.rows++; return nil }, query, args...); err != nil {
			return nil, err
		}
	}
	return c.Read.Query(ctx, query, args...)
}

// The largest holder's balance changes in each of 200 pending batches. TopRanks must still read only a few pages' worth
// of rows from the ranks table.
func TestTopHoldersQueryReadsFewRowsIfTheLargestBalanceChangesOften(t *testing.T) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		const (
			holders = 2000
			batches = 200
			page    = 25
		)
		ctx, db := t.Context(), d.Open(t)
		w, k := openRanker(t, db, store.DefaultRankLimits)
		defer w.Close()
		must(t, w.Begin(ctx))
		var asset, treasury crypto.Address
		var want []store.Rank
		for i := uint64(holders); i > 0; i-- {
			rank := store.NewRank(ledger.NewAmount(i), crypto.Address{byte(i), byte(i >> 8)})
			w.Add(store.Ranks, slices.Concat(asset[:], rank[:]))
			want = append(want, rank)
		}
		var total ledger.Amount
		for i := range uint64(batches) {
			next := ledger.NewAmount(1_000_000 - i)
			k.Move(asset, treasury, total, next)
			must(t, k.Write(ctx))
			total = next
		}
		must(t, w.CommitAside(ctx))
		want = slices.Insert(want, 0, store.NewRank(total, treasury))[:page]
		counter := &rankCounter{Read: db}
		if got, err := store.TopRanks(ctx, counter, asset, nil, page, nil); err != nil || !slices.Equal(got, want) {
			t.Fatalf("got %x (%v), want %x", got, err, want)
		}
		if counter.rows == 0 || counter.rows > 10*page {
			t.Errorf("a page of %d holders read %d ranks", page, counter.rows)
		}
	})
}
