package pebbledb

import (
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/internal/atomicfile"
)

// ErrNoDatabase means that a database to be read does not exist, or that its creation was interrupted.
var ErrNoDatabase = pebble.ErrDBDoesNotExist

func databasePath(name, dir string) string { return filepath.Join(dir, name+dbm.DBFileSuffix) }

// open opens the database <name>.db in dir. If its files are damaged, the error is a *FailedError.
func open(name, dir string, o *pebble.Options) (*DB, error) {
	path := databasePath(name, dir)
	lock, err := lockDatabase(path, o)
	if err != nil {
		return nil, err
	}
	db, err := checkAndOpen(path, o)
	if err != nil {
		return nil, errors.Join(explainOpen(path, err), lock.Close())
	}
	db.lock = lock
	return db, nil
}

// lockDatabase creates the database's directory and takes Pebble's lock, unless the database is only to be read.
func lockDatabase(path string, o *pebble.Options) (io.Closer, error) {
	if o.ReadOnly {
		_, err := o.FS.Stat(path)
		if errors.Is(err, fs.ErrNotExist) {
			err = ErrNoDatabase
		}
		return noLock, err
	}
	if err := atomicfile.MkdirAll(path, 0o755); err != nil {
		return nil, err
	}
	return pebble.LockDirectory(path, o.FS)
}

// checkAndOpen makes the checks that Pebble omits before it changes any file.
func checkAndOpen(path string, o *pebble.Options) (db *DB, err error) {
	defer Recover(&err, "pebble cannot use its files")
	d, err := readDirectory(o.FS, path)
	if err == nil && d.manifest != "" {
		err = d.checkRecoverable()
	}
	if err != nil {
		return nil, err
	}
	if !o.ReadOnly {
		if err := d.raiseFormat(); err != nil {
			return nil, err
		}
	} else if d.manifest == "" {
		return nil, ErrNoDatabase
	} else if d.format < format {
		o.FS = asRaised{o.FS, d.manifest}
	}
	fromV1 := d.lastWrittenByV1()
	if db, err = openPebble(path, o); err != nil {
		return nil, err
	}
	listed := Tables(db)
	db.mayLackKeys = fromV1 || slices.ContainsFunc(d.numbers("", ".sst"), func(number uint64) bool {
		_, found := slices.BinarySearch(listed, d.table(number))
		return !found
	})
	db.scheduler.start()
	return db, nil
}

// explainOpen reports a failure to open a database as corruption, unless it has another known cause. Pebble does not
// mark errors such as a missing table or an invalid OPTIONS file.
func explainOpen(path string, err error) error {
	if _, explained := errors.AsType[*FailedError](err); explained || errors.Is(err, ErrNoDatabase) || errors.Is(err, errNewerFormat) {
		return err
	}
	failed := describe(path, err)
	if failed.Corrupt = !isEnvironmental(err); failed.Corrupt || isDiskFault(err) {
		return failed
	}
	return err
}

// MayLackKeys reports whether keys could have been lost without an error before the database was opened. That is
// the case if Pebble v1 wrote it last, because v1 can drop the keys that a compaction fails to read. As a
// precaution, it is also the case if there were tables that the manifest does not list, as after most crashes.
func (d *DB) MayLackKeys() bool { return d.mayLackKeys }
