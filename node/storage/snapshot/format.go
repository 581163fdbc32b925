// Package snapshot stores the ledger's state at one height, with a proof that links that state to genesis.
// A node can continue the chain from a snapshot and the genesis document, without trusting any peer.
//
// # Format
//
// A snapshot is a directory with manifest.json and two byte streams. Each stream is split into chunks
// of ChunkBytes, of which the last may be shorter, and each chunk is compressed with gzip:
//
//   - proof-000000.gz, …: the proof, as encoded by node/storage/chainproof.
//   - state-000000.gz, …: the state's keys in ascending order, each followed by its value. Keys and
//     values are prefixed with their length as a uvarint.
//
// The manifest has the SHA-256 of every uncompressed chunk. All nodes write the same manifest and
// streams for a height, although the compression may vary. A changed format gets a new version, and format 1
// remains readable.
package snapshot

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
)

// Format is the format version that this release writes.
const Format = 1

// ChunkBytes is the length of a chunk before it is compressed.
const ChunkBytes = 4 << 20

// maxPackedBytes limits a compressed chunk. gzip expands incompressible data only slightly.
const maxPackedBytes = ChunkBytes + ChunkBytes/8

// maxManifestBytes limits a manifest's size. The manifest of a 100 GiB state takes 2 MB.
const maxManifestBytes = 4_000_000

// maxProofChunks limits a proof, which contains one block and some headers.
const maxProofChunks = 64

const manifestName = "manifest.json"

// Manifest describes a snapshot's content.
type Manifest struct {
	Format      int             `json:"format"`
	Network     string          `json:"network"`
	NetworkHash crypto.Hash     `json:"networkHash"`
	Height      ledger.Height   `json:"height"`
	Time        ledger.UnixTime `json:"time"` // of the block
	Root        crypto.Hash     `json:"root"` // of the state after the block
	Keys        uint64          `json:"keys"`
	Bytes       uint64          `json:"bytes"` // of the state before it is compressed
	ProofChunks []crypto.Hash   `json:"proof"`
	StateChunks []crypto.Hash   `json:"state"`
}

// text returns the canonical encoding of m.
func (m *Manifest) text() ([]byte, error) {
	text, err := json.MarshalIndent(m, "", "  ")
	return append(text, '\n'), err
}

// ParseManifest decodes a manifest, which must be in canonical form.
func ParseManifest(text []byte) (*Manifest, error) {
	if len(text) > maxManifestBytes {
		return nil, fmt.Errorf("the manifest has %d bytes, more than %d", len(text), maxManifestBytes)
	}
	var m Manifest
	if err := jsonfile.Unmarshal(text, &m); err != nil {
		return nil, errors.New("the manifest is truncated or is not a snapshot manifest")
	}
	if m.Format != Format {
		return nil, fmt.Errorf("the snapshot has format %d, but this release supports format %d: use a newer tally", m.Format, Format)
	}
	if again, err := m.text(); err != nil || !bytes.Equal(again, text) {
		return nil, errors.New("the manifest has been modified: it is not in canonical form")
	}
	if m.Height < minHeight || len(m.ProofChunks) == 0 || len(m.ProofChunks) > maxProofChunks || len(m.StateChunks) == 0 {
		return nil, errors.New("the manifest lacks a valid height, state or proof")
	}
	return &m, nil
}

// Chunks returns the number of chunks. The proof's chunks are numbered before the state's.
func (m *Manifest) Chunks() int { return len(m.ProofChunks) + len(m.StateChunks) }

// Footprint measures the data that restoring the snapshot processes, in units of ChunkBytes: the uncompressed chunks,
// and the hashes that ProvenState writes for the keys. A false manifest cannot understate it, because Unpack limits
// each chunk and State reads only the declared number of keys.
func (m *Manifest) Footprint() uint64 {
	return uint64(m.Chunks()) + m.Keys/(ChunkBytes/store.LeafBytes)
}

// chunkName returns the name of chunk i's file.
func (m *Manifest) chunkName(i int) string {
	if i < len(m.ProofChunks) {
		return fileName(proofStream, i)
	}
	return fileName(stateStream, i-len(m.ProofChunks))
}

// chunkHash returns the expected hash of chunk i.
func (m *Manifest) chunkHash(i int) crypto.Hash {
	if i < len(m.ProofChunks) {
		return m.ProofChunks[i]
	}
	return m.StateChunks[i-len(m.ProofChunks)]
}

const (
	proofStream = "proof"
	stateStream = "state"
)

func fileName(stream string, i int) string { return fmt.Sprintf("%s-%06d.gz", stream, i) }

// Unpack decompresses chunk i and verifies its hash.
func (m *Manifest) Unpack(i int, packed []byte) ([]byte, error) {
	want := m.chunkHash(i)
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, fmt.Errorf("chunk %s: %w", m.chunkName(i), err)
	}
	var chunk bytes.Buffer
	size := binary.LittleEndian.Uint32(packed[len(packed)-4:]) // the uncompressed size, from the gzip trailer
	chunk.Grow(int(min(size, ChunkBytes)) + 1 + bytes.MinRead) // avoids reallocation if the trailer is correct
	if _, err := chunk.ReadFrom(io.LimitReader(r, ChunkBytes+1)); err != nil {
		return nil, fmt.Errorf("chunk %s: %w", m.chunkName(i), err)
	}
	if sha256.Sum256(chunk.Bytes()) != want {
		return nil, fmt.Errorf("chunk %s does not match its checksum in the manifest", m.chunkName(i))
	}
	return chunk.Bytes(), nil
}
