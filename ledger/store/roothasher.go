package store

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/tallystick/tallystick/crypto/smt"
)

const (
	// maxLeavesInMemory is the largest number of leaves that are hashed in memory. That many leaves take 16 MiB.
	maxLeavesInMemory = 1 << 18
	// LeafBytes is the scratch space that StreamRoot needs for each key.
	LeafBytes = 64
	// branches is the number of files among which the state tree's leaves are divided if there are more than
	// maxLeavesInMemory leaves. The next byte of a leaf's path in the tree selects its file.
	branches = 256
	// pauseLeaves is the number of leaves between two pauses of PacedRoot.
	pauseLeaves = 1 << 15
)

// StreamRoot computes the root of a state of any size in bounded memory. The `fill` callback must pass each key and value
// to `add`, in ascending key order; `add` rejects the same rows as smt.Build. A large state needs temporary files in the
// directory `scratch`.
func StreamRoot(scratch string, fill func(add func(key, value []byte) error) error) ([32]byte, error) {
	return PacedRoot(scratch, nil, fill)
}

// PacedRoot is StreamRoot for background work. It regularly calls `pause`, unless that is nil, and stops if the call fails.
func PacedRoot(scratch string, pause func() error, fill func(add func(key, value []byte) error) error) ([32]byte, error) {
	return (&rootHasher{dir: scratch, maxLeaves: maxLeavesInMemory, pause: pause}).root(fill)
}

// rootHasher computes the hash of a subtree. Leaves that do not fit in memory are spilled to files.
type rootHasher struct {
	dir       string // for the spill files
	maxLeaves int    // in memory
	depth     int    // of this subtree, in bytes of the path
	leaves    []smt.Leaf
	parts     []*part      // nil while all leaves are in memory
	pause     func() error // may be nil
	added     int          // calls of add
}

// part is a file of leaves.
type part struct {
	*bufio.Writer
	file     *os.File
	unlinked bool
}

func (r *rootHasher) root(fill func(add func(key, value []byte) error) error) (root [32]byte, err error) {
	defer func() { err = errors.Join(err, r.close()) }()
	var last []byte
	err = fill(func(key, value []byte) error {
		switch {
		case len(key) == 0 || len(key) > smt.MaxKeyLength:
			return fmt.Errorf("key of %d bytes: %w", len(key), smt.ErrKeyLength)
		case len(value) == 0:
			return fmt.Errorf("key %x: %w", key, smt.ErrEmptyValue)
		case bytes.Compare(last, key) >= 0:
			return fmt.Errorf("key %x is out of order after %x", key, last)
		}
		last = append(last[:0], key...)
		return r.add(smt.LeafOf(key, value))
	})
	if err != nil {
		return root, err
	}
	tree, err := r.sum()
	return tree.Hash, err
}

func (r *rootHasher) add(leaf smt.Leaf) error {
	if r.added++; r.pause != nil && r.added%pauseLeaves == 1 {
		if err := r.pause(); err != nil {
			return err
		}
	}
	if r.parts == nil {
		if len(r.leaves) < r.maxLeaves {
			r.leaves = append(r.leaves, leaf)
			return nil
		}
		if err := r.spill(); err != nil {
			return err
		}
	}
	p := r.parts[leaf.Path[r.depth]]
	if _, err := p.Write(leaf.Path[:]); err != nil {
		return err
	}
	_, err := p.Write(leaf.Hash[:])
	return err
}

// spill moves the leaves to files. All later leaves are written there too.
func (r *rootHasher) spill() error {
	for range branches {
		file, err := os.CreateTemp(r.dir, "leaves-")
		if err != nil {
			return err
		}
		// If the system can unlink an open file, a killed process leaves nothing behind.
		r.parts = append(r.parts, &part{bufio.NewWriter(file), file, os.Remove(file.Name()) == nil})
	}
	for _, leaf := range r.leaves {
		if err := r.add(leaf); err != nil {
			return err
		}
	}
	r.leaves = r.leaves[:0]
	return nil
}

// sum returns the subtree of all leaves.
func (r *rootHasher) sum() (smt.Subtree, error) {
	if r.parts == nil {
		return smt.SubtreeOf(r.leaves, 8*r.depth), nil
	}
	level := make([]smt.Subtree, branches)
	for i, p := range r.parts {
		below := &rootHasher{dir: r.dir, maxLeaves: r.maxLeaves, depth: r.depth + 1, leaves: r.leaves[:0], pause: r.pause}
		err := below.read(p)
		if err == nil {
			level[i], err = below.sum()
		}
		if err := errors.Join(err, below.close()); err != nil {
			return smt.Subtree{}, err
		}
		r.leaves = below.leaves // reuse the buffer
	}
	for ; len(level) > 1; level = level[:len(level)/2] {
		for i := range len(level) / 2 {
			level[i] = smt.Join(level[2*i], level[2*i+1])
		}
	}
	return level[0], nil
}

// read adds the leaves of a file.
func (r *rootHasher) read(p *part) error {
	if err := p.Flush(); err != nil {
		return err
	}
	if _, err := p.file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	from := bufio.NewReader(p.file)
	var record [LeafBytes]byte
	for {
		if _, err := io.ReadFull(from, record[:]); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if err := r.add(smt.Leaf{Path: [32]byte(record[:32]), Hash: [32]byte(record[32:])}); err != nil {
			return err
		}
	}
}

// close removes the files.
func (r *rootHasher) close() (err error) {
	for _, p := range r.parts {
		if err = errors.Join(err, p.file.Close()); !p.unlinked {
			err = errors.Join(err, os.Remove(p.file.Name()))
		}
	}
	r.parts = nil
	return err
}
