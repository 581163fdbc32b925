//go:build long

package index

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// Reindexing from any height, including 0, produces the same rows.
func TestRollBackFollowedByReindexingProducesTheSameRows(t *testing.T) {
	chain := explorertest.New(t, 5)
	chain.Grow(70)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db := d.Open(t)
		run(t, db, chain.Source(), chain.Top(), Options{})
		want := dump(t, db)
		for _, from := range []ledger.Height{chain.Top(), chain.Top() - 1, 40, 41, 7, 2, 1, 0} {
			short := until{chain.Source(), max(from, 1) - 1}
			run(t, db, short, short.top, Options{From: &from})
			if from > 0 {
				same(t, dump(t, db), singleTo(t, chain, from-1))
			}
			run(t, db, chain.Source(), chain.Top(), Options{})
			same(t, dump(t, db), want)
		}
	})
}

func singleTo(t *testing.T, chain *explorertest.Chain, height ledger.Height) map[string][]string {
	t.Helper()
	db := explorertest.SQLite(t).Open(t)
	run(t, db, until{chain.Source(), height}, height, Options{})
	return dump(t, db)
}

// changed wraps a block source, and lets a test modify each block or replace the network identity.
type changed struct {
	explorer.Source
	change func(*explorer.Block)
	net    *ledger.Network
}

func (c changed) Block(ctx context.Context, h ledger.Height) (*explorer.Block, error) {
	b, err := c.Source.Block(ctx, h)
	if b != nil {
		other := *b
		other.Results = append([]ledger.TxResult{}, b.Results...)
		c.change(&other)
		b = &other
	}
	return b, err
}

func (c changed) Network() *ledger.Network {
	if c.net != nil {
		return c.net
	}
	return c.Source.Network()
}

// The indexer rejects an inconsistent block with an error that gives the reason, and stays at the previous height.
func TestInconsistentBlockIsNotIndexed(t *testing.T) {
	chain := explorertest.New(t, 6)
	chain.Grow(30)
	at := chain.Top()
	stranger := crypto.Address{9}
	for name, c := range map[string]struct {
		change func(*explorer.Block)
		want   string
	}{
		"an unknown event": {own(ledger.Event{Type: 200}), "unknown event type 200"},
		"a payment of nothing": {
			own(ledger.Event{
				Type:   ledger.EventTransfer,
				From:   stranger,
				To:     crypto.Address{8},
				Asset:  stranger,
				Amount: ledger.NewAmount(5),
			}), "do not add up",
		},
		"a frozen stranger":     {own(ledger.Event{Type: ledger.EventAccountFrozen, Account: stranger}), "do not add up"},
		"an asset of nobody":    {own(ledger.Event{Type: ledger.EventAssetPaused, Asset: stranger}), "do not add up"},
		"a vote on no proposal": {own(ledger.Event{Type: ledger.EventVoteCast, Number: 999, Other: stranger}), "do not add up"},
		"a hold that never was": {
			own(ledger.Event{
				Type:  ledger.EventHoldCaptured,
				Other: stranger,
				From:  stranger,
				To:    crypto.Address{8},
				Asset: stranger,
			}), "do not add up",
		},
		"a parameter of no name":  {own(ledger.Event{Type: ledger.EventParameterChanged, Name: "speed"}), "do not add up"},
		"an account made twice":   {own(ledger.Event{Type: ledger.EventAccountCreated, Account: ledgertest.Address("alice")}), "accounts"},
		"another chain":           {func(b *explorer.Block) { b.ParentHash = crypto.Hash{1} }, "another chain"},
		"results without end":     {func(b *explorer.Block) { b.Results = append(b.Results, ledger.TxResult{}) }, "results"},
		"votes on nothing":        {func(b *explorer.Block) { b.Height = 1; b.LastCommit = []explorer.Vote{{}} }, ""},
		"a member without a name": {own(ledger.Event{Type: ledger.EventMemberAdmitted, Other: stranger, Keys: "0x12"}), "do not add up"},
	} {
		t.Run(name, func(t *testing.T) {
			db := explorertest.SQLite(t).Open(t)
			run(t, db, until{chain.Source(), at - 1}, at-1, Options{})
			src := changed{Source: chain.Source(), change: func(b *explorer.Block) {
				if b.Height == at {
					c.change(b)
				}
			}}
			err := New(db, src, Options{Fatal: true, Reconcile: -1}).Run(t.Context())
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Fatalf("the index says %v, want %q", err, c.want)
			}
			if h, _ := db.Height(); h != at-1 {
				t.Fatalf("the index stands at %d, want %d", h, at-1)
			}
		})
	}
}

func own(e ledger.Event) func(*explorer.Block) {
	return func(b *explorer.Block) { b.Events = append(append([]ledger.Event{}, b.Events...), e) }
}

