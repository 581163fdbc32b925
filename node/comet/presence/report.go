package presence

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
)

// Address is a validator's consensus address.
type Address [20]byte

const (
	format = 1
	// maxHops is the longest path that is reported. When a validator disappears, its former neighbours learn
	// ever longer paths from each other, until the length exceeds maxHops.
	maxHops = 8
	// maxEntries exceeds the number of validators in any network.
	maxEntries = 1024
	entryBytes = len(Address{}) + 1
)

// report lists the validators that a node can reach, each with the number of connections on the shortest path: 0
// for the node's own validator, and 1 for that of a peer.
type report map[Address]uint8

// add records a path, unless it is too long or a shorter one is known.
func (r report) add(a Address, hops uint8) {
	if known, ok := r[a]; hops <= maxHops && (!ok || hops < known) {
		r[a] = hops
	}
}

// direct reports whether r and other list the same validators, and both nodes are connected to all of them.
func (r report) direct(other report) bool {
	return len(r) > 0 && maps.EqualFunc(r, other, func(a, b uint8) bool { return a <= 1 && b <= 1 })
}

// encode returns the format number and the entries in ascending order. An entry is an address followed by one byte
// for the hops. The result is never empty, because CometBFT can lose an empty message.
func (r report) encode() []byte {
	out := []byte{format}
	for _, a := range slices.SortedFunc(maps.Keys(r), func(a, b Address) int { return bytes.Compare(a[:], b[:]) }) {
		out = append(append(out, a[:]...), r[a])
	}
	return out
}

// decode accepts only the output of encode.
func decode(in []byte) (report, error) {
	if len(in)%entryBytes != 1 || len(in) > 1+maxEntries*entryBytes || in[0] != format {
		return nil, fmt.Errorf("presence: a report of %d bytes is not a list of at most %d entries in format %d", len(in), maxEntries, format)
	}
	r := report{}
	for entry := range slices.Chunk(in[1:], entryBytes) {
		r.add(Address(entry), entry[entryBytes-1])
	}
	if !bytes.Equal(r.encode(), in) {
		return nil, fmt.Errorf("presence: a report is unsorted, repeats an address or has a path of more than %d hops", maxHops)
	}
	return r, nil
}
