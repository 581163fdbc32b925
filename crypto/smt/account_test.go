package smt

import "testing"

// checkAccounts checks the tree's memory accounting: exactly the nodes and keys reachable from retained versions must be
// allocated. More means a leak, and fewer a use after free. Commit or discard all staged batches before calling it.
func checkAccounts(t interface {
	Helper()
	Fatalf(string, ...any)
}, tree *Tree) {
	t.Helper()
	if len(tree.open) != 0 {
		t.Fatalf("%d stages open", len(tree.open))
	}
	nodes := make(map[handle]bool)
	keys := make(map[uint32]uint32) // maps a key's arena offset to its size in cells
	view := tree.nodes.view()
	var visit func(h handle)
	visit = func(h handle) {
		if h == empty || nodes[h] {
			return
		}
		nodes[h] = true
		if h.isLeaf() {
			p := view.pair(h)
			keys[p[0]] = keyRef{p[0], p[1]}.cells()
			return
		}
		left, right := view.children(h)
		visit(left)
		visit(right)
	}
	for _, v := range tree.versions {
		visit(v.root)
	}
	if got, want := tree.nodes.inUse(), len(nodes); got != want {
		t.Fatalf("%d nodes in use, %d reachable", got, want)
	}
	cells := 0
	for _, n := range keys {
		cells += int(n)
	}
	if got := tree.keys.inUse(); got != cells {
		t.Fatalf("%d key cells in use, %d reachable", got, cells)
	}
}

// After older versions are pruned, only the latest version's nodes remain allocated, and the freed memory is reused.
func TestPruneFreesTheNodesOfOldVersions(t *testing.T) {
	const batch = 3000
	tree := New()
	var changes []Change
	for i := range batch {
		changes = append(changes, Change{benchKey(i), []byte{1}})
	}
	grown := 0
	for v := uint64(1); v <= 20; v++ {
		for i := range changes {
			changes[i].Value = []byte{byte(v)}
		}
		mustCommit(t, tree, v, changes...)
		if v > 3 {
			tree.Prune(v - 3)
		}
		if v == 10 {
			grown = len(tree.nodes.view())
		}
		checkAccounts(t, tree)
	}
	if got := len(tree.nodes.view()); got > grown+1 {
		t.Fatalf("%d chunks after 20 versions, %d after 10", got, grown)
	}
	tree.Prune(20)
	checkAccounts(t, tree)
	if got := tree.nodes.inUse(); got < 2*batch-1 || got > 3*batch {
		t.Fatalf("%d nodes for %d keys", got, batch)
	}
	for i := range changes {
		changes[i].Value = nil
	}
	mustCommit(t, tree, 21, changes...)
	tree.Prune(21)
	checkAccounts(t, tree)
	if n, k := tree.nodes.inUse(), tree.keys.inUse(); n != 0 || k != 0 {
		t.Fatalf("an empty tree uses %d nodes and %d cells", n, k)
	}
	if n := len(tree.index.refs); n != 0 {
		t.Fatalf("an empty tree has %d entries in its hash table", n)
	}
}

// A value that grows one byte at a time leaves a free slot in each smaller size class of the allocator. Users can cause
// this, so the wasted memory must be bounded.
func TestGrowingValuesUseBoundedMemory(t *testing.T) {
	const records, keyBytes = 100, 28
	tree := New()
	for length := 1; length <= MaxKeptValue+1; length++ {
		var changes []Change
		for i := range records {
			changes = append(changes, Change{append(make([]byte, keyBytes-1), byte(i)), make([]byte, length)})
		}
		for _, c := range changes {
			mustCommit(t, tree, tree.Version()+1, c)
			tree.Prune(tree.Version())
		}
	}
	if each := int(tree.keys.next) * cellBytes / records; len(tree.keys.view()) != 1 || each > 330 {
		t.Errorf("each record has taken %d bytes of the arena", each)
	}
}

// inUse returns the number of allocated cells.
func (a *keyArena) inUse() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.cells
}

// inUse returns the number of allocated nodes.
func (a *nodeArena) inUse() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := int(a.next)
	if n > 0 {
		n-- // node 0 is reserved
	}
	for _, b := range a.free {
		n -= len(b)
	}
	return n
}