func TestIndexerRejectsADatabaseThatIsInUseOrBelongsToAnotherChain(t *testing.T) {
	chain, other := explorertest.New(t, 7), explorertest.New(t, 8)
	chain.Grow(10)
	other.Grow(12)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db := d.Open(t)
		run(t, db, chain.Source(), chain.Top(), Options{})
		w, err := d.Open(t).Writer(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if err := New(db, chain.Source(), Options{Reconcile: -1}).Run(t.Context()); !errors.Is(err, store.ErrBusy) {
			t.Fatalf("a second indexer: %v", err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		if err := New(db, other.Source(), Options{Reconcile: -1}).Run(t.Context()); !errors.Is(err, ErrOtherNetwork) {
			t.Fatalf("another network: %v", err)
		}
		forked := changed{Source: other.Source(), net: chain.Network(), change: func(*explorer.Block) {}}
		if err := New(db, forked, Options{Reconcile: -1}).Run(t.Context()); !errors.Is(err, ErrOtherNetwork) {
			t.Fatalf("another chain: %v", err)
		}
	})
}

func TestNewerIndexSchemaIsRejected(t *testing.T) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db := d.Open(t)
		w, err := db.Writer(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		stamp := "INSERT INTO goose_db_version (version_id, is_applied) VALUES (900, "
		if d.Kind == "postgres" {
			stamp += "true)"
		} else {
			stamp += "1)"
		}
		if err := errors.Join(w.Exec(t.Context(), stamp), w.Close()); err != nil {
			t.Fatal(err)
		}
		again, err := store.Open(t.Context(), d.Where)
		if !errors.Is(err, store.ErrNewer) || again != nil {
			t.Fatalf("tables of a later program: %v", err)
		}
	})
}

// Reconciliation compares the index with the node's state proofs. It records each mismatch, and marks it resolved after
// the index is rebuilt.
func TestMismatchesWithTheNodeAreRecordedAndThenResolvedByReindexing(t *testing.T) {
	chain := explorertest.New(t, 9)
	chain.Grow(40)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db := d.Open(t)
		run(t, db, chain.Source(), chain.Top(), Options{})
		x := New(db, chain.Source(), Options{})
		compare := func() *comparison {
			t.Helper()
			c, err := x.compare(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			w, err := db.Writer(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(x.record(t.Context(), w, c), w.Close()); err != nil {
				t.Fatal(err)
			}
			return c
		}
		open := func() (n int) {
			t.Helper()
			if err := db.QueryRow(t.Context(), "SELECT count(*) FROM differences WHERE resolved = 0").Scan(&n); err != nil {
				t.Fatal(err)
			}
			return n
		}
		if c := compare(); c.compared < 20 || len(c.found) > 0 || open() > 0 {
			t.Fatalf("%d compared, %+v found", c.compared, c.found)
		}
		damage(t, db)
		c := compare()
		if len(c.found) == 0 || open() != len(c.found) {
			t.Fatalf("a damaged index: %d found, %d recorded", len(c.found), open())
		}
		before := open()
		if compare(); open() < before {
			t.Fatalf("the differences went from %d to %d by themselves", before, open())
		}
		zero := ledger.Height(0)
		run(t, db, until{chain.Source(), chain.Top()}, chain.Top(), Options{From: &zero})
		for range 5 {
			compare()
		}
		if open() > 0 {
			t.Fatalf("%d differences are left after the index was made again", open())
		}
	})
}

// damage corrupts the indexed balances.
func damage(t *testing.T, db *store.Store) {
	t.Helper()
	w, err := db.Writer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	err = w.Exec(t.Context(), "UPDATE entries SET available = ?", store.AmountBytes(ledger.NewAmount(77)))
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
}

func TestReconciliationReportsInvalidProofs(t *testing.T) {
	chain := explorertest.New(t, 10)
	chain.Grow(20)
	chain.Lie = func(key, value []byte) []byte {
		if len(value) == 0 {
			return value
		}
		other := append([]byte{}, value...)
		other[len(other)-1] ^= 1
		return other
	}
	db := explorertest.SQLite(t).Open(t)
	run(t, db, chain.Source(), chain.Top(), Options{})
	c, err := New(db, chain.Source(), Options{}).compare(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if len(c.found) == 0 || !strings.Contains(c.found[0].proven, "no proof") {
		t.Fatalf("a source that lies: %+v", c.found)
	}
}

// A restarted indexer reports the stored differences without waiting for a comparison.
func TestDifferencesMetricSurvivesARestart(t *testing.T) {
	chain := explorertest.New(t, 5)
	chain.Grow(3)
	db := explorertest.SQLite(t).Open(t)
	run(t, db, chain.Source(), chain.Top(), Options{})
	w, err := db.Writer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	found := &comparison{compared: 1, found: []difference{{key: ledger.KeyAsset(crypto.Address{1})}}}
	if err := errors.Join(New(db, chain.Source(), Options{}).record(t.Context(), w, found), w.Close()); err != nil {
		t.Fatal(err)
	}
	registry := prometheus.NewRegistry()
	chain.Grow(1)
	run(t, db, chain.Source(), chain.Top(), Options{Registry: registry})
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var reported float64
	for _, family := range families {
		if family.GetName() == "tally_explorer_differences" {
			reported = family.Metric[0].Gauge.GetValue()
		}
	}
	if reported != 1 {
		t.Errorf("after a restart, the metric is %v, want 1", reported)
	}
}
