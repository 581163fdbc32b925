// Package snapshot has the ledger at one height as files: its state, and the proof that leads
// there from the genesis. Whoever has the network's genesis document and a snapshot needs
// nothing else to go on with the chain, and believes nobody.
//
// # Format
//
// A snapshot is a directory with manifest.json and two streams of bytes, each cut into chunks
// of ChunkBytes (the last one has the rest), which are compressed with gzip:
//
//   - proof-000000.gz, …: what node/chainproof writes.
//   - state-000000.gz, …: the keys of the state, ascending, each with its value; before either
//     stands its length, a uvarint.
//
// The manifest has the SHA-256 of every chunk as it is before compression. It and the streams
// are the same on every node that takes a snapshot of the height; how a chunk is compressed
// may differ. A later format gets another number, and this one stays readable.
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

	"github.com/tallystick/tallystick/config/jsonfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Format is the number of the format that is written.
const Format = 1

// ChunkBytes is the length of a chunk before it is compressed.
const ChunkBytes = 4 << 20

// maxPackedBytes bounds a compressed chunk: gzip makes no chunk much longer than it was.
const maxPackedBytes = ChunkBytes + ChunkBytes/8

// maxManifestBytes bounds a manifest, of which one for 100 GiB has two megabytes.
const maxManifestBytes = 4_000_000

// maxProofChunks bounds a proof, which has one block and some headers.
const maxProofChunks = 64

// manifestName is that of the manifest's file.
const manifestName = "manifest.json"

// Manifest says what a snapshot holds.
type Manifest struct {
	Format      int             `json:"format"`
	Network     string          `json:"network"`
	NetworkHash crypto.Hash     `json:"networkHash"`
	Height      ledger.Height   `json:"height"`
	Time        ledger.UnixTime `json:"time"` // of the block
	Root        crypto.Hash     `json:"root"` // of the state after it
	Keys        uint64          `json:"keys"`
	Bytes       uint64          `json:"bytes"` // of the state before it is compressed
	ProofChunks []crypto.Hash   `json:"proof"`
	StateChunks []crypto.Hash   `json:"state"`
}

// text is the one way to write m.
func (m *Manifest) text() ([]byte, error) {
	text, err := json.MarshalIndent(m, "", "  ")
	return append(text, '\n'), err
}

// ParseManifest reads the text of a manifest.
func ParseManifest(text []byte) (*Manifest, error) {
	if len(text) > maxManifestBytes {
		return nil, fmt.Errorf("the manifest has %d bytes, more than %d", len(text), maxManifestBytes)
	}
	var m Manifest
	if err := jsonfile.Unmarshal(text, &m); err != nil {
		return nil, errors.New("it has no manifest of a snapshot, but something else or a part of one")
	}
	if m.Format != Format {
		return nil, fmt.Errorf("the snapshot has format %d, and this program knows format %d: use a newer tally", m.Format, Format)
	}
	if again, err := m.text(); err != nil || !bytes.Equal(again, text) {
		return nil, errors.New("the manifest is not as it was written")
	}
	if m.Height < leastHeight || len(m.ProofChunks) == 0 || len(m.ProofChunks) > maxProofChunks || len(m.StateChunks) == 0 {
		return nil, errors.New("the manifest names no height, no state, or no proof that can be one")
	}
	return &m, nil
}

// Chunks is how many chunks there are: first those of the proof, then those of the state.
func (m *Manifest) Chunks() int { return len(m.ProofChunks) + len(m.StateChunks) }

// chunkName is the name of chunk i's file.
func (m *Manifest) chunkName(i int) string {
	if i < len(m.ProofChunks) {
		return fileName(proofStream, i)
	}
	return fileName(stateStream, i-len(m.ProofChunks))
}

// chunkHash is what chunk i must hash to.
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

// Unpack returns chunk i as it was before it was compressed, if that is what packed has.
func (m *Manifest) Unpack(i int, packed []byte) ([]byte, error) {
	want := m.chunkHash(i)
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, fmt.Errorf("chunk %s: %w", m.chunkName(i), err)
	}
	var chunk bytes.Buffer
	size := binary.LittleEndian.Uint32(packed[len(packed)-4:]) // of what gzip has packed, as it says at its end
	chunk.Grow(int(min(size, ChunkBytes)) + 1 + bytes.MinRead) // it never grows again, unless that is a lie
	if _, err := chunk.ReadFrom(io.LimitReader(r, ChunkBytes+1)); err != nil {
		return nil, fmt.Errorf("chunk %s: %w", m.chunkName(i), err)
	}
	if sha256.Sum256(chunk.Bytes()) != want {
		return nil, fmt.Errorf("chunk %s is not the one that the manifest names", m.chunkName(i))
	}
	return chunk.Bytes(), nil
}
