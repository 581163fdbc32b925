package datadir

import (
	"errors"
	"io/fs"
	"os"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// MarkRestored records that a home gains blocks from a snapshot, a backup or an archive. Call it before the blocks
// are in place. The node's services have not seen those blocks, so a service without a stored position must not
// assume that it is new.
func MarkRestored(home nodehome.Dir) error {
	return atomicfile.WriteFile(home.RestoredFile(), 0o600, nil)
}

// Restored reports whether MarkRestored was called after the last ClearRestored.
func (d *Dir) Restored() (bool, error) {
	_, err := os.Stat(d.Home.RestoredFile())
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// ClearRestored removes the mark, once every service has stored its position.
func (d *Dir) ClearRestored() error {
	if err := os.Remove(d.Home.RestoredFile()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
