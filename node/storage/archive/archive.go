// Package archive stores a network's blocks in files that outlast its nodes. The files can be
// verified without a node, and a node can be restored from them.
//
// # Format
//
// An archive is a directory with the network's genesis.json, a manifest.json, and one gzip file for
// each range of blocks in the manifest. Each file contains these CometBFT protobuf messages, each
// prefixed with its length as a uvarint:
//
//   - The ValidatorSet of the first block.
//   - A Block for each height, in ascending order. If its header announces different validators
//     (next_validators_hash), their ValidatorSet follows it.
//   - The Commit of the last block. Every other block's commit is included in the next block.
//
// Ranges are consecutive, and end at each multiple of RangeBlocks, so all nodes write the same content
// and the same manifest. The manifest has the SHA-256 of each uncompressed file, because compression
// may vary. Each ValidatorSet is stored with its proposer priorities reset.
//
// The manifest is rewritten after each new block file, so a crash or an incremental copy can leave the newest
// files unlisted. Open therefore also uses the files that follow the last listed range. A listed block file is
// rewritten only to repair it, with the same blocks.
package archive

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/tallystick/tallystick/config/jsonfile"
	"github.com/tallystick/tallystick/config/textfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Format is the format version that this release writes.
const Format = 1

// RangeBlocks is the maximum number of blocks in a range. A range ends at each multiple of this number.
const RangeBlocks = 1000

// maxManifestBytes limits a manifest's size. The manifest of a billion blocks takes 200 MB.
const maxManifestBytes = 256 << 20

const (
	manifestName = "manifest.json"
	genesisName  = "genesis.json"
)

// Manifest describes an archive's content.
type Manifest struct {
	Format  int         `json:"format"`
	Network string      `json:"network"`
	Genesis crypto.Hash `json:"genesis"` // SHA-256 of genesis.json
	Ranges  []Range     `json:"ranges"`  // ascending
}

// Range describes one block file.
type Range struct {
	First  ledger.Height   `json:"first"`
	Last   ledger.Height   `json:"last"`
	Block  crypto.Hash     `json:"block"`  // the last block's hash
	Time   ledger.UnixTime `json:"time"`   // the last block's time
	Bytes  int64           `json:"bytes"`  // of the file before compression
	SHA256 crypto.Hash     `json:"sha256"` // of the file before compression
}

// Archive is an archive on disk.
type Archive struct {
	Manifest
	Dir string
	// Unlisted is the number of ranges at the end of Ranges that have a file but are not in manifest.json.
	Unlisted int
	// NoManifest is set if manifest.json is missing. Loss of the newest files is then undetectable.
	NoManifest bool
}

// ErrNone means that a directory contains no archive.
var ErrNone = errors.New("there is no archive")

// Open opens the archive in dir. If the manifest is outdated or missing, Open also reads the block files that
// follow the last listed range, and fails if they are damaged or leave a gap.
func Open(dir string) (*Archive, error) {
	a, err := OpenManifest(dir)
	if errors.Is(err, ErrNone) {
		a, err = openWithoutManifest(dir, err)
	}
	if err == nil {
		err = a.addUnlisted()
	}
	if err != nil {
		return nil, err
	}
	return a, nil
}

// OpenManifest reads only the manifest of the archive in dir. The manifest may be outdated.
func OpenManifest(dir string) (*Archive, error) {
	path := filepath.Join(dir, manifestName)
	text, err := textfile.Read(path, maxManifestBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w in %s: it has no %s", ErrNone, dir, manifestName)
	}
	if err != nil {
		return nil, err
	}
	m, err := parseManifest(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return &Archive{Manifest: *m, Dir: dir}, nil
}

func parseManifest(text []byte) (*Manifest, error) {
	var m Manifest
	if err := jsonfile.Unmarshal(text, &m); err != nil {
		return nil, fmt.Errorf("it is truncated or corrupt (%w): copy it again, or move it away to use the block files without a manifest", err)
	}
	if m.Format > Format {
		return nil, fmt.Errorf("the archive has format %d, but this release supports format %d: use a newer tally", m.Format, Format)
	}
	if m.Format < 1 || m.Genesis == (crypto.Hash{}) {
		return nil, errors.New("it is not an archive manifest")
	}
	for i, r := range m.Ranges {
		if !r.validHeights() || r.Bytes < 1 {
			return nil, fmt.Errorf("it lists an invalid range: blocks %d to %d in %d bytes", r.First, r.Last, r.Bytes)
		}
		if i > 0 && r.First != m.Ranges[i-1].Last+1 {
			return nil, fmt.Errorf("block %d is followed by block %d: ranges are missing", m.Ranges[i-1].Last, r.First)
		}
	}
	return &m, nil
}

// text encodes m with one range per line.
func (m *Manifest) text() ([]byte, error) {
	text, err := json.Marshal(m)
	text = bytes.ReplaceAll(text, []byte(`{"first"`), []byte("\n"+`{"first"`)) // cannot occur inside a JSON string
	return append(text, '\n'), err
}

// First returns the first height, or 0 if there are no blocks.
func (m *Manifest) First() ledger.Height {
	if len(m.Ranges) == 0 {
		return 0
	}
	return m.Ranges[0].First
}

// Last returns the last height, or 0 if there are no blocks.
func (m *Manifest) Last() ledger.Height {
	if len(m.Ranges) == 0 {
		return 0
	}
	return m.Ranges[len(m.Ranges)-1].Last
}

// GenesisFile returns the path of the network's genesis document.
func (a *Archive) GenesisFile() string { return filepath.Join(a.Dir, genesisName) }

// File returns the path of a range's file.
func (a *Archive) File(r Range) string {
	return filepath.Join(a.Dir, r.fileName())
}
