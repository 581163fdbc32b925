package validator

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/validator/fork"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// Resume lets the stopped validator in home vote at the given height, although the record of its earlier
// votes is lost. Resume fails if voting is not paused at that height, if the node is known to have lost that block, or if
// the configured archive has that block or cannot be read.
func Resume(c config.Config, home nodehome.Dir, height ledger.Height) error {
	return override(c, home, height, func(g *genesis.Document, latest int64) error {
		floor, err := recordedFloor(home, g, latest)
		if err := cmp.Or(err, floor.Reason); err != nil {
			return err
		}
		return signer.Resume(home.ValidatorPauseFile(), latest, int64(height))
	})
}

// AbandonBlocks lets the stopped validator in home sign other blocks in place of those that it is known to have lost. The
// height must be that of the first lost block. It checks the archive as Resume does, and does not end any other pause.
func AbandonBlocks(c config.Config, home nodehome.Dir, height ledger.Height) error {
	return override(c, home, height, func(g *genesis.Document, latest int64) error {
		if marker, err := fork.NewMarker(home.StartedFile(), g.Doc); err == nil && latest == 0 && marker.Started() {
			return fork.LostData(marker).Reason
		}
		lost, err := datadir.ReadLostBlocks(home, g.Network.Hash)
		switch {
		case err != nil:
			return err
		case lost.Problem(ledger.Height(latest)) == "":
			return errors.New("this node is not waiting for lost blocks, so there are none to abandon: start it, and see `tally status`")
		case int64(height) != latest+1:
			return fmt.Errorf("the first lost block is %d, not %d", latest+1, height)
		}
		lost.Abandoned = true
		return lost.Write(home)
	})
}

// override locks a stopped node's home, checks its archive, and calls `change` with the node's latest height.
func override(c config.Config, home nodehome.Dir, height ledger.Height, change func(g *genesis.Document, latest int64) error) (err error) {
	unlock, err := store.Lock(home.LedgerDir())
	if errors.Is(err, store.ErrLocked) {
		return fmt.Errorf("%w: stop the node first", store.ErrLocked)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the node in %s has no ledger yet: start and stop it once, and run the command again", home)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, unlock()) }()
	_, latest, err := datadir.BlockRange(home)
	if err != nil {
		return err
	}
	g, err := genesis.Read(home.GenesisFile())
	if err != nil {
		return err
	}
	if err := checkNotArchived(c, home, g, latest, int64(height)); err != nil {
		return err
	}
	return change(g, latest)
}

// checkNotArchived fails unless the configured archive is known to have no block above the height `latest`.
func checkNotArchived(c config.Config, home nodehome.Dir, g *genesis.Document, latest, height int64) error {
	floor, err := archiveFloor(c, home, g, latest)
	if err != nil {
		return fmt.Errorf("cannot tell whether the configured archive already has block %d: %w; mount or repair the archive, "+
			"or clear storage.archive in config.toml if it is lost permanently", height, err)
	}
	return floor.Reason
}
