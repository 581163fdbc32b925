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
// The manifest is rewritten after new block files, in batches if the archive is long (see filesPerUnlisted). That, a
// crash or an incremental copy can leave the newest files unlisted. Open therefore also uses the files that follow the
// last listed range. A listed block file is rewritten only to repair it, with the same blocks.
package archive

import (
	"errors"
	"path/filepath"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Format is the format version that this release writes.
const Format = 1

// RangeBlocks is the maximum number of blocks in a range. A range ends at each multiple of this number.
const RangeBlocks = 1000

// filesPerUnlisted is the number of files in an archive for each file that Writer.Extend may leave unlisted. On average,
// Extend therefore rewrites at most this many manifest entries per new file, however long the archive is.
const filesPerUnlisted = 10_000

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
func OpenManifest(dir string) (*Archive, error) { return readManifest(dir, func() {}) }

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

// Containing returns the range that contains height.
func (m *Manifest) Containing(height ledger.Height) (r Range, found bool) {
	if i := m.rangeOf(height); i < len(m.Ranges) && m.Ranges[i].First <= height {
		return m.Ranges[i], true
	}
	return Range{}, false
}

// Outdated reports whether manifest.json omits more files than a running node leaves unlisted.
func (a *Archive) Outdated() bool { return a.Unlisted > len(a.Ranges)/filesPerUnlisted }

// GenesisFile returns the path of the network's genesis document.
func (a *Archive) GenesisFile() string { return filepath.Join(a.Dir, genesisName) }

// File returns the path of a range's file.
func (a *Archive) File(r Range) string {
	return filepath.Join(a.Dir, r.fileName())
}
