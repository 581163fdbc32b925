package query

import (
	"errors"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
)

func TestHashLookupSearchesAllSegmentsAndComparesFullHashes(t *testing.T) {
	eachQuery(t, 85, 8, func(t *testing.T, r *Reader, chain *explorertest.Chain) {
		w, err := r.db.(*store.Store).Writer(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(w.Exec(t.Context(), "UPDATE transaction_hashes SET segment = (position >> 20) - 1"), w.Close()); err != nil {
			t.Fatal(err)
		}
		searchFinds := func(text, id string) bool {
			hits, err := r.Search(t.Context(), text, 0)
			if err != nil {
				t.Fatal(err)
			}
			return slices.ContainsFunc(hits.Items, func(h Hit) bool { return h.ID == id })
		}
		txs := everyTx(chain)
		for _, x := range []told{txs[0], txs[len(txs)/2], txs[len(txs)-1]} {
			hash, id := x.tx.Hash, x.tx.Hash.String()
			if got, err := r.Transaction(t.Context(), hash); err != nil || got.Hash != hash {
				t.Errorf("transaction %s: %+v, %v", id, got, err)
			}
			for _, text := range []string{id, id[:8], id[:9], id[:10], id[:13], id[:6] + "…" + id[62:], id[:3] + "…" + id[59:], id[:11] + "…" + id[65:]} {
				if !searchFinds(text, id) {
					t.Errorf("a search for %s does not find %s", text, id)
				}
			}
			hash[16]++ // a different hash with the same store.ShortHash
			if _, err := r.Transaction(t.Context(), hash); !errors.Is(err, ErrNotFound) || searchFinds(hash.String(), id) {
				t.Errorf("%s is mistaken for %s: %v", hash, id, err)
			}
		}
	})
}
