package index

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
)

func TestIndexerStopsIfAnotherProcessMigratesTheSchema(t *testing.T) {
	chain := explorertest.New(t, 11)
	chain.Grow(6)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db, newer := d.Open(t), d.Open(t)
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		src, ended := &failing{Source: chain.Source()}, make(chan error, 1)
		go func() { ended <- New(db, src, Options{Retry: time.Millisecond, Reconcile: -1}).Run(ctx) }()
		if err := db.Wait(ctx, 3); err != nil {
			t.Fatal(err)
		}
		w, err := newer.Writer(ctx)
		for errors.Is(err, store.ErrBusy) {
			w, err = newer.Writer(ctx)
		}
		if err != nil {
			t.Fatal(err)
		}
		src.over.Store(true)
		if err := errors.Join(w.Exec(ctx, explorertest.LaterMigration), w.Close()); err != nil {
			t.Fatal(err)
		}
		if err := <-ended; !errors.Is(err, store.ErrSchemaChanged) {
			t.Errorf("the index ended with %v", err)
		}
		if height, _, err := store.Cursor(t.Context(), db); height != 3 {
			t.Errorf("the index has height %d: %v", height, err)
		}
	})
}
