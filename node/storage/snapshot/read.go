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
	"path/filepath"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/smt"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/storage/chainproof"
)

// Snapshot is a snapshot on disk.
type Snapshot struct {
	*Manifest
	Dir  string
	Text []byte      // of the manifest
	Hash crypto.Hash // SHA-256 of Text
}

// Open reads the manifest in dir.
func Open(dir string) (*Snapshot, error) {
	text, err := textfile.Read(filepath.Join(dir, manifestName), textfile.MaxBytes)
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

// Begin creates a snapshot in dir from the text of its manifest. Call Add to store the chunks.
func Begin(dir string, text []byte) (*Snapshot, error) {
	if _, err := ParseManifest(text); err != nil {
		return nil, err
	}
	if err := makeDir(dir); err != nil {
		return nil, err
	}
	if err := atomicfile.RemoveTemporary(dir); err != nil { // left by an interrupted download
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
	return textfile.Read(filepath.Join(s.Dir, s.chunkName(i)), textfile.MaxBytes)
}

// Has reports whether chunk i exists and matches the manifest.
func (s *Snapshot) Has(i int) bool { return s.checkChunk(i) == nil }

func (s *Snapshot) checkChunk(i int) error {
	packed, err := s.Chunk(i)
	if err == nil {
		_, err = s.Unpack(i, packed)
	}
	return err
}

// Intact reads all chunks, and reports whether they match the manifest.
func (s *Snapshot) Intact() bool {
	for i := range s.Chunks() {
		if !s.Has(i) {
			return false
		}
	}
	return true
}

// Add verifies chunk i and stores it durably, because a node that starts from the snapshot may need the chunk
// again.
func (s *Snapshot) Add(i int, packed []byte) error {
	if len(packed) > maxPackedBytes {
		return fmt.Errorf("chunk %s has %d bytes, more than %d", s.chunkName(i), len(packed), maxPackedBytes)
	}
	if _, err := s.Unpack(i, packed); err != nil {
		return err
	}
	return atomicfile.WriteFile(filepath.Join(s.Dir, s.chunkName(i)), 0o600, packed)
}

// Proof returns the stream with the proof from genesis.
func (s *Snapshot) Proof() io.Reader { return &chunkReader{snapshot: s, end: len(s.ProofChunks)} }

// State calls `set` for each key and value, in ascending order. The callback may retain its arguments.
func (s *Snapshot) State(set func(key, value []byte) error) error {
	r := bufio.NewReaderSize(&chunkReader{snapshot: s, next: len(s.ProofChunks), end: s.Chunks()}, 64<<10)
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
		return errors.Join(fmt.Errorf("snapshot %s has more than the %d keys that its manifest declares", s.Dir, s.Keys), err)
	}
	return nil
}

// readPart reads a length-prefixed key or value.
func readPart(r *bufio.Reader, maxBytes uint64) ([]byte, error) {
	n, err := binary.ReadUvarint(r)
	if err == nil && (n == 0 || n > maxBytes) {
		err = fmt.Errorf("a key or value has the invalid length %d", n)
	}
	if err != nil {
		return nil, chainproof.UnexpectedEOF(err)
	}
	part := make([]byte, n)
	_, err = io.ReadFull(r, part)
	return part, chainproof.UnexpectedEOF(err)
}

// Verify checks that the snapshot's state matches the snapshot's state root, as ProvenState does.
func (s *Snapshot) Verify(scratch string) error {
	return s.ProvenState(scratch, func(_, _ []byte) error { return nil })
}

// ProvenState is like State, but fails at the end if the state does not match the snapshot's root. The root
// itself is verified by Prove. ProvenState needs up to about 100 MiB of memory. For a large state, it also
// writes temporary files to the directory `scratch`, at 64 bytes per key.
func (s *Snapshot) ProvenState(scratch string, set func(key, value []byte) error) error {
	return s.provenState(scratch, nil, set)
}

// provenState is ProvenState with the pauses of store.PacedRoot.
func (s *Snapshot) provenState(scratch string, pause func() error, set func(key, value []byte) error) error {
	root, err := store.PacedRoot(scratch, pause, func(add func(key, value []byte) error) error {
		return s.State(func(key, value []byte) error {
			if err := add(key, value); err != nil {
				return err
			}
			return set(key, value)
		})
	})
	if err != nil {
		return fmt.Errorf("snapshot %s: %w", s.Dir, err)
	}
	if root != s.Root {
		return wrongRootError{fmt.Errorf("snapshot %s: the state has root %s, but the manifest has %s", s.Dir, crypto.Hash(root), s.Root)}
	}
	return nil
}

// wrongRootError means that a snapshot's chunks are intact, but do not contain the state that has its root.
type wrongRootError struct{ error }

// chunkReader reads consecutive chunks as one stream.
type chunkReader struct {
	snapshot  *Snapshot
	next, end int
	current   bytes.Reader
}

func (c *chunkReader) Read(p []byte) (int, error) {
	for c.current.Len() == 0 {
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
		c.current.Reset(chunk)
		c.next++
	}
	return c.current.Read(p)
}
