package index

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// crashing is a block source whose methods panic a configured number of times.
type crashing struct {
	explorer.Source
	blocks, proofs atomic.Int64
	proven         chan struct{} // signalled when Proof panics
}

func (c *crashing) Block(ctx context.Context, h ledger.Height) (*explorer.Block, error) {
	if h > 3 && c.blocks.Add(-1) >= 0 {
		panic("a block that nobody thought of")
	}
	return c.Source.Block(ctx, h)
}

func (c *crashing) Proof(context.Context, []byte) (*explorer.Proof, error) {
	if c.proofs.Add(-1) == 0 {
		close(c.proven)
	}
	panic("a proof that nobody thought of")
}

// A panic in an indexer goroutine becomes an error, so that it cannot crash a node that embeds the explorer.
func TestIndexerRestartsAfterAPanic(t *testing.T) {
	chain := explorertest.New(t, 9)
	chain.Grow(20)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		src := &crashing{Source: chain.Source(), proven: make(chan struct{})}
		src.blocks.Store(2)
		src.proofs.Store(2)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		db := d.Open(t)
		x := New(db, src, Options{Retry: time.Millisecond, Reconcile: 10 * time.Millisecond})
		ended := make(chan error, 1)
		go func() { ended <- x.Run(ctx) }()
		waiting, stop := context.WithTimeout(t.Context(), patience)
		defer stop()
		if err := db.Wait(waiting, chain.Top()); err != nil {
			t.Fatal(err, x.Err())
		}
		select {
		case <-src.proven:
		case <-waiting.Done():
			t.Fatal("nothing was compared a second time after the comparison had panicked")
		}
		cancel()
		if err := <-ended; err != nil {
			t.Fatal(err)
		}
	})
}

func TestCorruptRowIsAnErrorNotACrash(t *testing.T) {
	chain := explorertest.New(t, 10)
	chain.Grow(20)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db := d.Open(t)
		run(t, db, chain.Source(), chain.Top(), Options{})
		w, err := db.Writer(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if err := w.Begin(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := w.Exec(t.Context(), "UPDATE entries SET asset = ? WHERE position = (SELECT max(position) FROM entries)", []byte{1}); err != nil {
			t.Fatal(err)
		}
		if err := w.CommitAside(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		from := ledger.Height(2)
		err = New(db, chain.Source(), Options{Fatal: true, Reconcile: -1, From: &from}).Run(t.Context())
		if err == nil || !strings.Contains(err.Error(), "has 1 bytes, want 20") {
			t.Fatalf("the index says %v", err)
		}
	})
}

// failing is a block source that returns errors until the test sets `over`.
type failing struct {
	explorer.Source
	over atomic.Bool
}

func (f *failing) Block(ctx context.Context, h ledger.Height) (*explorer.Block, error) {
	if h > 3 && !f.over.Load() {
		return nil, errors.New("not now")
	}
	return f.Source.Block(ctx, h)
}

// After an error, the indexer restarts, and must wait if the database's writer lock is taken. PostgreSQL may still hold
// that lock for the indexer's previous, broken connection.
func TestRestartedIndexerWaitsForTheDatabaseWriteLock(t *testing.T) {
	chain := explorertest.New(t, 11)
	chain.Grow(20)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		src := &failing{Source: chain.Source()}
		db, other := d.Open(t), d.Open(t)
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		x := New(db, src, Options{Retry: time.Millisecond, Reconcile: -1})
		ended := make(chan error, 1)
		go func() { ended <- x.Run(ctx) }()
		if err := db.Wait(ctx, 3); err != nil {
			t.Fatal(err)
		}
		w, err := other.Writer(ctx)
		for errors.Is(err, store.ErrBusy) {
			w, err = other.Writer(ctx)
		}
		if err != nil {
			t.Fatal(err)
		}
		src.over.Store(true)
		for !errors.Is(x.Err(), store.ErrBusy) {
			select {
			case err := <-ended:
				t.Fatal("the index has ended: ", err)
			case <-time.After(time.Millisecond):
			}
		}
		if says := x.Problem(); says != "another process is writing to its database" {
			t.Errorf("it says that %q", says)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		if err := db.Wait(ctx, chain.Top()); err != nil {
			t.Fatal(err, x.Err())
		}
		cancel()
		if err := <-ended; err != nil {
			t.Fatal(err)
		}
	})
}

func TestIndexerPausesWhileTheDiskIsFull(t *testing.T) {
	chain := explorertest.New(t, 12)
	chain.Grow(20)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db := d.Open(t)
		full := errors.New("the disk is nearly full")
		var room atomic.Bool
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		x := New(db, chain.Source(), Options{Retry: time.Millisecond, Reconcile: -1, CheckSpace: func() error {
			if room.Load() {
				return nil
			}
			return full
		}})
		ended := make(chan error, 1)
		go func() { ended <- x.Run(ctx) }()
		for !errors.Is(x.Err(), full) {
			time.Sleep(time.Millisecond)
			if ctx.Err() != nil {
				t.Fatal("the index does not say that there is no room")
			}
		}
		if says := x.Problem(); says != "its disk is nearly full" {
			t.Errorf("it says that %q", says)
		}
		if _, ok := db.Height(); ok {
			t.Fatal("something was written")
		}
		room.Store(true)
		if err := db.Wait(ctx, chain.Top()); err != nil {
			t.Fatal(err, x.Err())
		}
		cancel()
		if err := <-ended; err != nil {
			t.Fatal(err)
		}
	})
}
