package archive

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tallystick/tallystick/node/storage/disk"
)

// KnownIn returns the path of a node's list of archive directories. The file is outside data/, so that it
// survives the loss of data/.
func KnownIn(home string) disk.KnownDirs { return disk.KnownDirs(filepath.Join(home, "archives.json")) }

// Exists reports whether dir has a manifest or block files.
func Exists(dir string) (bool, error) {
	_, err := os.Stat(filepath.Join(dir, manifestName))
	if !errors.Is(err, fs.ErrNotExist) {
		return err == nil, err
	}
	files, err := blockFiles(dir, 0, func() {})
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return len(files) > 0, err
}

// Missing returns the error for a directory that should contain an archive and does not.
func Missing(dir string) error {
	return fmt.Errorf("%w in %s: mount its volume; to start a new archive there instead, run `tally archive create --new` for this directory", ErrNone, dir)
}
