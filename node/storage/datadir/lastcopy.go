package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// lastCopyFile names the latest block that has been written to a backup or an archive. It is outside data/, so that it shows
// an old copy of that directory, even while the backup's volume is not mounted.
func lastCopyFile(home nodehome.Dir) string { return filepath.Join(string(home), "last-copy.json") }

// RecordCopy records the last block of a backup or an archive, unless an earlier copy had later blocks.
func RecordCopy(home nodehome.Dir, last LostBlocks) error {
	if known := lastCopy(home); known.Network == last.Network && known.Height > last.Height && known.Time >= last.Time {
		return nil
	}
	return nodehome.WriteJSON(lastCopyFile(home), 0o644, last)
}

// lastCopy returns the zero value if the record is missing or damaged. The next copy replaces it.
func lastCopy(home nodehome.Dir) (last LostBlocks) {
	if nodehome.ReadJSON(lastCopyFile(home), &last) != nil {
		return LostBlocks{}
	}
	return last
}

// NoteLastCopy records a loss if the node has been backed up or archived beyond the end of its chain.
func (d *Dir) NoteLastCopy(chain chaindb.Chain) error {
	if chain.Height() == 0 { // package fork reports the loss of all blocks
		if _, err := os.Stat(d.Home.StartedFile()); errors.Is(err, fs.ErrNotExist) { // the operator is starting over
			_ = os.Remove(lastCopyFile(d.Home)) // a record that remains can be abandoned
		}
		return nil
	}
	if last := lastCopy(d.Home); last.Network == d.Genesis.Network.Hash && last.missingFrom(chain) {
		return d.recordLoss(last)
	}
	return nil
}
