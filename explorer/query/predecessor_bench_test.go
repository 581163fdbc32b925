package query

import (
	"context"
	"encoding/binary"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/index"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// crowded wraps a block source and adds many funded accounts to its genesis block.
type crowded struct {
	explorer.Source
	first    []ledger.Event
	accounts int
	peakHeap uint64
}

func (c *crowded) account(i int) (a crypto.Address) {
	binary.BigEndian.PutUint64(a[:], uint64(i+1)<<32)
	return a
}

func (c *crowded) Len() int { return len(c.first) + 3*c.accounts }

func (c *crowded) At(i int) ledger.Event {
	if i < len(c.first) {
		return c.first[i]
	}
	i -= len(c.first)
	switch a := c.account(i % c.accounts); i / c.accounts {
	case 0:
		return ledger.Event{Type: ledger.EventAccountCreated, Account: a}
	case 1:
		return ledger.Event{Type: ledger.EventAccountAdmitted, Account: a, Other: crowdSponsor}
	default:
		return ledger.Event{Type: ledger.EventIssue, Asset: c.Network().Settlement, To: a, Amount: ledger.NewAmount(uint64(1 + i*7919%100_000))}
	}
}

var crowdSponsor = ledgertest.Address("m0")

func (c *crowded) Block(ctx context.Context, h ledger.Height) (*explorer.Block, error) {
	b, err := c.Source.Block(ctx, h)
	if h == 0 && err == nil {
		b.OpeningEvents = func(_ context.Context, from int) ([]ledger.Event, bool, error) {
			heap := []metrics.Sample{{Name: "/gc/heap/goal:bytes"}} // the garbage collector's target heap size
			metrics.Read(heap)
			c.peakHeap = max(c.peakHeap, heap[0].Value.Uint64())
			events, more := explorertest.EventsPart(c, from, 2000)
			return events, more, nil
		}
	}
	return b, err
}

// BenchmarkOpening indexes a genesis block that imports b.N accounts from a previous network. It then times the queries
// that read that block.
//
//	scripts/postgres go test ./explorer/query -run '^$' -bench Opening -benchtime 100000x
func BenchmarkOpening(b *testing.B) {
	b.Run("sqlite", func(b *testing.B) { benchmarkOpening(b, explorertest.SQLite(b).Open(b)) })
	if _, ok := explorertest.Postgres(b); ok {
		b.Run("postgres", func(b *testing.B) {
			d, _ := explorertest.Postgres(b)
			benchmarkOpening(b, d.Open(b))
		})
	}
}

func benchmarkOpening(b *testing.B, db *store.Store) {
	chain := explorertest.NewSuccessor(b)
	source := &crowded{Source: chain.Source(), first: chain.At(0).Events, accounts: b.N}
	ctx, cancel := context.WithCancel(b.Context())
	go func() {
		defer cancel()
		_ = db.Wait(ctx, 0) // an error here means that Run failed, which is checked below
	}()
	b.ResetTimer()
	if err := index.New(db, source, index.Options{Fatal: true}).Run(ctx); err != nil {
		b.Fatal(err)
	}
	b.StopTimer()
	b.ReportMetric(float64(source.peakHeap)/1e6, "heap-MB")

	r := New(db, nil)
	ctx = b.Context()
	coin := chain.Network().Settlement
	account := source.account(b.N / 2)
	middle := int64(source.Len() - b.N/2)
	deep := newCursor('m', int64(0), middle).String()
	for name, query := range map[string]func() (any, error){
		"events": func() (any, error) {
			return r.BlockEvents(ctx, 0, Page{Cursor: newCursor('e', middle).String()})
		},
		"account": func() (any, error) { return r.Movements(ctx, MovementFilter{Account: &account}, Page{}) },
		"older":   func() (any, error) { return r.Movements(ctx, MovementFilter{Asset: &coin}, Page{Cursor: deep}) },
		"newer": func() (any, error) {
			return r.Movements(ctx, MovementFilter{Asset: &coin}, Page{Cursor: deep, Ascending: true})
		},
		"movements": func() (any, error) { return r.Movements(ctx, MovementFilter{}, Page{}) },
		"statement": func() (any, error) { return r.Statement(ctx, StatementFilter{Account: account, Asset: coin}, Page{}) },
		"payments":  func() (any, error) { return r.Payments(ctx, PaymentFilter{}, Page{}) },
		"holders":   func() (any, error) { return r.Holders(ctx, coin, Page{}) },
		"accounts":  func() (any, error) { return r.Accounts(ctx, AccountFilter{Member: &crowdSponsor}, Page{}) },
		"members":   func() (any, error) { return r.Members(ctx) },
		"supply":    func() (any, error) { return r.SupplySeries(ctx, coin, Span{}) },
		"search":    func() (any, error) { return r.Search(ctx, "500 COIN", 0) },
	} {
		started := time.Now()
		if _, err := query(); err != nil {
			b.Fatal(name, err)
		}
		b.ReportMetric(time.Since(started).Seconds()*1000, name+"-ms")
	}
}
