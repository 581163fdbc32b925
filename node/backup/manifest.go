// Package backup keeps a copy of a node's files in a directory, and each time adds only what is
// new there.
//
// # Format
//
// The directory has manifest.json and, under files/, the copies. A file of the node is the same
// one as before if its path, length and time of modification are: databases give no new content
// to a file that they have finished. So a copy is called after these, and is never changed:
//
//	files/data/ledger/state.db/000012.sst@1767222000123456789
//
// is that path, modified so many nanoseconds after 1970. The manifest has the SHA-256 of each,
// and is replaced last, in one step. Until then the backup is the one before, whatever happens;
// after it, what the new one does not need is removed.
//
// The package knows nothing of what the files mean.
package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/tallystick/tallystick/config/jsonfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Format is the number of the format that is written.
const Format = 1

const (
	manifestName = "manifest.json"
	filesName    = "files"
)

// Manifest says what a backup holds.
type Manifest struct {
	Format      int           `json:"format"`
	Network     string        `json:"network"`
	NetworkHash crypto.Hash   `json:"networkHash"`
	NodeID      string        `json:"nodeId"` // whose backup it is
	Height      ledger.Height `json:"height"` // of the last block
	Hash        crypto.Hash   `json:"hash"`   // of that block
	Time        time.Time     `json:"time"`   // when it was made
	Files       []File        `json:"files"`
}

// File is one of a node's files.
type File struct {
	Path     string      `json:"path"` // within the node's directory, with slashes
	Bytes    int64       `json:"bytes"`
	Modified time.Time   `json:"modified"`
	SHA256   crypto.Hash `json:"sha256"`
}

// copyName is the path of the file's copy within the backup.
func (f *File) copyName() string {
	return path.Join(filesName, fmt.Sprintf("%s@%d", f.Path, f.Modified.UnixNano()))
}

// Backup is one that is whole.
type Backup struct {
	*Manifest
	Dir string
}

// ErrNone: a directory has no backup, or none that was ever finished.
var ErrNone = errors.New("there is no finished backup")

// Open reads the manifest of the backup in dir.
func Open(dir string) (*Backup, error) {
	text, err := os.ReadFile(filepath.Join(dir, manifestName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", dir, ErrNone)
	}
	if err != nil {
		return nil, err
	}
	m := new(Manifest)
	if err := jsonfile.Unmarshal(text, m); err != nil {
		return nil, fmt.Errorf("%s is no backup's manifest: %w", filepath.Join(dir, manifestName), err)
	}
	if m.Format != Format {
		return nil, fmt.Errorf("the backup in %s has format %d, and this program knows format %d: use a newer tally", dir, m.Format, Format)
	}
	if len(m.Files) == 0 { // an archive has a manifest.json too
		return nil, fmt.Errorf("%s: %w", dir, ErrNone)
	}
	for _, f := range m.Files {
		if !filepath.IsLocal(filepath.FromSlash(f.Path)) {
			return nil, fmt.Errorf("the backup in %s names a file outside of it, %q", dir, f.Path)
		}
	}
	return &Backup{m, dir}, nil
}

// Bytes is what the files have together.
func (m *Manifest) Bytes() (all int64) {
	for _, f := range m.Files {
		all += f.Bytes
	}
	return all
}
