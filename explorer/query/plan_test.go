package query

import (
	"context"
	"database/sql"
	"math/big"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// asked wraps a database and records every SQL query that it receives.
type asked struct {
	*store.Store
	mu      *sync.Mutex
	queries map[string][]any
}

type askedView struct {
	store.Read
	of asked
}

func (a asked) keep(query string, args []any) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.queries[query] = args
}

func (a asked) Query(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	a.keep(query, args)
	return a.Store.Query(ctx, query, args...)
}

func (a asked) QueryRow(ctx context.Context, query string, args ...any) *sql.Row {
	a.keep(query, args)
	return a.Store.QueryRow(ctx, query, args...)
}

func (a asked) View(ctx context.Context, read func(store.Read) error) error {
	return a.Store.View(ctx, func(v store.Read) error { return read(askedView{v, a}) })
}

func (v askedView) Query(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	v.of.keep(query, args)
	return v.Read.Query(ctx, query, args...)
}

func (v askedView) QueryRow(ctx context.Context, query string, args ...any) *sql.Row {
	v.of.keep(query, args)
	return v.Read.QueryRow(ctx, query, args...)
}

// askEverything runs every kind of query, for both first and later pages.
func askEverything(t *testing.T, r *Reader, chain *explorertest.Chain) {
	t.Helper()
	ctx, alice := t.Context(), ledgertest.Address("alice")
	gold, err := r.AssetBySymbol(ctx, "GOLD")
	if err != nil {
		t.Fatal(err)
	}
	asset := gold.Asset
	height := ledger.Height(9)
	from := chain.At(3).Time
	tx := everyTx(chain)[0].tx.Hash
	key := ledgertest.ConsensusKey("m0").Address()
	askLists(t, r, asset, from, height, key)
	pages(t, 1, true, func(p Page) (*List[Event], error) { return r.TransactionEvents(ctx, tx, p) })
	for name, ask := range map[string]func() error{
		"status":   func() error { _, err := r.Status(ctx); return err },
		"account":  func() error { _, err := r.Account(ctx, alice, Moment{Time: &from}); return err },
		"balances": func() error { _, err := r.Balances(ctx, alice, Moment{Height: &height}, Page{}); return err },
		"now":      func() error { _, err := r.Balances(ctx, alice, Moment{}, Page{}); return err },
		"holders":  func() error { _, err := r.HoldersAt(ctx, asset, Moment{Height: &height}, Page{}); return err },
		"series":   func() error { _, err := r.BalanceSeries(ctx, alice, asset, Span{}); return err },
		"supply":   func() error { _, err := r.SupplySeries(ctx, asset, Span{}); return err },
		"validators": func() error {
			_, err := r.Validators(ctx)
			return err
		},
		"heat":     func() error { _, err := r.HeatMap(ctx, key, 100); return err },
		"totals":   func() error { _, err := r.Totals(ctx); return err },
		"params":   func() error { _, err := r.Parameters(ctx, Moment{}); return err },
		"tx":       func() error { _, err := r.Transaction(ctx, tx); return err },
		"hash":     func() error { _, err := r.BlockByHash(ctx, chain.At(3).Hash); return err },
		"stats":    func() error { _, err := r.Statistics(ctx, StatisticsFilter{Period: Minute}); return err },
		"search":   func() error { _, err := r.Search(ctx, "invoice zür", 0); return err },
		"proposal": func() error { _, err := r.Search(ctx, "we resolve to go", 0); return err },
		"short":    func() error { _, err := r.Search(ctx, "0xabcd…ef12", 0); return err },
		"amount":   func() error { _, err := r.Search(ctx, "1,234.50", 0); return err },
		"day":      func() error { _, err := r.Search(ctx, "2027-01-15", 0); return err },
		"hex":      func() error { _, err := r.Search(ctx, "0xabcdef", 0); return err },
	} {
		if err := ask(); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
}

// askLists requests every list with every filter.
func askLists(t *testing.T, r *Reader, asset crypto.Address, from ledger.UnixTime, height ledger.Height, key ledger.ConsensusAddress) {
	t.Helper()
	ctx := t.Context()
	alice := ledgertest.Address("alice")
	member := ledgertest.Address("m0")
	yes := true
	no := false
	for _, ascending := range []bool{true, false} {
		for _, f := range []TransactionFilter{
			{},
			{Height: &height},
			{Account: &alice},
			{Sender: &alice},
			{Kind: "transfer"},
			{Refused: &yes},
			{Refused: &no},
			{Account: &alice, Kind: "issue"},
			{From: &from, To: &from},
		} {
			pages(t, 9, ascending, func(p Page) (*List[Transaction], error) { return r.Transactions(ctx, f, p) })
		}
		for _, f := range []MovementFilter{
			{},
			{Account: &alice},
			{Account: &alice, Asset: &asset},
			{Asset: &asset},
			{Reference: "inv-1"},
			{Asset: &asset, Type: "issue"},
		} {
			pages(t, 9, ascending, func(p Page) (*List[Movement], error) { return r.Movements(ctx, f, p) })
		}
		for _, f := range []PaymentFilter{{}, {Asset: &asset}, {Payer: &alice}, {Payee: &alice, Asset: &asset}, {Reference: "inv"},
			{Min: big.NewRat(1, 1), Max: big.NewRat(9, 1)}, {Asset: &asset, Min: big.NewRat(1, 1), Max: big.NewRat(1, 1)}} {
			if _, err := r.Payments(ctx, f, Page{Ascending: ascending}); err != nil {
				t.Fatal(err)
			}
		}
		for _, f := range []HoldFilter{{}, {Account: &alice}, {Asset: &asset}, {Account: &alice, Status: "open"}} {
			pages(t, 1, ascending, func(p Page) (*List[Hold], error) { return r.Holds(ctx, f, p) })
		}
		for _, f := range []BlockFilter{{}, {From: &from}, {NonEmpty: true}, {Proposer: &key}} {
			pages(t, 9, ascending, func(p Page) (*List[Block], error) { return r.Blocks(ctx, f, p) })
		}
		pages(t, 3, ascending, func(p Page) (*List[Event], error) { return r.AssetEvents(ctx, asset, p) })
		pages(t, 1, ascending, func(p Page) (*List[Proposal], error) { return r.Proposals(ctx, ProposalFilter{Status: "open"}, p) })
		next := ""
		for {
			s, err := r.Statement(ctx, StatementFilter{Account: alice, Asset: asset, From: &from, SumUpTo: 999},
				Page{Limit: 3, Ascending: ascending, Cursor: next})
			if err != nil {
				t.Fatal(err)
			}
			if s.Next == nil {
				break
			}
			next = *s.Next
		}
	}
	for _, f := range []AccountFilter{{}, {Member: &member}, {Status: "active"}, {Member: &member, Status: "active"}} {
		pages(t, 1, true, func(p Page) (*List[Account], error) { return r.Accounts(ctx, f, p) })
	}
	for _, f := range []AllowanceFilter{{}, {Owner: &alice}, {Spender: &alice}, {Owner: &member, Spender: &alice}} {
		for _, cursor := range []string{"", newCursor('l', alice[:]).String()} {
			if _, err := r.Allowances(ctx, f, Page{Cursor: cursor}); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, f := range []AssetFilter{{}, {Issuer: &member}, {Status: "active"}} {
		pages(t, 1, true, func(p Page) (*List[Asset], error) { return r.Assets(ctx, f, p) })
	}
	pages(t, 1, true, func(p Page) (*List[Holder], error) { return r.Holders(ctx, asset, p) })
	pages(t, 1, true, func(p Page) (*List[AccountChange], error) { return r.AccountHistory(ctx, alice, p) })
	pages(t, 1, true, func(p Page) (*List[PowerPoint], error) { return r.PowerHistory(ctx, key, p) })
	for _, validator := range []*ledger.ConsensusAddress{nil, &key} {
		pages(t, 1, false, func(p Page) (*List[Outage], error) { return r.Outages(ctx, validator, p) })
	}
}

// askOutdated requests holders and holds with cursors from earlier heights, so that the queries must reconstruct past
// state. One cursor is many blocks old, and the other is one block old.
func askOutdated(t *testing.T, r *Reader, chain *explorertest.Chain) {
	t.Helper()
	for _, height := range []uint64{20, uint64(chain.Top()) - 1} {
		holders := newCursor('H', []byte{0xff}, []byte{}).pinnedTo(height)
		if _, err := r.Holders(t.Context(), chain.Network().Settlement, Page{Cursor: holders.String()}); err != nil {
			t.Fatal(err)
		}
		holds := newCursor('h', int64(0), []byte{}).pinnedTo(height)
		if _, err := r.Holds(t.Context(), HoldFilter{Status: "open"}, Page{Cursor: holds.String(), Ascending: true}); err != nil {
			t.Fatal(err)
		}
	}
}

// askBound runs the list queries with API keys that are restricted to 1, 2 and 100 accounts.
func askBound(t *testing.T, r *Reader, coin crypto.Address) {
	t.Helper()
	alice, bob := ledgertest.Address("alice"), ledgertest.Address("bob")
	for _, names := range [][]string{{"bob"}, {"bob", "carol"}, hundredAccounts("bob")} {
		ctx := boundTo(t, names...)
		check := func(_ any, err error) {
			if err != nil {
				t.Fatal(err)
			}
		}
		for _, f := range []PaymentFilter{{}, {Asset: &coin}, {Payer: &alice}, {Reference: "inv", Min: big.NewRat(1, 1)}} {
			check(r.Payments(ctx, f, Page{}))
		}
		for _, f := range []TransactionFilter{{}, {Sender: &alice, Kind: "transfer", Refused: new(true)}} {
			check(r.Transactions(ctx, f, Page{}))
		}
		check(r.Transactions(ctx, TransactionFilter{Account: &bob}, Page{}))
		check(r.Balances(ctx, bob, Moment{}, Page{}))
		check(r.FrozenAssets(ctx, bob, Moment{}, 10))
		check(r.EmptiedAssets(ctx, bob, Page{}))
		check(r.Holds(ctx, HoldFilter{Asset: &coin}, Page{}))
		check(r.Holds(ctx, HoldFilter{Status: "open"}, Page{}))
		check(r.HoldHistory(ctx, &Hold{From: alice, To: bob, AssetRef: AssetRef{Asset: coin}}, Page{Ascending: true}))
		check(r.Allowances(ctx, AllowanceFilter{}, Page{}))
		check(r.Allowances(ctx, AllowanceFilter{Owner: &alice, Spender: &bob}, Page{}))
		check(r.Statement(ctx, StatementFilter{Account: bob, Asset: coin}, Page{}))
		check(r.Movements(ctx, MovementFilter{Account: &bob}, Page{}))
		check(r.Movements(ctx, MovementFilter{Account: &bob, Reference: "inv-1"}, Page{}))
		check(r.Movements(ctx, MovementFilter{Account: &bob, Asset: &coin, Reference: "inv-1"}, Page{}))
	}
}

// sharedRange matches an SQLite query plan step that scans rows without restricting them to one account.
var sharedRange = regexp.MustCompile(`(?m)^SCAN (` + growing + `)\b|\((rowid|position|created|height)[<>]|\(segment=|` +
	`\((asset|kind|code|status)(=\?\)|[<>]|=\? AND (status|created|position[<>]))`)

// allAtPosition matches an SQLite query plan step that reads all `movements` rows of one transaction or block.
var allAtPosition = regexp.MustCompile(`SEARCH m .*\(position=\?\)`)

// unsegmented matches an SQLite query plan step that fully scans the movements table, or its amount or reference index.
// This happens if a query omits the store.EverySegment condition.
var unsegmented = regexp.MustCompile(`(?m)^SCAN m$|^SCAN \w+ USING (COVERING )?INDEX movements_(amount|\w*reference)`)

// bounded matches the SQL queries for the newest block and for assets. They need no account filter, because they read no
// customer data.
var bounded = regexp.MustCompile(`FROM (blocks ORDER BY|assets )`)

// growing is a regular expression for the names of the tables that grow with the chain.
const growing = "blocks|transactions|transaction_hashes|subjects|events|movements|entries|holdings|ranks|" +
	"rank_changes|supplies|versions|accounts|holds|allowances|memos|trigrams|statistics|validator_sets|validator_periods"

var (
	// These match SQLite plan steps that scan a table without an index, or sort rows.
	scanned1 = regexp.MustCompile(`(?m)^SCAN (` + growing + `)$`)
	sorted   = regexp.MustCompile(`USE TEMP B-TREE FOR (ORDER BY|GROUP BY|DISTINCT)`)
	// This matches a sequential scan, which PostgreSQL chooses in this test only if no index applies.
	sequential = regexp.MustCompile(`Seq Scan on (` + growing + `)\b`)
)

func readsWhole(t *testing.T, db *store.Store, query string, args ...any) (plan string, whole bool) {
	t.Helper()
	var id, parent, unused any
	var line string
	explain, columns := "EXPLAIN QUERY PLAN ", []any{&id, &parent, &unused, &line}
	if db.Kind() == "postgres" {
		explain, columns = "EXPLAIN ", []any{&line}
	}
	err := store.Each(t.Context(), db, func(scan store.Scanner) error {
		err := scan(columns...)
		plan += line + "\n"
		return err
	}, explain+query, args...)
	if err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return plan, sequential.MatchString(plan) || scanned1.MatchString(plan) && (sorted.MatchString(plan) || !strings.Contains(query, "LIMIT"))
}

// sortsSegments reports whether SQLite's plan sorts the rows from an index of the movements table. A sort reads every
// match, whereas reading in index order can stop at the LIMIT.
func sortsSegments(t *testing.T, db *store.Store, query string, args []any) bool {
	t.Helper()
	searches, sorts := map[int]bool{}, false // searches is keyed by the ID of the parent plan step
	err := store.Each(t.Context(), db, func(scan store.Scanner) error {
		var parent int
		var step string
		err := scan(new(any), &parent, new(any), &step)
		searches[parent] = searches[parent] || strings.Contains(step, "INDEX movements_") && strings.Contains(step, "(segment=?")
		sorts = sorts || searches[parent] && strings.Contains(step, "TEMP B-TREE")
		return err
	}, "EXPLAIN QUERY PLAN "+query, args...)
	if err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return sorts
}

func TestNoQueryFullyScansATableThatGrowsWithTheChain(t *testing.T) {
	chain := explorertest.New(t, 31)
	chain.Grow(60)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		if d.Kind == "postgres" {
			d.Where += "&options=-c%20enable_seqscan%3Doff"
		}
		r, db := indexed(t, d, chain)
		spy := asked{db, new(sync.Mutex), map[string][]any{}}
		r.db, r.scanLimit = spy, 5 // a low scan limit makes the Payments query try every index
		askEverything(t, r, chain)
		askOutdated(t, r, chain)
		if len(spy.queries) < 60 {
			t.Fatalf("only %d different queries were asked", len(spy.queries))
		}
		for query, args := range spy.queries {
			plan, whole := readsWhole(t, db, query, args...)
			if whole || unsegmented.MatchString(plan) {
				t.Errorf("a table is read whole:\n%s\n%s", query, plan)
			}
			// No query may sort all matching rows. Queries from store.LeastKeys are exempt, because they sort a bounded
			// number.
			if d.Kind == "sqlite" && !strings.Contains(query, inTransaction) && sortsSegments(t, db, query, args) {
				t.Errorf("all matches in the segments are sorted:\n%s\n%s", query, plan)
			}
		}
		clear(spy.queries)
		askBound(t, r, chain.Network().Settlement)
		for query, args := range spy.queries {
			plan, whole := readsWhole(t, db, query, args...)
			// Check only SQLite: on so few rows, PostgreSQL's choice of index is arbitrary. BenchmarkBoundLists covers
			// PostgreSQL.
			strangers := d.Kind == "sqlite" && sharedRange.MatchString(plan) && !bounded.MatchString(query)
			// One customer's query must not read all the `movements` rows of a transaction or of the genesis, because a
			// batch payment or the opening balances can have a row for every customer.
			wholePositions := strings.Contains(query, "ORDER BY m.position") && allAtPosition.MatchString(plan)
			if whole || strangers || wholePositions {
				t.Errorf("a bound key's query reads other customers' rows:\n%s\n%s", query, plan)
			}
		}
		for _, bad := range []string{
			"SELECT hash FROM transactions ORDER BY memo LIMIT 1", "SELECT count(*) FROM entries WHERE amount = held",
			"SELECT account FROM holdings WHERE funded = extra",
		} {
			if plan, whole := readsWhole(t, db, bad); !whole {
				t.Errorf("a query that reads a table whole is not found out:\n%s\n%s", bad, plan)
			}
		}
	})
}

// A later page of holders must not read the earlier holders that have the same balance.
func TestHolderPaginationDoesNotRescanEqualBalances(t *testing.T) {
	chain := explorertest.New(t, 31)
	r, db := indexed(t, explorertest.SQLite(t), chain)
	spy := asked{db, new(sync.Mutex), map[string][]any{}}
	r.db = spy
	cursor := newCursor('H', []byte{0xff}, []byte{0xff}).pinnedTo(uint64(chain.Top()))
	if _, err := r.Holders(t.Context(), chain.Network().Settlement, Page{Cursor: cursor.String()}); err != nil {
		t.Fatal(err)
	}
	plans := ""
	for query, args := range spy.queries {
		plan, _ := readsWhole(t, db, query, args...)
		plans += plan
	}
	if !strings.Contains(plans, "(key>? AND key<?)") {
		t.Errorf("no query seeks to the cursor's balance and account:\n%s", plans)
	}
}
