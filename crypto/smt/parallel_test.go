package smt

import (
	"math/rand/v2"
	"runtime"
	"strconv"
	"testing"
)

func TestGoroutineCountDependsOnBatchSizeAndWorkers(t *testing.T) {
	var goroutines func(items, depth, workers int) int
	goroutines = func(items, depth, workers int) int {
		if !inParallel(items, depth, workers) {
			return 1
		}
		return goroutines(items/2, depth+1, workers/2) + goroutines(items-items/2, depth+1, workers-workers/2)
	}
	const block = 3000 // each of 1,000 transfers changes a nonce and two balances
	for _, c := range []struct{ items, workers, want int }{
		{2047, 2, 1}, {2048, 2, 2}, {1 << 20, 2, 2}, {2047, 64, 1},
		{block, 1, 1}, {block, 3, 3}, {block, 4, 4}, {block, 8, 8}, {block, 64, 8},
	} {
		if got := goroutines(c.items, 0, c.workers); got != c.want {
			t.Errorf("%d items and %d workers: %d goroutines, want %d", c.items, c.workers, got, c.want)
		}
	}
}

func TestRootDoesNotDependOnGOMAXPROCS(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	seed := rand.Uint64()
	t.Log("seed", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	const keys = 6000
	content := make(table)
	trees := map[int]*Tree{1: New(), 2: New(), 3: New(), 4: New(), 7: New(), 16: New()}
	// The first batch is tiny, so that the parallel workers of the second batch start on leaves and empty subtrees.
	for i, size := range []int{5, 3000, parallelItems - 1, parallelItems, 1 + random.IntN(keys), keys} {
		var changes []Change
		for _, key := range random.Perm(keys)[:size] {
			change := set(strconv.Itoa(key), strconv.Itoa(random.IntN(4))) // some values stay the same
			if random.IntN(4) == 0 {
				change.Value = nil
			}
			changes = append(changes, change)
		}
		content.apply(changes)
		version, want := uint64(i+1), naiveRoot(content)
		for procs, tree := range trees {
			runtime.GOMAXPROCS(procs)
			mustStage(t, tree, changes...).Discard()
			mustCommit(t, tree, version, changes...)
			if built := mustBuild(t, version, content); tree.Root() != want || built.Root() != want || tree.Len() != len(content) {
				t.Fatalf("GOMAXPROCS %d, version %d: staged %x with %d keys, built %x; want %x with %d keys",
					procs, version, tree.Root(), tree.Len(), built.Root(), want, len(content))
			}
			checkAccounts(t, tree)
		}
	}
}
