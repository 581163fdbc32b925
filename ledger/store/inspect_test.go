package store

import (
	"errors"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

func TestInspectReadsTheLatestState(t *testing.T) {
	dir := t.TempDir()
	s := mustOpen(t, dir, Options{})
	var changes []ledger.Change
	for _, key := range []string{"a/1", "a/2", "a/3", "b/1"} {
		changes = append(changes, ledger.Change{Key: []byte(key), Value: []byte("value of " + key)})
	}
	staged, err := s.Stage(changes)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.Commit(1, 1, staged), s.Close()); err != nil {
		t.Fatal(err)
	}
	var value []byte
	var keys []string
	err = Inspect(dir, func(state ledger.Reader) (err error) {
		if value, err = state.Get([]byte("b/1")); err != nil {
			return err
		}
		return state.Scan([]byte("a/"), []byte("a/1"), func(key, _ []byte) bool {
			keys = append(keys, string(key))
			return true
		})
	})
	if err != nil || string(value) != "value of b/1" || !slices.Equal(keys, []string{"a/2", "a/3"}) {
		t.Errorf("got %q and %q: %v", value, keys, err)
	}
	if err := Inspect(t.TempDir(), func(ledger.Reader) error { return nil }); err == nil {
		t.Error("an empty directory was inspected as a store")
	}
}
