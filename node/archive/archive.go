// Package archive stores a network's blocks in files that outlast its nodes. The files can be
// verified without a node, and a node can be restored from them.
//
// # Format
//
// An archive is a directory with the network's genesis.json, a manifest.json, and one file for
// each range of blocks that the manifest names, compressed with gzip. Such a file has messages
// of CometBFT's protobuf, each after its length (a uvarint):
//
//   - ValidatorSet: of the first block.
//   - Block, for each height of the range, ascending. Where its header names other validators
//     for the next height (next_validators_hash), their ValidatorSet follows.
//   - Commit: the votes for the last block. Those for each other one stand in the block after it.
//
// Ranges follow each other without a gap. A node seals them up to each multiple of RangeBlocks,
// so that all nodes write the same content, and the same manifest. The manifest has the SHA-256
// of a file as it is before compression, which may differ. Validators have the priorities of a
// new set.
//
// The manifest is rewritten after each new block file, so a crash or an incremental copy can leave
// it behind the files. Open therefore also uses the files that continue the manifest. A listed
// block file is rewritten only to repair it, with the same blocks.
package archive

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tallystick/tallystick/config/jsonfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Format is the number of the format that is written.
const Format = 1

// RangeBlocks is how many blocks a range has at most, and at which heights ranges end.
const RangeBlocks = 1000

// maxManifestBytes bounds a manifest, of which one for a billion blocks has 200 MB.
const maxManifestBytes = 256 << 20

const (
	manifestName = "manifest.json"
	genesisName  = "genesis.json"
)

// Manifest says what an archive holds.
type Manifest struct {
	Format  int         `json:"format"`
	Network string      `json:"network"`
	Genesis crypto.Hash `json:"genesis"` // SHA-256 of genesis.json
	Ranges  []Range     `json:"ranges"`  // ascending
}

// Range is some blocks in a file.
type Range struct {
	First  ledger.Height   `json:"first"`
	Last   ledger.Height   `json:"last"`
	Block  crypto.Hash     `json:"block"`  // the hash of the last one
	Time   ledger.UnixTime `json:"time"`   // of the last one
	Bytes  int64           `json:"bytes"`  // of the file before compression
	SHA256 crypto.Hash     `json:"sha256"` // of the file before compression
}

// Archive is an archive on disk.
type Archive struct {
	Manifest
	Dir string
	// Unlisted is how many of the last Ranges were found as files, and not in manifest.json.
	Unlisted int
	// NoManifest is set if manifest.json is missing. Later files may then be missing unnoticed.
	NoManifest bool
}

// ErrNone means that a directory contains no archive.
var ErrNone = errors.New("there is no archive")

// Open opens the archive in dir, including the block files that continue an outdated or missing
// manifest. It reads those files, and fails if they are damaged or leave a gap.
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

// OpenManifest reads only the manifest of the archive in dir, which may be outdated.
func OpenManifest(dir string) (*Archive, error) {
	path := filepath.Join(dir, manifestName)
	if info, err := os.Stat(path); err == nil && info.Size() > maxManifestBytes {
		return nil, fmt.Errorf("%s has %d bytes, more than a manifest can have: copy it again", path, info.Size())
	}
	text, err := os.ReadFile(path)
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
		return nil, fmt.Errorf("it is cut short or changed (%w): copy it again, or move it away to use the block files without it", err)
	}
	if m.Format > Format {
		return nil, fmt.Errorf("the archive has format %d, and this program knows format %d: use a newer tally", m.Format, Format)
	}
	if m.Format < 1 || m.Genesis == (crypto.Hash{}) {
		return nil, errors.New("it is not the manifest of an archive")
	}
	for i, r := range m.Ranges {
		if !r.validHeights() || r.Bytes < 1 {
			return nil, fmt.Errorf("it names a range that cannot be: blocks %d to %d in %d bytes", r.First, r.Last, r.Bytes)
		}
		if i > 0 && r.First != m.Ranges[i-1].Last+1 {
			return nil, fmt.Errorf("block %d is followed by block %d: ranges are missing", m.Ranges[i-1].Last, r.First)
		}
	}
	return &m, nil
}

// text is m with a line for each range.
func (m *Manifest) text() ([]byte, error) {
	text, err := json.Marshal(m)
	text = bytes.ReplaceAll(text, []byte(`{"first"`), []byte("\n"+`{"first"`)) // which no text in it can have
	return append(text, '\n'), err
}

// First is the height of the first block, and 0 where there is none.
func (m *Manifest) First() ledger.Height {
	if len(m.Ranges) == 0 {
		return 0
	}
	return m.Ranges[0].First
}

// Last is the height of the last block, and 0 where there is none.
func (m *Manifest) Last() ledger.Height {
	if len(m.Ranges) == 0 {
		return 0
	}
	return m.Ranges[len(m.Ranges)-1].Last
}

// GenesisFile is the network's genesis document.
func (a *Archive) GenesisFile() string { return filepath.Join(a.Dir, genesisName) }

// File is that of a range.
func (a *Archive) File(r Range) string {
	return filepath.Join(a.Dir, r.fileName())
}
