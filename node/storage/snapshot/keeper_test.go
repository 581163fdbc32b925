//go:build long

package snapshot

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto/smt"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/storage/chainproof"
)

// runKeeper runs a snapshot Keeper until the test ends. Its ledger has a small state at height 7.
func runKeeper(t *testing.T, o Options) *Keeper {
	tree, err := smt.Build(7, rows(10))
	if err != nil {
		t.Fatal(err)
	}
	state := t.TempDir()
	err = store.Restore(state, store.Options{}, 7, 1_700_000_000, tree.Root(), func(set func(key, value []byte) error) error {
		for key, value := range rows(10) {
			if err := set(key, value); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	s, err := store.Open(state, store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	o.Dir = t.TempDir()
	o.Network = &ledger.Network{}
	o.Store = s
	o.Log = slog.New(slog.DiscardHandler)
	k, err := NewKeeper(o)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		k.Run(t.Context())
	}()
	t.Cleanup(func() {
		<-ended
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return k
}

func TestEachFailedSnapshotRequestReturnsItsOwnError(t *testing.T) {
	k := runKeeper(t, Options{CheckSpace: func() error { return errors.New("the disk is nearly full") }})
	var previous error
	for range 2 {
		_, err := k.TakeNow(t.Context(), func(string) {})
		if err == nil || err == previous || !strings.Contains(err.Error(), "nearly full") {
			t.Error(err)
		}
		previous = err
	}
}

// A snapshot needs two later blocks for its proof, so TakeNow cannot finish on a halted chain. It must not repeat a
// progress message, because each message resets the client's timeout.
func TestSnapshotRequestDoesNotRepeatProgressMessagesOnAHaltedChain(t *testing.T) {
	k := runKeeper(t, Options{CheckSpace: func() error { return nil }, Prove: func(ctx context.Context, _ ledger.Height) (*chainproof.Proof, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var last string
	_, err := k.TakeNow(ctx, func(status string) {
		if status == last {
			t.Errorf("repeated %q", status)
		}
		if last = status; strings.Contains(status, "(1 chunks so far) and commit the two blocks") {
			time.AfterFunc(3*pollInterval, cancel)
		}
	})
	if !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}
