package smt

import (
	"bytes"
	"crypto/sha256"
	"slices"
	"sort"
)

// Leaf is the path and leaf hash of one key and its value.
type Leaf struct{ Path, Hash [32]byte }

// LeafOf returns the leaf for a key and its value. Neither may be empty.
func LeafOf(key, value []byte) Leaf {
	path := sha256.Sum256(key)
	return Leaf{path, leafHash(&path, value)}
}

// Subtree is the hash of a subtree. Subtrees can be combined to compute a table's root
// in parts, without a Tree. The zero value is the empty subtree.
type Subtree struct {
	Hash   [32]byte
	single bool // the subtree has exactly one leaf
}

// SubtreeOf computes the subtree for leaves, whose paths must be distinct and share their first depth bits.
// It sorts the slice in place.
func SubtreeOf(leaves []Leaf, depth int) Subtree {
	slices.SortFunc(leaves, func(a, b Leaf) int { return bytes.Compare(a.Path[:], b.Path[:]) })
	return subtreeOf(leaves, depth)
}

func subtreeOf(sorted []Leaf, depth int) Subtree {
	switch len(sorted) {
	case 0:
		return Subtree{}
	case 1:
		return Subtree{sorted[0].Hash, true}
	}
	k := sort.Search(len(sorted), func(i int) bool { return bit(&sorted[i].Path, depth) == 1 })
	return Join(subtreeOf(sorted[:k], depth+1), subtreeOf(sorted[k:], depth+1))
}

// Join returns the parent of two sibling subtrees.
func Join(left, right Subtree) Subtree {
	switch none := (Subtree{}); {
	case left == none && (right == none || right.single):
		return right
	case right == none && left.single:
		return left
	}
	return Subtree{innerHash(&left.Hash, &right.Hash), false}
}
