package store

import (
	"errors"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// After a rollback, the store has the earlier state, accepts commits and can be rolled back again. A checkpoint is
// independent of the original store.
func TestRollbackRestoresTheStateOfAnEarlierHeight(t *testing.T) {
	r, dir := newRand(t), t.TempDir()
	s := mustOpen(t, dir, Options{})
	states := []content{nil}
	for range HistoryHeights + 20 {
		changes := randomChanges(r.IntN)
		states = append(states, states[len(states)-1].with(changes))
		commitNext(t, s, changes)
	}
	top, copied := s.Height(), t.TempDir()
	if err := s.Checkpoint(copied); err != nil {
		t.Fatal(err)
	}
	if err := Rollback(dir, Options{}, top-1, timeOf(top-1)); !errors.Is(err, ErrLocked) {
		t.Errorf("an open store is brought back: %v", err)
	}
	mustClose(t, s)
	if err := s.Checkpoint(t.TempDir()); !errors.Is(err, ErrClosed) {
		t.Errorf("a checkpoint of a closed store: %v", err)
	}
	for _, back := range []int{0, 1, 1, 9, HistoryHeights - 12} {
		top -= ledger.Height(back)
		if err := Rollback(dir, Options{}, top, timeOf(top)); err != nil {
			t.Fatal(err)
		}
		s := mustOpen(t, dir, Options{})
		if s.Height() != top || s.Time() != timeOf(top) || s.Root() != states[top].root(t) {
			t.Fatalf("brought back to height %d: it is at %d, time %d", top, s.Height(), s.Time())
		}
		if err := compare(s.Latest(), states[top]); err != nil {
			t.Fatal(err)
		}
		mustClose(t, s)
	}
	for _, wrong := range []int{0, int(top) - 1, int(top) + 1} {
		if err := Rollback(dir, Options{}, ledger.Height(wrong), 1); !errors.Is(err, ErrUnknownHeight) {
			t.Errorf("brought from %d to %d: %v", top, wrong, err)
		}
	}
	s = mustOpen(t, dir, Options{}) // the rolled-back store still opens and accepts commits
	commitNext(t, s, randomChanges(r.IntN))
	other := mustOpen(t, copied, Options{})
	if err := compare(other.Latest(), states[len(states)-1]); err != nil {
		t.Errorf("the checkpoint: %v", err)
	}
}
