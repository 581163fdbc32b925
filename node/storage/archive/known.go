package archive

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/internal/textfile"
)

// Known is the path of a file that lists the directories in which a node has written archives.
// If such a directory is empty later, its volume is probably not mounted.
type Known string

// KnownIn returns the path of a node's list of archive directories. The file is outside data/, so that it
// survives the loss of data/.
func KnownIn(home string) Known { return Known(filepath.Join(home, "archives.json")) }

type knownContent struct {
	Directories []string `json:"directories"` // absolute paths
}

func (k Known) read() (c knownContent, err error) {
	text, err := textfile.Read(string(k), textfile.MaxBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err == nil {
		err = jsonfile.Unmarshal(text, &c)
	}
	return c, err
}

// MayContain reports whether dir may contain an archive: either dir is listed, or the list is unreadable.
func (k Known) MayContain(dir string) bool {
	c, err := k.read()
	return err != nil || slices.Contains(c.Directories, absolute(dir))
}

// Add adds dir to the list.
func (k Known) Add(dir string) error {
	c, err := k.read()
	if err != nil {
		return fmt.Errorf("read %s: %w; remove the file, and the node regenerates it", k, err)
	}
	if dir = absolute(dir); slices.Contains(c.Directories, dir) {
		return nil
	}
	c.Directories = append(c.Directories, dir)
	text, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	return atomicfile.WritePublic(string(k), append(text, '\n'))
}

func absolute(dir string) string {
	if path, err := filepath.Abs(dir); err == nil {
		return path
	}
	return dir
}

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
