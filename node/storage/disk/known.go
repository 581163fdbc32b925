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
	Directories []string `json:"directories,omitempty"` // absolute paths, as given and with their symbolic links resolved
	// IncompleteUntil is set if the node used directories before it had the list. By that time, its jobs have named all of them.
	IncompleteUntil time.Time `json:"incompleteUntil,omitzero"`
	// MountPoints are the empty directories that were refused before that time, because they may have been among them.
	MountPoints []string `json:"mountPoints,omitempty"`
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
	return err != nil || includes(c.Directories, dir)
}

// Below returns the listed directories that are in dir, at any depth.
func (k KnownDirs) Below(dir string) []string {
	return slices.DeleteFunc(k.List(), func(listed string) bool {
		return !strings.HasPrefix(listed, absolute(dir)+string(filepath.Separator))
	})
}

// MayOmit reports whether the node may have used dir, or a directory in it, before it had the list.
func (k KnownDirs) MayOmit(dir string) bool {
	c, _ := k.read()
	return time.Now().Before(c.IncompleteUntil) || includes(c.MountPoints, dir)
}

// Add adds dir to the list.
func (k KnownDirs) Add(dir string) error {
	return k.update(func(c *knownContent) bool { return addOnce(&c.Directories, dir) })
}

// AddMountPoint makes MayOmit true for dir permanently.
func (k KnownDirs) AddMountPoint(dir string) error {
	return k.update(func(c *knownContent) bool { return addOnce(&c.MountPoints, dir) })
}

// MarkIncomplete records that the node has used directories that are not listed.
func (k KnownDirs) MarkIncomplete() error {
	return k.update(func(c *knownContent) bool {
		c.IncompleteUntil = time.Now().UTC().Add(discoveryPeriod).Truncate(time.Second)
		return true
	})
}

func (k KnownDirs) update(edit func(*knownContent) (changed bool)) error {
	c, err := k.read()
	if err != nil {
		return fmt.Errorf("read %s: %w; remove the file, and it is regenerated", k, err)
	}
	if !edit(&c) {
		return nil
	}
	text, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	return atomicfile.WritePublic(string(k), append(text, '\n'))
}

func addOnce(list *[]string, dir string) (added bool) {
	for _, name := range names(dir) {
		if !slices.Contains(*list, name) {
			*list, added = append(*list, name), true
		}
	}
	return added
}

func includes(list []string, dir string) bool {
	return slices.ContainsFunc(names(dir), func(name string) bool { return slices.Contains(list, name) })
}

// names returns the absolute path of dir, as given and with its symbolic links resolved. Neither is enough: a job may use
// another link to the same directory, and a link that is on the volume disappears with it. Listed paths are not resolved
// later, because a file system that no longer responds would block the node.
func names(dir string) []string { return []string{absolute(dir), FollowLinks(absolute(dir))} }

func absolute(dir string) string {
	if path, err := filepath.Abs(dir); err == nil {
		return path
	}
	return dir
}
