package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/storage/index"
)

// checkBeforeMigration rejects a directory of another network or a newer release while it is still unchanged, because
// opening a database raises its Pebble format permanently. It leaves missing and corrupt databases to the code that
// opens them, which rebuilds them or names the remedy.
func (d *Dir) checkBeforeMigration() error {
	if !d.hasOldFormat() {
		return nil
	}
	if unlock, err := store.Lock(d.Home.LedgerDir()); err == nil {
		defer unlock()
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, check := range []func() error{d.checkStoredGenesis, d.checkStoredLedger, d.checkStoredIndex} {
		if err := check(); err != nil && !pebbledb.IsCorrupt(err) && !errors.Is(err, pebbledb.ErrNoDatabase) {
			return err
		}
	}
	return nil
}

func (d *Dir) hasOldFormat() bool {
	return store.HasOldFormat(d.Home.LedgerDir()) || index.HasOldFormat(d.Home.IndexDir()) ||
		slices.ContainsFunc([]string{chaindb.BlockDB, chaindb.StateDB, chaindb.EvidenceDB}, func(name string) bool {
			return pebbledb.HasOldFormat(name, d.Home.DataDir())
		})
}

func (d *Dir) checkStoredGenesis() error {
	return pebbledb.Inspect(chaindb.StateDB, d.Home.DataDir(), func(db *pebbledb.DB) error {
		stored, err := chaindb.StoredGenesis(chaindb.NewDB(chaindb.StateDB, db))
		if err != nil || stored == nil {
			return err
		}
		return d.checkGenesis(stored)
	})
}

func (d *Dir) checkStoredLedger() error {
	if err := store.CheckCompatible(d.Home.LedgerDir(), d.Genesis.Network); err != nil {
		return fmt.Errorf("open store %s: %w", d.Home.LedgerDir(), err)
	}
	return nil
}

func (d *Dir) checkStoredIndex() error {
	if err := index.CheckCompatible(d.Home.IndexDir(), d.Genesis.Network); err != nil {
		return fmt.Errorf("receipt index in %s: %w", d.Home.IndexDir(), err)
	}
	return nil
}

// restartVerification makes the scrubber check the blocks again if an earlier release has run since its last check.
// Call it before the block store is opened for writing, which removes the trace of that release.
func (d *Dir) restartVerification() error {
	if !pebbledb.LastWrittenByV1(chaindb.BlockDB, d.Home.DataDir()) {
		return nil
	}
	if err := os.Remove(d.Home.ScrubFile()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return atomicfile.SyncDir(d.Home.DataDir())
}
