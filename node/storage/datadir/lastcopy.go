package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// CopiedBlock is the last block of a backup or an archive.
type CopiedBlock struct {
	Network crypto.Hash     `json:"network"`
	Height  ledger.Height   `json:"height"`
	Time    ledger.UnixTime `json:"time"`
	Source  string          `json:"source"` // the backup or archive, for messages
}

// asLoss returns the record for a chain that lacks the block.
func (b CopiedBlock) asLoss() LostBlocks {
	return LostBlocks{Network: b.Network, Height: b.Height, Time: b.Time, Source: b.Source}
}

// lastCopyFile holds the latest CopiedBlock. It is outside data/, so that it shows an old copy of that directory, even while
// the backup's volume is not mounted.
func lastCopyFile(home nodehome.Dir) string { return filepath.Join(string(home), "last-copy.json") }

// RecordCopy records the last block of a backup or an archive, unless an earlier copy had later blocks. It never replaces an
// unreadable record, which may be the only evidence of such blocks.
func RecordCopy(home nodehome.Dir, last CopiedBlock) error {
	known, err := ReadLastCopy(home)
	if err != nil || known.Network == last.Network && known.Height > last.Height && known.Time >= last.Time {
		return err
	}
	text, err := json.MarshalIndent(last, "", "  ")
	if err != nil {
		return err
	}
	if err := atomicfile.WritePublic(lastCopyFile(home), append(text, '\n')); err != nil {
		return fmt.Errorf("%w; without this file, the node cannot detect an older copy of its data: "+
			"make the home directory writable, and run the command again", err)
	}
	return nil
}

// ReadLastCopy returns the latest block that has been backed up or archived, or the zero value if none is recorded.
func ReadLastCopy(home nodehome.Dir) (CopiedBlock, error) {
	var last CopiedBlock
	if err := nodehome.ReadJSON(lastCopyFile(home), &last); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return CopiedBlock{}, fmt.Errorf("the record of the last backup or archive is unreadable, and may show lost blocks: %w; if the file "+
			"is damaged, make sure that this node has every block in its backups and archives, and move the file aside", err)
	}
	return last, nil
}

// NoteLastCopy records a loss if the node has been backed up or archived beyond the end of its chain. It fails if that is unknown.
func (d *Dir) NoteLastCopy(chain chaindb.Chain) error {
	if chain.Height() == 0 { // package fork reports the loss of all blocks
		if _, err := os.Stat(d.Home.StartedFile()); errors.Is(err, fs.ErrNotExist) { // the operator is starting over
			_ = os.Remove(lastCopyFile(d.Home)) // a record that remains can be abandoned
		}
		return nil
	}
	last, err := ReadLastCopy(d.Home)
	if err != nil {
		return err
	}
	if found := last.asLoss(); found.Network == d.Genesis.Network.Hash && found.missingFrom(chain) {
		return d.recordLoss(found)
	}
	return nil
}
