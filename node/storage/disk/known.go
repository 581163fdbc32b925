package disk

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/internal/textfile"
)

// KnownDirs is the path of a file that lists the directories in which a node has written archives, or backups.
// If such a directory is empty later, its volume is probably not mounted.
type KnownDirs string

type knownContent struct {
	Directories []string `json:"directories"` // absolute paths
	// IncompleteUntil is set if the node used directories before it had the list. By that time, its jobs have named all of them.
	IncompleteUntil time.Time `json:"incompleteUntil,omitzero"`
}

// discoveryPeriod is long enough for a monthly job to run.
const discoveryPeriod = 35 * 24 * time.Hour

func (k KnownDirs) read() (c knownContent, err error) {
	text, err := textfile.Read(string(k), textfile.MaxBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err == nil {
		err = jsonfile.Unmarshal(text, &c)
	}
	return c, err
}

// List returns the listed directories, or none if the list is unreadable.
func (k KnownDirs) List() []string {
	c, _ := k.read()
	return c.Directories
}

// Check returns an error if the list exists, but cannot be read.
func (k KnownDirs) Check() error {
	if _, err := k.read(); err != nil {
		return fmt.Errorf("read %s: %w", k, err)
	}
	return nil
}

// MayContain reports whether dir is listed, or the list is unreadable.
func (k KnownDirs) MayContain(dir string) bool {
	c, err := k.read()
	return err != nil || slices.Contains(c.Directories, absolute(dir))
}

// MayContainBelow reports whether dir or a directory below it is listed, or the list is incomplete or unreadable.
func (k KnownDirs) MayContainBelow(dir string) bool {
	const separator = string(filepath.Separator)
	c, err := k.read()
	prefix := absolute(dir) + separator
	return err != nil || time.Now().Before(c.IncompleteUntil) ||
		slices.ContainsFunc(c.Directories, func(listed string) bool { return strings.HasPrefix(listed+separator, prefix) })
}

// Add adds dir to the list.
func (k KnownDirs) Add(dir string) error { return k.add(dir, false) }

// AddToIncomplete is like Add, but also records that the node may have used directories that are not listed.
func (k KnownDirs) AddToIncomplete(dir string) error { return k.add(dir, true) }

func (k KnownDirs) add(dir string, incomplete bool) error {
	c, err := k.read()
	if err != nil {
		return fmt.Errorf("read %s: %w; remove the file, and it is regenerated", k, err)
	}
	if dir = absolute(dir); slices.Contains(c.Directories, dir) {
		return nil
	}
	c.Directories = append(c.Directories, dir)
	if incomplete {
		c.IncompleteUntil = time.Now().UTC().Add(discoveryPeriod).Truncate(time.Second)
	}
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
