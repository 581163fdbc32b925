// Package backup keeps two generations of a node's files in a directory, and copies only the
// files that changed. It does not interpret their content; package backupcheck does.
//
// # Format
//
//	manifest.json        the current generation, and in its "previous" field the one before
//	files/PATH@MODIFIED  the stored files of both generations
//	.tally-lock          locked while a backup is being written
//	.tally-journal.json  the stored files that an unfinished backup may have left behind
//	.tally-check-*       scratch directories for verification
//
// A stored file is named after its path in the node's home and its modification time in Unix
// nanoseconds, for example
//
//	files/data/ledger/state.db/000012.sst@1767222000123456789
//
// The manifest lists the SHA-256 of each file. A listed name is never reused for different content.
//
// Replacing manifest.json is the commit point. Until then both existing generations are intact, and afterwards
// only the files of the older generation are deleted. A copy of the directory therefore contains a complete
// generation, whatever the order of copying, provided that at most one backup runs during the copy.
//
// A file is deleted only if a manifest or the journal names it. Symbolic links are never
// followed when writing or deleting.
//
// Release 0.2.0 ignores the "base" and "previous" fields, and can restore the current generation.
package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
)

// Format is the format version that this package reads and writes.
const Format = 1

const (
	manifestName = "manifest.json"
	filesName    = "files"
	lockName     = ".tally-lock"
	journalName  = ".tally-journal.json"
)

// Manifest describes one generation.
type Manifest struct {
	Format      int           `json:"format"`
	Network     string        `json:"network"`
	NetworkHash crypto.Hash   `json:"networkHash"`
	NodeID      string        `json:"nodeId"`
	Base        ledger.Height `json:"base,omitempty"` // of the first block; 0 if written by 0.2.0
	Height      ledger.Height `json:"height"`         // of the last block
	Hash        crypto.Hash   `json:"hash"`           // of the last block
	Time        time.Time     `json:"time"`           // of the backup
	Files       []File        `json:"files"`
	Previous    *Manifest     `json:"previous,omitempty"`
}

// File is one of a node's files.
type File struct {
	Path     string      `json:"path"` // relative to the node's home, with slashes
	Bytes    int64       `json:"bytes"`
	Modified time.Time   `json:"modified"`
	SHA256   crypto.Hash `json:"sha256"`
}

// storedName is the path of the stored file, relative to the backup directory.
func (f *File) storedName() string {
	return path.Join(filesName, fmt.Sprintf("%s@%d", f.Path, f.Modified.UnixNano()))
}

// Backup is one generation in a backup directory.
type Backup struct {
	*Manifest
	Dir string
}

// ErrNone means that a directory contains no completed backup.
var ErrNone = errors.New("there is no finished backup")

// maxListBytes limits the manifest and the journal to several million files.
const maxListBytes = 1 << 30

// Open reads the manifest in dir and returns the current generation.
func Open(dir string) (*Backup, error) {
	file := filepath.Join(dir, manifestName)
	text, _, err := textfile.ReadRegular(file, maxListBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", dir, ErrNone)
	}
	if err != nil {
		return nil, err
	}
	m := new(Manifest)
	if err := jsonfile.Unmarshal(text, m); err != nil {
		return nil, fmt.Errorf("%s is not a valid backup manifest: %w", file, err)
	}
	if m.Format > Format {
		return nil, fmt.Errorf("the backup in %s has format %d, and this release supports format %d: use a newer tally", dir, m.Format, Format)
	}
	if m.Format < 1 || len(m.Files) == 0 { // an archive has a manifest.json too
		return nil, fmt.Errorf("%s: %w", dir, ErrNone)
	}
	for generation := m; generation != nil; generation = generation.Previous {
		for _, f := range generation.Files {
			if !filepath.IsLocal(filepath.FromSlash(f.Path)) || path.Clean(f.Path) != f.Path {
				return nil, fmt.Errorf("%s names a file outside the backup, %q", file, f.Path)
			}
		}
	}
	return &Backup{m, dir}, nil
}

// OpenPrevious returns the generation that the current one in dir replaced.
func OpenPrevious(dir string) (*Backup, error) {
	b, err := Open(dir)
	if err != nil {
		return nil, err
	}
	if b.Previous == nil {
		return nil, fmt.Errorf("the backup in %s has no previous generation", dir)
	}
	return &Backup{b.Previous, dir}, nil
}

// Bytes is the total size of the generation's files.
func (m *Manifest) Bytes() (total int64) {
	for _, f := range m.Files {
		total += f.Bytes
	}
	return total
}

// storedFiles maps the name of each stored file in m and in m's previous generation to the file's hash. m may
// be nil.
func (m *Manifest) storedFiles() map[string]crypto.Hash {
	hashes := map[string]crypto.Hash{}
	for generation := m; generation != nil; generation = generation.Previous {
		for _, f := range generation.Files {
			hashes[f.storedName()] = f.SHA256
		}
	}
	return hashes
}

// within joins dir and a slash-separated relative path.
func within(dir, name string) string { return filepath.Join(dir, filepath.FromSlash(name)) }
