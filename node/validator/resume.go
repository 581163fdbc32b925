package validator

import (
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// Resume lets the stopped validator in home vote at the given height, although the record of its earlier
// votes is lost. Resume fails if voting is not paused at that height, or if the configured archive has that
// block or cannot be read.
func Resume(c config.Config, home nodehome.Dir, height ledger.Height) error {
	unlock, err := store.Lock(home.LedgerDir())
	if errors.Is(err, store.ErrLocked) {
		return fmt.Errorf("%w: stop the node first", store.ErrLocked)
	}
	if err != nil {
		return err
	}
	_, latest, err := datadir.BlockRange(home)
	if err == nil {
		err = checkNotArchived(c, home, latest, int64(height))
	}
	if err == nil {
		err = signer.Resume(home.ValidatorPauseFile(), latest, int64(height))
	}
	return errors.Join(err, unlock())
}

// checkNotArchived fails unless the configured archive is known to have no block above the height `latest`.
func checkNotArchived(c config.Config, home nodehome.Dir, latest, height int64) error {
	if c.Storage.Archive == "" {
		return nil
	}
	g, err := genesis.Read(home.GenesisFile())
	if err != nil {
		return err
	}
	floor, err := archiveFloor(c, home, g, latest)
	if err != nil {
		return fmt.Errorf("cannot tell whether the configured archive already has block %d: %w; mount or repair the archive, "+
			"or clear storage.archive in config.toml if it is lost permanently", height, err)
	}
	return floor.Reason
}
