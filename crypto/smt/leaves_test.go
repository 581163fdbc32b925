package smt

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// Hashing eight subtrees separately and joining them gives the same root as hashing the whole tree.
func TestJoinedSubtreesGiveTheTreeRoot(t *testing.T) {
	for _, n := range []int{0, 1, 2, 3, 10, 100, 1000} {
		content := table{}
		for i := range n {
			content[fmt.Sprint("key ", i)] = fmt.Sprint("value ", rand.Int())
		}
		const depth = 3
		var parts [1 << depth][]Leaf
		for key, value := range content {
			leaf := LeafOf([]byte(key), []byte(value))
			at := leaf.Path[0] >> (8 - depth)
			parts[at] = append(parts[at], leaf)
		}
		level := make([]Subtree, len(parts))
		for i, leaves := range parts {
			level[i] = SubtreeOf(leaves, depth)
		}
		for ; len(level) > 1; level = level[:len(level)/2] {
			for i := range len(level) / 2 {
				level[i] = Join(level[2*i], level[2*i+1])
			}
		}
		if want := naiveRoot(content); level[0].Hash != want {
			t.Errorf("%d keys: the root is %x, and not %x", n, level[0].Hash, want)
		}
	}
}
