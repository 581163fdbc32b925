package loadtest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/index"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/explorer/server"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// skewedChain replaces the transactions of a longChain with payments whose distribution is hard on the indexes.
// The treasury makes 70% of the payments and receives almost none. One asset has 90% of them. Every tenth block
// is a single batch with a shared reference prefix.
type skewedChain struct{ *longChain }

const treasury, supplier = 0, 1 // indexes of accounts; the supplier receives 5% of the payments

func (c skewedChain) leg(n int) ledger.Leg {
	d := throw("payment", n)
	asset, among := c.assets[0], accounts
	if d.of(0, 10) == 0 {
		asset, among = c.assets[1+d.of(1, len(c.assets)-1)], 5_000
	}
	leg := ledger.Leg{From: c.who[d.of(2, among)], To: c.who[d.of(3, among)], Asset: asset,
		Amount: ledger.NewAmount(uint64(1 + d.of(4, 500_000))), Reference: fmt.Sprintf("INV-%d-%d", 2020+n/150_000, n)}
	if d.of(5, 10) < 7 {
		leg.From = c.who[treasury]
	}
	if d.of(6, 20) == 0 {
		leg.To = c.who[supplier]
	}
	if n/each%10 == 0 {
		leg.From, leg.Reference = c.who[treasury], fmt.Sprintf("PAY-%03d-%d", n/10_000, n)
	}
	return leg
}

func (c skewedChain) Block(ctx context.Context, h ledger.Height) (*explorer.Block, error) {
	if h <= opening || h > c.top {
		return c.longChain.Block(ctx, h)
	}
	empty := *c.longChain
	empty.txs = 0
	b, err := empty.Block(ctx, h)
	first, size := int(h-opening-1)*each, 1
	if first/each%10 == 0 {
		size = each
	}
	for n := first; n < first+each; n += size {
		op, result := &ledger.Transfer{}, ledger.TxResult{}
		for i := range size {
			l := c.leg(n + i)
			op.Legs = append(op.Legs, l)
			result.Events = append(result.Events,
				ledger.Event{Type: ledger.EventTransfer, From: l.From, To: l.To, Asset: l.Asset, Amount: l.Amount, Reference: l.Reference})
		}
		tx, result := c.written(ledger.Body{Sender: op.Legs[0].From, Nonce: ledger.Nonce(n), Op: op}, result)
		b.Txs, b.Results = append(b.Txs, tx), append(b.Results, result)
	}
	return b, err
}

// indexAll indexes all blocks that the database does not have yet.
func (c skewedChain) indexAll(b *testing.B, db *store.Store) {
	if h, _ := db.Height(); h >= c.top {
		return
	}
	began := time.Now()
	ctx, cancel := context.WithCancel(b.Context())
	defer cancel()
	go func() {
		db.Wait(ctx, c.top) // an error here means that the indexer stopped, which is checked below
		cancel()
	}()
	if err := index.New(db, c, index.Options{Reconcile: -1, Fatal: true}).Run(ctx); err != nil {
		b.Fatal(err)
	}
	if db.Kind() == "postgres" { // update planner statistics now, instead of waiting for autovacuum
		w, err := db.Writer(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		defer w.Close()
		if err := w.Exec(b.Context(), "VACUUM ANALYZE"); err != nil {
			b.Fatal(err)
		}
	}
	b.Logf("indexed %d payments in %v", c.txs, time.Since(began).Round(time.Second))
}

// randomFilter returns the query string of a payments page. Each filter is present with a probability of one in
// three, and has a value that matches most, few or none of the payments.
func (c skewedChain) randomFilter(r *rand.Rand) string {
	values := url.Values{}
	maybe := func(choices ...string) {
		if r.IntN(3) == 0 {
			chosen, _ := url.ParseQuery(choices[r.IntN(len(choices))])
			for name := range chosen {
				values[name] = chosen[name]
			}
		}
	}
	for _, role := range []string{"payer=", "payee=", "account="} {
		heavy := role + c.who[treasury].String()
		maybe(heavy, heavy, role+c.who[supplier].String(), role+c.who[r.IntN(accounts)].String(), role+crypto.Address{19: 1}.String())
	}
	maybe("asset="+c.symbols[0], "asset="+c.symbols[1])
	// The main asset has 18 decimals.
	units := func(least, most int) string { return fmt.Sprintf("min=0.%018d&max=0.%018d", least, most) }
	maybe("about=1,200", "min=0", "min=900000000000000", units(777, 777), units(1, 2_300), units(1, 20_000), units(1, 300_000))
	maybe("reference=I", "reference=INV-2020", "reference=INV-2023-47", "reference=PAY-00", "reference=PAY-01",
		"reference=INV-2020-1", "reference=PAY-042", "reference=none")
	from := c.time(ledger.Height(r.IntN(int(c.top))))
	maybe(fmt.Sprintf("from=%d", from), fmt.Sprintf("to=%d", from), fmt.Sprintf("from=%d&to=%d", from, from+99*apart),
		fmt.Sprintf("from=%d&to=%d", from, from+1000*apart))
	if r.IntN(10) == 0 {
		values.Set("type", "clawback")
	}
	return values.Encode()
}

// BenchmarkPayments measures the payments page, including its HTML, for random filters on a skewed chain. It
// follows the link to the second page if there is one. scripts/explorer-load --payments runs it.
func BenchmarkPayments(b *testing.B) {
	chain := skewedChain{newLongChain(b, variable(b, "", 20_000, strconv.Atoi))}
	databases := []explorertest.Database{explorertest.SQLite(b)}
	if kept := os.Getenv("TALLY_EXPLORER_LOAD_KEEP"); kept != "" {
		databases[0].Where = kept
	} else if d, ok := explorertest.Postgres(b); ok {
		databases = append(databases, d)
	}
	for _, d := range databases {
		db := d.Open(b)
		b.Run(db.Kind(), func(b *testing.B) {
			chain.indexAll(b, db)
			chain.measure(b, server.New(server.Options{Queries: query.New(db, nil), Limits: server.Limits{Rate: -1}}))
		})
	}
}

func (c skewedChain) measure(b *testing.B, pages http.Handler) {
	type sample struct {
		path string
		took time.Duration
	}
	var samples []sample
	random := rand.New(rand.NewPCG(seed, 0))
	next := ""
	bounded := 0
	for b.Loop() {
		path, first := next, next == ""
		if first {
			path = "/payments?" + c.randomFilter(random)
		}
		w, began := httptest.NewRecorder(), time.Now()
		pages.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		samples = append(samples, sample{path, time.Since(began)})
		page := w.Body.String()
		if w.Code != http.StatusOK {
			b.Fatalf("%s: status %d", path, w.Code)
		}
		if strings.Contains(page, `id="inexact"`) {
			bounded++
		}
		next = ""
		if _, rest, ok := strings.Cut(page, "cursor="); ok && first {
			next = path + "&cursor=" + rest[:strings.IndexAny(rest, `&"`)]
		}
	}
	slices.SortFunc(samples, func(x, y sample) int { return int(x.took - y.took) })
	for unit, percent := range map[string]int{"p50-ms": 50, "p99-ms": 99, "max-ms": 100} {
		b.ReportMetric(samples[(len(samples)-1)*percent/100].took.Seconds()*1000, unit)
	}
	b.ReportMetric(100*float64(bounded)/float64(len(samples)), "%inexact")
	for _, s := range samples[max(len(samples)-5, 0):] {
		b.Logf("%v %s", s.took.Round(time.Millisecond), s.path)
	}
}
