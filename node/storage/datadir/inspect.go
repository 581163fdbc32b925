package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	cometstore "github.com/cometbft/cometbft/store"

	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/comet/wal"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/disk"
)

// Lock locks the data directory of a stopped node, or returns store.ErrLocked. If root has to create the
// lock file, as after a restore, the file is given to the node's user.
func Lock(home nodehome.Dir) (unlock func() error, err error) {
	file := filepath.Join(home.LedgerDir(), "lock")
	if _, err := os.Lstat(file); errors.Is(err, fs.ErrNotExist) {
		defer disk.ChownLike(file, home.LedgerDir()) // if this fails, the node's error names the file
	}
	return store.Lock(home.LedgerDir())
}

// Inspect locks the data directory of a stopped node and passes the node's chain, read-only, to `use`. Inspect
// creates no database files, so it is safe to run as root. The error is store.ErrLocked if a node is running.
func Inspect(home nodehome.Dir, use func(chaindb.Chain) error) error {
	return whileLocked(home, func() error { return ReadChain(home, use) })
}

// InspectBlocks is like Inspect, but substitutes an empty state database for one that is corrupt or missing, so that
// intact blocks can be saved. Reads of validator sets then fail.
func InspectBlocks(home nodehome.Dir, use func(chaindb.Chain) error) error {
	return whileLocked(home, func() (err error) {
		dbs := &chaindb.Databases{Dir: home.DataDir(), ReadOnly: true}
		defer func() { err = errors.Join(err, dbs.Close()) }()
		_, lost := dbs.Open(chaindb.StateDB)
		if pebbledb.IsCorrupt(lost) || errors.Is(lost, pebbledb.ErrNoDatabase) {
			if err := dbs.OpenEmpty(chaindb.StateDB); err != nil {
				return err
			}
		} else if lost != nil {
			return lost
		}
		chain, err := openChain(dbs)
		if err != nil {
			return err
		}
		if err := use(chain); err != nil {
			return errors.Join(err, lost)
		}
		return nil
	})
}

func whileLocked(home nodehome.Dir, read func() error) error {
	unlock, err := Lock(home)
	if err != nil {
		return disk.Advise(err, home.DataDir())
	}
	return errors.Join(read(), unlock())
}

// ReadChain is Inspect without the lock, for a private copy of a home.
func ReadChain(home nodehome.Dir, use func(chaindb.Chain) error) error {
	dbs := &chaindb.Databases{Dir: home.DataDir(), ReadOnly: true}
	chain, err := openChain(dbs)
	if err == nil {
		err = use(chain)
	}
	return errors.Join(err, dbs.Close())
}

func openChain(dbs *chaindb.Databases) (_ chaindb.Chain, err error) {
	defer pebbledb.Recover(&err, "the databases in %s cannot be read", dbs.Dir)
	return dbs.Chain()
}

// HasBlockStore reports whether a node has ever opened the chain in home.
func HasBlockStore(home nodehome.Dir) bool {
	_, err := os.Stat(chaindb.DBPath(home.DataDir(), chaindb.BlockDB))
	return !errors.Is(err, fs.ErrNotExist)
}

// Witnessed reports whether a stopped node received the block at a height through consensus, committed no later one, and is not
// paused. Otherwise its data may have been restored, damaged or partly synced, and says nothing about where the chain ended.
func Witnessed(home nodehome.Dir, height int64) (bool, error) {
	if _, err := os.Stat(home.ValidatorPauseFile()); !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	return wal.EndsWithBlock(home.ConsensusLogFile(), height)
}

// BlockRange returns the first and last stored heights, or zeros if there are no blocks. The caller
// holds the lock.
func BlockRange(home nodehome.Dir) (first, last int64, err error) {
	dbs := &chaindb.Databases{Dir: home.DataDir(), ReadOnly: true}
	defer func() { err = errors.Join(err, dbs.Close()) }()
	return blockRange(dbs)
}

func blockRange(dbs *chaindb.Databases) (first, last int64, err error) {
	defer pebbledb.Recover(&err, "the databases in %s cannot be read", dbs.Dir)
	blocks, err := dbs.Open(chaindb.BlockDB)
	if errors.Is(err, pebbledb.ErrNoDatabase) {
		return 0, 0, nil
	}
	if err != nil {
		return 0, 0, err
	}
	stored := cometstore.LoadBlockStoreState(blocks)
	return stored.Base, stored.Height, nil
}

// InUse reports whether a node or an offline tool has locked the data directory.
func InUse(home nodehome.Dir) (bool, error) {
	unlock, err := Lock(home)
	switch {
	case errors.Is(err, store.ErrLocked):
		return true, nil
	case err != nil:
		return false, err
	}
	return false, unlock()
}
