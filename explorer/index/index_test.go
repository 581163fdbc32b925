package index

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// patience is the timeout for conditions that tests wait for.
const patience = 10 * time.Minute

// run indexes a source up to the given height, and then stops the indexer.
func run(t testing.TB, db *store.Store, src explorer.Source, height ledger.Height, o Options) {
	t.Helper()
	o.Fatal = true
	if o.Reconcile == 0 {
		o.Reconcile = -1
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	ended := make(chan error, 1)
	asked := &asked{Source: src, first: make(chan struct{})}
	go func() { ended <- New(db, asked, o).Run(ctx) }()
	waited := make(chan error, 1)
	go func() {
		select { // wait for the first block request, which shows that any rollback has finished
		case <-asked.first:
		case <-ctx.Done():
		}
		waited <- db.Wait(ctx, height)
	}()
	select {
	case err := <-ended:
		t.Fatalf("the index ended before block %d: %v", height, err)
	case err := <-waited:
		if err != nil {
			t.Fatal(err)
		}
	}
	cancel()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
}

// asked is a block source that signals when the first block is requested.
type asked struct {
	explorer.Source
	once  sync.Once
	first chan struct{}
}

func (a *asked) Block(ctx context.Context, h ledger.Height) (*explorer.Block, error) {
	a.once.Do(func() { close(a.first) })
	return a.Source.Block(ctx, h)
}

// dump returns the rows of every table as text, for comparing two databases. The tables `subjects` and `ranks` can store
// the same data in several ways, so dump converts them to a canonical form.
func dump(t testing.TB, db *store.Store) map[string][]string {
	t.Helper()
	all := map[string][]string{store.Ranks.Name(): dumpRanks(t, db)}
	for table, order := range store.FromBlocks {
		columns, from := strings.Join(table.Columns(), ", "), table.Name()
		switch table {
		case store.Ranks, store.RankChanges:
			continue
		case store.Memos:
			columns = "words"
		case store.Subjects:
			from += " UNION " + explorertest.ImpliedSubjects
		}
		rows, err := db.Query(t.Context(), "SELECT "+columns+" FROM "+from+" ORDER BY "+order)
		if err != nil {
			t.Fatal(err)
		}
		names, _ := rows.Columns()
		for rows.Next() {
			values := make([]any, len(names))
			for i := range values {
				values[i] = new(any)
			}
			if err := rows.Scan(values...); err != nil {
				t.Fatal(err)
			}
			var line []string
			for i, v := range values {
				line = append(line, names[i]+"="+text(*v.(*any)))
			}
			all[table.Name()] = append(all[table.Name()], strings.Join(line, " "))
		}
		if err := errors.Join(rows.Err(), rows.Close()); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

func dumpRanks(t testing.TB, db *store.Store) (lines []string) {
	t.Helper()
	err := store.Each(t.Context(), db, func(scan store.Scanner) error {
		var asset crypto.Address
		if err := scan(store.Bytes(asset[:])); err != nil {
			return err
		}
		return db.View(t.Context(), func(r store.Read) error {
			ranks, err := store.TopRanks(t.Context(), r, asset, nil, 1<<20, nil)
			for _, rank := range ranks {
				lines = append(lines, fmt.Sprintf("%x %x", asset[:], rank))
			}
			return err
		})
	}, "SELECT substr(key, 1, 20) FROM ranks UNION SELECT asset FROM rank_changes ORDER BY 1")
	if err != nil {
		t.Fatal(err)
	}
	return lines
}

func text(v any) string {
	switch v := v.(type) {
	case []byte:
		return hex.EncodeToString(v)
	case string:
		return fmt.Sprintf("%q", v)
	}
	return fmt.Sprint(v)
}

// same compares two database dumps, and fails the test at the first row that differs.
func same(t testing.TB, got, want map[string][]string) {
	t.Helper()
	for table := range store.FromBlocks {
		g, w := got[table.Name()], want[table.Name()]
		for i := range max(len(g), len(w)) {
			switch {
			case i >= len(g):
				t.Fatalf("%s lacks row %d of %d: %s", table.Name(), i, len(w), w[i])
			case i >= len(w):
				t.Fatalf("%s has row %d and should have %d: %s", table.Name(), i, len(w), g[i])
			case g[i] != w[i]:
				t.Fatalf("%s, row %d:\n got %s\nwant %s", table.Name(), i, g[i], w[i])
			}
		}
	}
}

// single indexes a chain in one pass and returns the rows.
func single(t testing.TB, chain *explorertest.Chain) map[string][]string {
	t.Helper()
	db := explorertest.SQLite(t).Open(t)
	run(t, db, chain.Source(), chain.Top(), Options{})
	return dump(t, db)
}

func TestIndexedRowsAreTheSameAcrossBatchSizesRestartsAndDatabases(t *testing.T) {
	chain := explorertest.New(t, 3)
	chain.Grow(60)
	want := single(t, chain)
	if len(want["entries"]) == 0 || len(want["holds"]) == 0 || len(want["versions"]) == 0 || len(want["memos"]) == 0 || len(want["proposals"]) == 0 {
		t.Fatal("the chain shows too little")
	}
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db := d.Open(t)
		for h := ledger.Height(0); h <= chain.Top(); h += 1 + h/5 {
			run(t, db, until{chain.Source(), h}, h, Options{})
		}
		run(t, db, chain.Source(), chain.Top(), Options{})
		same(t, dump(t, db), want)
	})
}

// until wraps a block source and hides all blocks above the height top.
type until struct {
	explorer.Source
	top ledger.Height
}

func (u until) Height(context.Context) (ledger.Height, error) { return u.top, nil }

func (u until) Block(ctx context.Context, h ledger.Height) (*explorer.Block, error) {
	if h > u.top {
		return nil, nil
	}
	return u.Source.Block(ctx, h)
}

func (u until) WaitHeight(ctx context.Context, h ledger.Height) error {
	if h > u.top {
		<-ctx.Done()
		return ctx.Err()
	}
	return nil
}

// After a restart, the explorer decodes Ethereum wallet transactions with the network parameters from its database.
// Those parameters must therefore include the settlement asset's decimals.
func TestDatabaseStoresTheCompleteNetworkIdentity(t *testing.T) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		chain := explorertest.NewOf(t, 5, func(g *ledger.Genesis) {
			for i := range g.Assets {
				g.Assets[i].Decimals = 2
			}
		})
		chain.Grow(1)
		db := d.Open(t)
		if network, err := db.Network(t.Context()); network != nil || err != nil {
			t.Fatalf("an empty database is of %v, %v", network, err)
		}
		run(t, db, chain.Source(), 1, Options{})
		want := chain.Source().Network()
		if got, err := db.Network(t.Context()); err != nil || *got != *want {
			t.Fatalf("%+v, %v\nwant %+v", got, err, want)
		}
	})
}
