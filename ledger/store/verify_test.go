package store

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/tallystick/tallystick/crypto/smt"
)

func TestVerifyingAStoreReturnsTheSameHeightAndRootAsOpeningIt(t *testing.T) {
	filled, _ := small(t)
	for _, dir := range []string{filled, t.TempDir()} {
		height, root, err := Verify(dir, Options{}, t.TempDir())
		if s := mustOpen(t, dir, Options{}); err != nil || height != s.Height() || root != s.Root() {
			t.Errorf("height %d and root %x, want %d and %x: %v", height, root, s.Height(), s.Root(), err)
		}
		if _, _, err := Verify(dir, Options{}, t.TempDir()); !errors.Is(err, ErrLocked) {
			t.Errorf("an open store: %v", err)
		}
	}
}

func TestRootHashIsTheSameWhenLeavesSpillToDisk(t *testing.T) {
	for keys, inMemory := range map[int]int{30: 1, 2000: 100, 2001: 4000} { // a limit of 1 forces recursive spills to disk
		rows := func(yield func(key, value []byte) bool) {
			for i := range uint32(keys) {
				if key := binary.BigEndian.AppendUint32(nil, i); !yield(key, key) {
					return
				}
			}
		}
		fill := func(add func(key, value []byte) error) error {
			for key, value := range rows {
				if err := add(key, value); err != nil {
					return err
				}
			}
			return nil
		}
		tree, err := smt.Build(1, rows)
		if err != nil {
			t.Fatal(err)
		}
		dir := t.TempDir()
		if got, err := (&rootHasher{dir: dir, maxLeaves: inMemory}).root(fill); err != nil || got != tree.Root() {
			t.Errorf("%d keys: root %x, want %x: %v", keys, got, tree.Root(), err)
		}
		if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("%d keys: left %v: %v", keys, left, err)
		}
		_, err = (&rootHasher{dir: filepath.Join(dir, "missing"), maxLeaves: inMemory}).root(fill)
		if errors.Is(err, fs.ErrNotExist) != (keys > inMemory) {
			t.Errorf("%d keys without a scratch directory: %v", keys, err)
		}
	}
}
