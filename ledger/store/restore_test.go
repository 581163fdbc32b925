package store

import (
	"strings"
	"testing"
)

// restored creates a new store from the snapshot p, and opens it.
func restored(t *testing.T, p *Pinned, root [32]byte) (*Store, error) {
	t.Helper()
	dir := t.TempDir()
	err := Restore(dir, Options{}, p.Height(), p.Time(), root, func(set func(key, value []byte) error) error {
		for key, value := range p.Rows() {
			if err := set(key, value); err != nil {
				return err
			}
		}
		return p.Err()
	})
	if err != nil {
		t.Fatal(err)
	}
	s, err := Open(dir, Options{})
	if err == nil {
		t.Cleanup(func() { s.Close() })
	}
	return s, err
}

// Pin takes a snapshot that later commits do not change. A store restored from the snapshot reaches the original's
// state root after the same commits.
func TestStoreRestoredFromASnapshotMatchesTheOriginal(t *testing.T) {
	r, s := newRand(t), openTemp(t, Options{})
	var now content
	for range 20 {
		changes := randomChanges(r.IntN)
		now = now.with(changes)
		commitNext(t, s, changes)
	}
	p, err := s.Pin()
	if err != nil {
		t.Fatal(err)
	}
	height, later := s.Height(), randomChanges(r.IntN)
	for range HistoryHeights + 10 {
		commitNext(t, s, later)
	}
	copied, err := restored(t, p, p.Root())
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	if copied.Height() != height || copied.Time() != timeOf(height) || copied.Root() != now.root(t) {
		t.Errorf("restored is height %d, time %d, root %x", copied.Height(), copied.Time(), copied.Root())
	}
	if err := compare(copied.Latest(), now); err != nil {
		t.Error(err)
	}
	for range HistoryHeights + 10 {
		commitNext(t, copied, later)
	}
	if copied.Root() != s.Root() || copied.Height() != s.Height() {
		t.Errorf("after the same blocks: height %d with %x, want %d with %x", copied.Height(), copied.Root(), s.Height(), s.Root())
	}
}

func TestRestoredStateMustMatchItsRoot(t *testing.T) {
	s := openTemp(t, Options{})
	commitNext(t, s, lastChanges[:1])
	p, err := s.Pin()
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	if _, err := restored(t, p, [32]byte{1}); err == nil || !strings.Contains(err.Error(), "but 01000000") {
		t.Errorf("opening it: %v", err)
	}
}

// Close waits until pinned states are released, and Pin fails after Close.
func TestCloseWaitsUntilSnapshotsAreReleased(t *testing.T) {
	s := openTemp(t, Options{})
	commitNext(t, s, lastChanges[:1])
	p, err := s.Pin()
	if err != nil {
		t.Fatal(err)
	}
	closed := make(chan error, 1)
	go func() { closed <- s.Close() }()
	for _, value := range p.Rows() {
		if string(value) != "last" {
			t.Errorf("the value is %q", value)
		}
	}
	select {
	case <-closed:
		t.Fatal("the store is closed while a state is pinned")
	default:
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	if err := <-closed; err != nil {
		t.Fatal(err)
	}
	if _, err := s.Pin(); err == nil {
		t.Error("a closed store was pinned")
	}
}
