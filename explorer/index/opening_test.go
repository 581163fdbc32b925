package index

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
)

// withGenesis wraps a block source and replaces its genesis block.
type withGenesis struct {
	explorer.Source
	genesis explorer.Block
}

func (s withGenesis) Block(ctx context.Context, h ledger.Height) (*explorer.Block, error) {
	if h == 0 {
		return &s.genesis, nil
	}
	return s.Source.Block(ctx, h)
}

// A large genesis block delivers its events in chunks. If indexing fails between chunks, no rows remain. A retry writes
// the same rows as indexing all events at once.
func TestChunkedGenesisEventsAreIndexedExactlyOnce(t *testing.T) {
	chain := explorertest.NewSuccessor(t)
	chain.Grow(5)
	whole := withGenesis{chain.Source(), *chain.At(0)}
	whole.genesis.Predecessor = nil
	reference := explorertest.SQLite(t).Open(t)
	run(t, reference, whole, chain.Top(), Options{})

	failure := errors.New("interrupted")
	inParts, _ := chain.Source().Block(t.Context(), 0)
	failing := withGenesis{chain.Source(), *inParts}
	failing.genesis.OpeningEvents = func(ctx context.Context, from int) ([]ledger.Event, bool, error) {
		events, more, _ := inParts.OpeningEvents(ctx, from)
		if !more {
			return nil, false, failure
		}
		return events, more, nil
	}
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db, checks := d.Open(t), 0
		fillsUp := func() error {
			if checks++; checks == 4 {
				return failure
			}
			return nil
		}
		for _, x := range []*Index{New(db, failing, Options{Fatal: true}), New(db, chain.Source(), Options{Fatal: true, CheckSpace: fillsUp})} {
			if err := x.Run(t.Context()); !errors.Is(err, failure) {
				t.Fatalf("Run returned %v", err)
			}
			same(t, dump(t, db), nil)
		}
		run(t, db, chain.Source(), chain.Top(), Options{})
		got := dump(t, db)
		got["versions"] = slices.DeleteFunc(got["versions"], func(row string) bool { return strings.HasPrefix(row, "kind=9 ") })
		same(t, got, dump(t, reference))

		if c, err := New(db, chain.Source(), Options{}).compare(t.Context()); err != nil || c.compared < 20 || len(c.found) > 0 {
			t.Fatalf("the comparison with proofs is %+v: %v", c, err)
		}
	})
}
