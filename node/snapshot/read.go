package snapshot

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/smt"
)

// Snapshot is one that is on disk.
type Snapshot struct {
	*Manifest
	Dir  string
	Text []byte      // of the manifest
	Hash crypto.Hash // SHA-256 of Text
}

// Open reads the manifest in dir.
func Open(dir string) (*Snapshot, error) {
	text, err := os.ReadFile(filepath.Join(dir, manifestName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no snapshot in %s: %w", dir, err)
	}
	if err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	m, err := ParseManifest(text)
	if err != nil {
		return nil, fmt.Errorf("snapshot %s: %w", dir, err)
	}
	return &Snapshot{m, dir, text, sha256.Sum256(text)}, nil
}

// Begin makes dir a snapshot that has the manifest, and no chunks yet.
func Begin(dir string, text []byte) (*Snapshot, error) {
	if _, err := ParseManifest(text); err != nil {
		return nil, err
	}
	if err := makeDir(dir); err != nil {
		return nil, err
	}
	if err := atomicfile.RemoveTemporary(dir); err != nil { // of an interrupted download
		return nil, err
	}
	if err := atomicfile.WriteFile(filepath.Join(dir, manifestName), 0o600, text); err != nil {
		return nil, err
	}
	return Open(dir)
}

// Chunk returns chunk i as it is on disk, compressed.
func (s *Snapshot) Chunk(i int) ([]byte, error) {
	if i < 0 || i >= s.Chunks() {
		return nil, fmt.Errorf("snapshot %s has no chunk %d", s.Dir, i)
	}
	return os.ReadFile(filepath.Join(s.Dir, s.chunkName(i)))
}

// Has reports whether chunk i is there, and is what it should be.
func (s *Snapshot) Has(i int) bool {
	packed, err := s.Chunk(i)
	if err == nil {
		_, err = s.Unpack(i, packed)
	}
	return err == nil
}

// Whole reports whether every chunk is there, and is what it should be. It reads them all.
func (s *Snapshot) Whole() bool {
	for i := range s.Chunks() {
		if !s.Has(i) {
			return false
		}
	}
	return true
}

// Add puts chunk i into its place, if it is what it should be. It is on the disk then: a node that
// has begun with the snapshot may need it again.
func (s *Snapshot) Add(i int, packed []byte) error {
	if len(packed) > maxPackedBytes {
		return fmt.Errorf("chunk %s has %d bytes, more than %d", s.chunkName(i), len(packed), maxPackedBytes)
	}
	if _, err := s.Unpack(i, packed); err != nil {
		return err
	}
	return atomicfile.WriteFile(filepath.Join(s.Dir, s.chunkName(i)), 0o600, packed)
}

// Proof is the stream that leads from the genesis to the snapshot.
func (s *Snapshot) Proof() io.Reader { return &chunks{snapshot: s, end: len(s.ProofChunks)} }

// State hands over the keys of the state, ascending, with their values, which set may keep.
func (s *Snapshot) State(set func(key, value []byte) error) error {
	r := bufio.NewReaderSize(&chunks{snapshot: s, next: len(s.ProofChunks), end: s.Chunks()}, 64<<10)
	for range s.Keys {
		key, err := readPart(r, smt.MaxKeyLength)
		if err != nil {
			return err
		}
		value, err := readPart(r, ChunkBytes)
		if err != nil {
			return err
		}
		if err := set(key, value); err != nil {
			return err
		}
	}
	if _, err := r.ReadByte(); !errors.Is(err, io.EOF) {
		return errors.Join(fmt.Errorf("snapshot %s has more than the %d keys that it names", s.Dir, s.Keys), err)
	}
	return nil
}

// readPart reads a length and as many bytes.
func readPart(r *bufio.Reader, most uint64) ([]byte, error) {
	n, err := binary.ReadUvarint(r)
	if err == nil && (n == 0 || n > most) {
		err = fmt.Errorf("a part of the state has %d bytes", n)
	}
	if err != nil {
		return nil, unexpected(err)
	}
	part := make([]byte, n)
	_, err = io.ReadFull(r, part)
	return part, unexpected(err)
}

// unexpected is err where the stream must go on.
func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// Verify is ProvenState for nobody.
func (s *Snapshot) Verify(scratch string) error {
	return s.ProvenState(scratch, func(_, _ []byte) error { return nil })
}

// ProvenState is State, and errs at the end if that is not the state of the snapshot's root.
// Whether the root is the chain's, the proof says. It takes some 100 MiB of memory at most, and in
// the directory scratch 64 bytes for each key of a large state, until it returns.
func (s *Snapshot) ProvenState(scratch string, set func(key, value []byte) error) error {
	r := &rootHasher{dir: scratch, most: leavesAtOnce}
	err := s.hashState(r, set)
	if err := errors.Join(err, r.close()); err != nil {
		return fmt.Errorf("snapshot %s: %w", s.Dir, err)
	}
	return nil
}

func (s *Snapshot) hashState(r *rootHasher, set func(key, value []byte) error) error {
	var last []byte
	err := s.State(func(key, value []byte) error {
		if bytes.Compare(last, key) >= 0 {
			return fmt.Errorf("key %x comes after %x", key, last)
		}
		last = append(last[:0], key...)
		if err := r.add(smt.LeafOf(key, value)); err != nil {
			return err
		}
		return set(key, value)
	})
	if err != nil {
		return err
	}
	tree, err := r.sum()
	if err != nil {
		return err
	}
	if root := crypto.Hash(tree.Hash); root != s.Root {
		return fmt.Errorf("its state has the root %s, and the manifest names %s", root, s.Root)
	}
	return nil
}

// chunks reads some chunks as one stream.
type chunks struct {
	snapshot  *Snapshot
	next, end int
	now       bytes.Reader
}

func (c *chunks) Read(p []byte) (int, error) {
	for c.now.Len() == 0 {
		if c.next == c.end {
			return 0, io.EOF
		}
		packed, err := c.snapshot.Chunk(c.next)
		if err != nil {
			return 0, err
		}
		chunk, err := c.snapshot.Unpack(c.next, packed)
		if err != nil {
			return 0, fmt.Errorf("snapshot %s: %w", c.snapshot.Dir, err)
		}
		c.now.Reset(chunk)
		c.next++
	}
	return c.now.Read(p)
}
