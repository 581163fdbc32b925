package live

import (
	"context"
	"sync"

	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

// growing is a fake ledger to which tests add blocks. Block n has n % 4 transactions.
type growing struct {
	Queries // nil; embedded only to satisfy the interface

	mu     sync.Mutex // guards the fields below
	status query.Status
	grown  chan struct{} // closed and replaced whenever status changes
}

func newLedger(height uint64) *growing {
	return &growing{status: query.Status{Height: height}, grown: make(chan struct{})}
}

// Grow adds blocks.
func (g *growing) Grow(blocks uint64) { g.change(func(s *query.Status) { s.Height += blocks }) }

func (g *growing) change(change func(*query.Status)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change(&g.status)
	close(g.grown)
	g.grown = make(chan struct{})
}

func (g *growing) Status(context.Context) (*query.Status, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := g.status
	return &s, nil
}

func (g *growing) WaitHeight(ctx context.Context, height ledger.Height) error {
	for {
		g.mu.Lock()
		have, grown := g.status.Height, g.grown
		g.mu.Unlock()
		if have >= uint64(height) {
			return nil
		}
		select {
		case <-grown:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (g *growing) Block(_ context.Context, height ledger.Height) (*query.Block, error) {
	return &query.Block{Height: uint64(height), Transactions: uint64(height % 4)}, nil
}

func (g *growing) Transactions(_ context.Context, f query.TransactionFilter, p query.Page) (*query.List[query.Transaction], error) {
	return &query.List[query.Transaction]{Items: make([]query.Transaction, min(int(*f.Height%4), p.Limit))}, nil
}
