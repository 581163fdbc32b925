package fork

import (
	"fmt"

	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/archive"
)

// ArchiveFloor returns a Floor at the last block of the archive in dir, or the zero Floor if the archive has
// no block above the node's height. An error means that the floor is unknown, because the archive is missing,
// is unreadable or belongs to another network.
func ArchiveFloor(dir string, g *genesis.Document, height int64) (Floor, error) {
	extent, err := archive.ReadExtent(dir, g)
	last := int64(extent.Last)
	if err != nil || last <= height {
		return Floor{}, err
	}
	return Floor{last, fmt.Errorf("%w: the archive %s ends at block %d and this node at block %d, so continuing would fork the chain and void receipts; "+
		"load the blocks into the stopped node with `tally archive restore`; %s", ErrBlocksMissing, dir, last, height, lossRunbook)}, nil
}
