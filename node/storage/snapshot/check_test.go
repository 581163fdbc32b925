//go:build long

package snapshot

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto/smt"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
)

func noErrors(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// leave writes a snapshot with valid chunk hashes into a node's directory. Its state lacks `lost` of its rows.
func leave(t *testing.T, dir string, height ledger.Height, lost int) *Snapshot {
	tree, err := smt.Build(1, rows(10))
	noErrors(t, err)
	dir = filepath.Join(dir, DirectoryName(height))
	w, err := NewWriter(dir, Manifest{Height: height, Root: tree.Root()}, func(time.Duration) error { return nil })
	noErrors(t, err, w.State(rows(10-lost)), w.Proof(func(io.Writer) error { return nil }), w.Close())
	s, err := Open(dir)
	noErrors(t, err)
	return s
}

// keeperOf returns a Keeper that is not running, on a node that has all blocks.
func keeperOf(t *testing.T, dir string) *Keeper {
	s, err := store.OpenInMemory(store.Options{})
	noErrors(t, err)
	t.Cleanup(func() { noErrors(t, s.Close()) })
	k, err := NewKeeper(Options{Dir: dir, Store: s, Base: func() ledger.Height { return 1 }, Log: slog.New(slog.DiscardHandler)})
	noErrors(t, err)
	k.rest = 0
	return k
}

func TestOnlyVerifiedSnapshotsAreOfferedOrUsedForPruning(t *testing.T) {
	dir := t.TempDir()
	leave(t, dir, 2, 0)
	leave(t, dir, 3, 1)
	chunk := filepath.Join(leave(t, dir, 4, 0).Dir, fileName(stateStream, 0))
	noErrors(t, os.Rename(chunk, chunk+".away"))
	k := keeperOf(t, dir)
	want := func(heights ...ledger.Height) {
		t.Helper()
		if !slices.Equal(k.Heights(), heights) || len(k.Offers()) != len(heights) || k.Chunk(3, 0) != nil {
			t.Fatalf("heights %v and %d offers, want %v", k.Heights(), len(k.Offers()), heights)
		}
	}
	want()
	if k.checkAll(t.Context()) {
		t.Error("the unreadable snapshot is not checked again")
	}
	want(2)
	noErrors(t, os.Rename(chunk+".away", chunk))
	k.runChecks(t.Context())
	want(2, 4)
	if all, err := List(dir); err != nil || len(all) != 2 {
		t.Errorf("%d snapshots are listed: %v", len(all), err)
	}
}

func TestUnverifiedSnapshotMakesNoOtherObsolete(t *testing.T) {
	dir := t.TempDir()
	leave(t, dir, 2, 0)
	leave(t, dir, 3, 1)
	k := keeperOf(t, dir)
	for i, want := range []int{0, 2, 1} {
		if old := k.add(leave(t, dir, ledger.Height(4+i), 0)); len(old) != want {
			t.Errorf("new snapshot %d made %d obsolete, want %d", i, len(old), want)
		}
	}
}

func TestRootIsComputedOncePerManifest(t *testing.T) {
	dir := t.TempDir()
	s := leave(t, dir, 2, 0)
	chunksOnly := func() error { // interrupts the computation of the root
		pauses := 0
		return s.Check(func() error {
			if pauses++; pauses > s.Chunks() {
				return context.Canceled
			}
			return nil
		})
	}
	if err := chunksOnly(); !errors.Is(err, context.Canceled) || errors.Is(err, ErrDamaged) {
		t.Errorf("an interrupted check: %v", err)
	}
	noErrors(t, s.Check(t.Context().Err), leave(t, dir, 3, 0).Check(t.Context().Err), chunksOnly())
	if err := leave(t, dir, 2, 1).Check(t.Context().Err); !errors.Is(err, ErrDamaged) {
		t.Errorf("another state at the same height: %v", err)
	}
}
