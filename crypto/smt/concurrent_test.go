package smt

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
)

// history computes the expected value of each key at any version, without using a tree.
type history struct{ keys int }

// value returns the value of key i at a version, or nil if the key is absent. Each version writes every third key. Every
// fifth version deletes those keys instead.
func (h history) value(i int, version uint64) []byte {
	for v := version; v > 0; v-- {
		if (uint64(i)+v)%3 != 0 {
			continue
		}
		if v%5 == 0 {
			return nil
		}
		return []byte{byte(v), byte(i), byte(i >> 8)}
	}
	return nil
}

// batch returns the changes that produce the given version.
func (h history) batch(version uint64) (changes []Change) {
	for i := range h.keys {
		if (uint64(i)+version)%3 == 0 {
			changes = append(changes, Change{benchKey(i), h.value(i, version)})
		}
	}
	return changes
}

func keyNumber(key []byte) int { return int(key[14])<<8 | int(key[15]) }

// getOne reads key i during concurrent commits. The value must come from a version that was current during the read.
func (h history) getOne(tree *Tree, i int) error {
	first := tree.Version()
	got, _ := tree.Get(benchKey(i))
	for v, last := first, tree.Version(); v <= last; v++ {
		if string(got) == string(h.value(i, v)) {
			return nil
		}
	}
	return fmt.Errorf("key %d has the value %x at or after version %d", i, got, first)
}

// proveOne proves one key at one version and checks the proof. It returns false
// when the version was pruned meanwhile.
func (h history) proveOne(tree *Tree, rng *rand.Rand) (bool, error) {
	held := tree.Versions()
	version := held[rng.IntN(len(held))]
	root, ok := tree.RootAt(version)
	if !ok {
		return false, nil
	}
	key := benchKey(rng.IntN(h.keys))
	proof, err := tree.Prove(version, key, func(key []byte) ([]byte, error) {
		return h.value(keyNumber(key), version), nil
	})
	if errors.Is(err, ErrUnknownVersion) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, Verify(root, key, h.value(keyNumber(key), version), proof)
}

// contend stages three batches concurrently: two with the given version's changes, and an unrelated one. It commits one
// of the first two.
func (h history) contend(t *testing.T, tree *Tree, version uint64) {
	var stages [3]*Staged
	var group sync.WaitGroup
	for i := range stages {
		group.Go(func() {
			changes := h.batch(version)
			if i == 2 {
				changes = h.batch(version + 1)
			}
			s, err := tree.stage(changes, i+1)
			if err != nil {
				t.Error(err)
				return
			}
			stages[i] = s
		})
	}
	group.Wait()
	if t.Failed() {
		t.FailNow()
	}
	if stages[0].Root() != stages[1].Root() {
		t.Fatalf("version %d: two roots for one batch", version)
	}
	if version%2 == 0 {
		stages[2].Discard()
	}
	if err := tree.Commit(stages[version%2], version); err != nil {
		t.Fatal(err)
	}
}

// When goroutines call Stage and Commit concurrently, each batch is committed or fails with ErrStale. No memory leaks.
func TestConcurrentBatchesCommitOrFailAsStale(t *testing.T) {
	tree := New()
	var mu sync.Mutex
	var group sync.WaitGroup
	committed := 0
	for i := range 4 {
		group.Go(func() {
			for n := range 50 {
				s, err := tree.Stage([]Change{{benchKey(i*50 + n), []byte{1}}})
				if err == nil {
					mu.Lock()
					err = tree.Commit(s, tree.Version()+1)
					if err == nil {
						committed++
					}
					mu.Unlock()
				}
				if err != nil && !errors.Is(err, ErrStale) {
					t.Error(err)
				}
			}
		})
	}
	group.Wait()
	if committed == 0 || tree.Len() != committed || tree.Version() != uint64(committed) {
		t.Fatalf("%d commits, %d keys, version %d", committed, tree.Len(), tree.Version())
	}
	checkAccounts(t, tree)
}
