package datadir

import (
	"errors"
	"io/fs"
	"os"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// maxRestoredBytes bounds the mark, which is empty or has a node ID.
const maxRestoredBytes = 1 << 10

// MarkRestored records that a home gains blocks from a snapshot, a backup or an archive. Call it before the blocks
// are in place. The node's services have not seen those blocks, so a service without a stored position must not
// assume that it is new. An existing mark is kept.
func MarkRestored(home nodehome.Dir) error {
	if _, err := os.Stat(home.RestoredFile()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return MarkRestoredFrom(home, "")
}

// MarkRestoredFrom is like MarkRestored for a backup, which also contains the positions of its node's services.
// It records the ID of the node that was backed up.
func MarkRestoredFrom(home nodehome.Dir, nodeID string) error {
	return atomicfile.WriteFile(home.RestoredFile(), 0o600, []byte(nodeID))
}

// Restored reports whether the home was marked after the last ClearRestored. nodeID is empty unless it gained a backup.
func (d *Dir) Restored() (restored bool, nodeID string, err error) {
	text, err := textfile.Read(d.Home.RestoredFile(), maxRestoredBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return false, "", nil
	}
	return err == nil, string(text), err
}

// ClearRestored removes the mark, once every service has stored its position.
func (d *Dir) ClearRestored() error {
	if err := os.Remove(d.Home.RestoredFile()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
