//go:build long

package store

import (
	"errors"
	"fmt"
	"testing"
)

// batchOps is the number of database writes in the commit of lastChanges. Besides the changes, the commit writes an
// undo, a root and a head record, and deletes two pruned records.
var batchOps = len(lastChanges) + 5

// A failure is injected at each step of a commit. The store either remains usable at the old height, or is unusable
// until it is reopened at the old or new height. Committing must then succeed.
func TestStoreRecoversFromAFailureAtEachCommitStep(t *testing.T) {
	type step struct {
		name, op string
		n        int
		persist  bool
		unusable bool
	}
	steps := []step{
		{name: "read an old value", op: "get", n: 1},
		{name: "read the last old value", op: "get", n: 2},
		{name: "write, not persisted", op: "write", n: 1, unusable: true},
		{name: "write, but persisted", op: "write", n: 1, persist: true, unusable: true},
	}
	for n := 1; n <= batchOps; n++ {
		steps = append(steps, step{name: fmt.Sprint("batch operation ", n), op: "batch", n: n})
	}
	full := t.TempDir()
	made := mustOpen(t, full, Options{})
	contents := fill(t, made)
	mustClose(t, made)
	for _, step := range steps {
		t.Run(step.name, func(t *testing.T) {
			dir := copyDir(t, full)
			s, f := openFaulty(t, dir)
			old := s.Latest()
			f.persist = step.persist
			f.failNext(step.op, step.n)
			if err := tryCommit(s); !errors.Is(err, errInjected) || errors.Is(err, ErrUnusable) != step.unusable {
				t.Fatalf("commit: %v", err)
			}
			if step.unusable {
				checkUnusable(t, s, old)
			} else {
				compareAll(t, s, contents)
			}
			mustClose(t, s)

			s, _ = openFaulty(t, dir)
			if !step.persist {
				compareAll(t, s, contents)
				if err := tryCommit(s); err != nil {
					t.Fatal(err)
				}
			}
			compareAll(t, s, append(contents, contents[len(contents)-1].with(lastChanges)))
		})
	}
	t.Run("there are no more steps", func(t *testing.T) {
		s, f := openFaulty(t, copyDir(t, full))
		f.failNext("batch", batchOps+1)
		f.failNext("write", 2)
		if err := tryCommit(s); err != nil {
			t.Fatal(err)
		}
	})
}

func tryCommit(s *Store) error {
	st, err := s.Stage(lastChanges)
	if err != nil {
		return err
	}
	return s.Commit(s.Height()+1, timeOf(s.Height()+1), st)
}

// checkUnusable checks that every fallible method reports that the store is unusable.
func checkUnusable(t *testing.T, s *Store, v *View) {
	t.Helper()
	h := v.Height()
	calls := map[string]func() error{
		"Get":    func() error { _, err := v.Get([]byte("a")); return err },
		"Scan":   func() error { return v.Scan(nil, nil, func(_, _ []byte) bool { return true }) },
		"Latest": func() error { _, err := s.Latest().Get([]byte("a")); return err },
		"At":     func() error { _, err := s.At(h); return err },
		"RootAt": func() error { _, err := s.RootAt(h); return err },
		"Prove":  func() error { _, _, err := s.Prove(h, []byte("a")); return err },
		"Stage":  func() error { _, err := s.Stage(nil); return err },
		"Commit": func() error { return s.Commit(h+1, 0, nil) },
	}
	for name, call := range calls {
		if err := call(); !errors.Is(err, ErrUnusable) || !errors.Is(err, errInjected) {
			t.Errorf("%s after a failed write: %v", name, err)
		}
	}
	if s.Height() != h {
		t.Errorf("height %d after a failed write, want %d", s.Height(), h)
	}
}
