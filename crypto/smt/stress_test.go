//go:build long

package smt

import (
	"bytes"
	"math/rand/v2"
	"sync"
	"testing"
)

// TestProofsStayValidDuringConcurrentCommits proves keys at all retained versions while other versions are staged, discarded,
// committed and pruned. Run it with the race detector.
func TestProofsStayValidDuringConcurrentCommits(t *testing.T) {
	h, versions := history{keys: 9000}, uint64(30)
	if testing.Short() {
		h.keys, versions = 7000, 12
	}
	tree := New()
	mustCommit(t, tree, 1, h.batch(1)...)
	tree.Prune(1)
	done := make(chan struct{})
	var readers sync.WaitGroup
	for seed := range uint64(3) {
		readers.Go(func() {
			rng := rand.New(rand.NewPCG(seed, 0))
			for proofs := 0; ; {
				select {
				case <-done:
					if proofs > 0 {
						return
					}
				default:
				}
				if err := h.getOne(tree, rng.IntN(h.keys)); err != nil {
					t.Error(err)
					return
				}
				ok, err := h.proveOne(tree, rng)
				if err != nil {
					t.Error(err)
					return
				}
				if ok {
					proofs++
				}
			}
		})
	}
	for v := uint64(2); v <= versions; v++ {
		h.contend(t, tree, v)
		if v > 4 {
			tree.Prune(v - 4)
		}
	}
	close(done)
	readers.Wait()
	tree.Prune(versions)
	checkAccounts(t, tree)
}

// Batches that are large enough to be split give the same root as Build, for any number of goroutines.
func TestLargeBatchRootIsTheSameForAnyWorkerCount(t *testing.T) {
	const keys = 9000
	for _, workers := range []int{1, 2, 3, 4, 7} {
		content := make(table)
		tree := New()
		for v := uint64(1); v <= 4; v++ {
			var changes []Change
			for i := range keys {
				switch {
				case v == 2 && i%3 == 0: // delete a third of the keys
					changes = append(changes, Change{Key: benchKey(i)})
				case v != 2 && uint64(i)%v == 0:
					changes = append(changes, Change{benchKey(i), bytes.Repeat([]byte{byte(i)}, int(v))})
				}
			}
			content.apply(changes)
			s, err := tree.stage(changes, workers)
			if err != nil {
				t.Fatal(err)
			}
			if err := tree.Commit(s, v); err != nil {
				t.Fatal(err)
			}
			if want := mustBuild(t, v, content); s.Root() != want.Root() || tree.Len() != want.Len() {
				t.Fatalf("version %d on %d goroutines: root %x, built %x", v, workers, s.Root(), want.Root())
			}
			checkAccounts(t, tree)
		}
		if tree.Root() != naiveRoot(content) {
			t.Fatal("root is not the naive one")
		}
	}
}
