package smt

// A large tree does not fit in the CPU cache, so an update would spend most of its time waiting for memory. At
// every level it accesses the node, its sibling's hash and the new node's slot. The CPU overlaps independent
// reads, so reading ahead for several updates lets them share one wait. This file is only an optimisation and
// does not affect results. In the benchmark
//
//	go test ./crypto/smt -run xxx -bench Update1M -cpu 1
//
// an update takes 3.8 µs of CPU time with prefetching and 5.7 µs without (medians of 60
// alternating batches each, on a busy machine).

// prefetchItems is the number of items that prefetch follows at once. CPUs can have
// about ten memory reads in flight.
const prefetchItems = 16

// prefetch loads the nodes that applyFew will need into the CPU cache. It follows all
// items together, one level at a time, so that their independent reads overlap. Without
// it, applyFew would wait for memory at every level of every item.
func (w *writer) prefetch(h handle, items []item, depth int) {
	if h == empty {
		return
	}
	var at [prefetchItems]handle
	for i := range items {
		at[i] = h
	}
	nodes, sum := w.nodes, byte(0)
	for walking := true; walking; depth++ {
		walking = false
		for i := range items {
			if at[i] == empty {
				continue
			}
			pair := nodes.pair(at[i])
			if at[i].isLeaf() {
				key := w.raw.key(keyRef{pair[0], pair[1]})
				sum += key[0] + key[len(key)-1] + nodes.hash(at[i])[0]
				at[i] = empty
				continue
			}
			turn := bit(&items[i].path, depth)
			sum += nodes.hash(handle(pair[1-turn]))[0]
			at[i] = handle(pair[turn])
			walking = true
		}
	}
	w.prefetched += sum
}

// prefetchFree loads the free nodes that will be allocated next. They are scattered in
// memory, so each write would otherwise be a cache miss.
func (w *writer) prefetchFree() {
	sum := byte(0)
	for _, n := range w.block[:min(prefetchItems, len(w.block))] {
		sum += w.nodes.hash(handle(n))[0] + byte(w.nodes.pair(handle(n))[0])
	}
	w.prefetched += sum
}
