package recovery

import (
	"fmt"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/archive"
)

// joinArchive is the configured archive of a node that is joining. Its Extent is zero if no archived blocks are known.
type joinArchive struct {
	archive.Extent
	dir string
}

// readArchive reads the extent of the configured archive. An archive outage must not prevent a validator's recovery, so it
// causes only a warning.
func (h *emptyHome) readArchive(notify func(string)) joinArchive {
	dir := config.In(string(h.home), h.config.Storage.Archive)
	if dir == "" {
		return joinArchive{}
	}
	extent, err := archive.ReadExtent(dir, h.genesis)
	if err != nil {
		notify(fmt.Sprintf("Warning: it is unknown whether the snapshot will leave a gap in storage.archive: %s. "+
			"If this node has an archive, press Ctrl-C, mount or repair it, and run the command again.", err))
	}
	return joinArchive{extent, dir}
}

// continuesAt reports whether a node that starts from the snapshot at height can extend the archive. A snapshot includes
// its block.
func (a joinArchive) continuesAt(height ledger.Height) bool {
	return a.Last == 0 || a.First <= height && height <= a.Last+1
}

// gapWarning describes the consequence of a snapshot that does not continue the archive, and the remedy.
func (a joinArchive) gapWarning(height ledger.Height) string {
	first, last := a.Last+1, height-1
	if height < a.First {
		first, last = height, a.First-1
	}
	return fmt.Sprintf("Warning: with the snapshot of height %d, the archive %s will lack blocks %d to %d. "+
		"The node will run, but will neither archive nor prune until you close that gap. "+
		"Ask a member that has those blocks to run `tally archive create`, or start a new archive: "+
		`see "Closing a gap" in docs/operate/archives.md. Nothing has been restored yet; to recover from a backup instead, press Ctrl-C.`,
		height, a.dir, first, last)
}
