package fork

import (
	"fmt"
	"time"

	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/archive"
)

// archiveTimeout limits the wait for an archive on an unresponsive volume.
const archiveTimeout = 10 * time.Second

// ArchiveFloor returns a Floor at the last block of the archive in dir, or the zero Floor if the archive has
// no block above the node's height. An error means that the floor is unknown, because the archive is missing,
// is unreadable or belongs to another network.
func ArchiveFloor(dir string, g *genesis.Document, height int64) (Floor, error) {
	var last int64
	done := make(chan error, 1)
	go func() {
		var err error
		last, err = lastArchived(dir, g)
		done <- err
	}()
	select {
	case <-time.After(archiveTimeout):
		return Floor{}, fmt.Errorf("%s did not respond within %s", dir, archiveTimeout)
	case err := <-done:
		if err != nil || last <= height {
			return Floor{}, err
		}
	}
	return Floor{last, fmt.Errorf("%w: the archive %s ends at block %d and this node at block %d, so continuing would fork the chain and void receipts; "+
		"load the blocks into the stopped node with `tally archive restore`; %s", ErrBlocksMissing, dir, last, height, runbook)}, nil
}

func lastArchived(dir string, g *genesis.Document) (int64, error) {
	a, err := archive.OpenManifest(dir)
	if err != nil {
		return 0, err
	}
	if err := a.Of(g); err != nil {
		return 0, err
	}
	last, err := archive.LastHeight(dir)
	return int64(last), err
}
