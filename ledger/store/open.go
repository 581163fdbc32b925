package store

import (
	"errors"
	"fmt"
	"hash/maphash"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/dirlock"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// dbName names the database in a store's directory. cosmos-db's suffix is added.
const dbName = "state"

// memoryBufferBytes is the memtable size of an in-memory store.
const memoryBufferBytes = 4 << 20

// remedy is the advice in errors about a damaged store.
const remedy = "move the directory aside and start the node, which rebuilds the state from its blocks"

// withRemedy adds the remedy to the error of a read, unless the system refused the read for a reason other than a disk fault.
func withRemedy(err error) error {
	_, damaged := errors.AsType[*pebbledb.FailedError](err)
	if _, system := errors.AsType[syscall.Errno](err); system && !damaged {
		return err
	}
	return fmt.Errorf("%w: %s", err, remedy)
}

// openPebble opens a store's database. The store relies on its atomic batches, durable
// WriteSync and snapshot iterators.
func openPebble(dir string, bufferBytes int64) (dbm.DB, error) {
	return pebbledb.Open(dbName, dir, bufferBytes)
}

// HasOldFormat reports whether Open would raise the Pebble format of the store in dir.
func HasOldFormat(dir string) bool { return pebbledb.HasOldFormat(dbName, dir) }

// CheckCompatible fails if the store in dir has an unsupported format or belongs to another network. It changes nothing.
func CheckCompatible(dir string, network *ledger.Network) error {
	return pebbledb.Inspect(dbName, dir, func(db *pebbledb.DB) error {
		raw, err := db.Get([]byte{diskHead})
		if raw == nil {
			return err
		}
		if _, err := decodeHead(raw); err != nil {
			return err
		}
		stored, err := ledger.ReadNetwork(rawTable{db})
		if err != nil {
			return withRemedy(err)
		}
		if stored.Hash != network.Hash {
			return fmt.Errorf("it belongs to another network, %q: use a separate directory for each network", stored.ID)
		}
		return nil
	})
}

// Open opens the store in dir, creating it if dir is missing or empty. It reads the whole table
// to build the tree, which takes a few microseconds per key.
//
// It returns ErrLocked if any process, including this one, has the store open. It also fails,
// without changing the state, if dir is not a store, is damaged, has another format, or does not
// match its committed root.
func Open(dir string, o Options) (*Store, error) {
	s, err := open(dir, o.withDefaults(), (*Store).load)
	if err != nil {
		return nil, fmt.Errorf("open store %s: %w", dir, err)
	}
	return s, nil
}

// open locks and opens the database, and calls `load` to read it.
func open(dir string, o Options, load func(*Store) error) (*Store, error) {
	if o.CacheBytes < 0 || o.ProvableHeights < 0 || o.ProvablePeriod < 0 {
		return nil, errors.New("options must not be negative")
	}
	if err := atomicfile.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := checkNames(dir); err != nil {
		return nil, err
	}
	unlock, err := dirlock.Lock(dir)
	if err != nil {
		return nil, err
	}
	s := &Store{dir: dir, o: o, unlock: unlock, seed: maphash.MakeSeed(), cache: newCache(o.CacheBytes), undos: undoMemory{limit: undoMemoryBytes}}
	if s.db, err = o.openDB(dir); err != nil {
		if _, damaged := errors.AsType[*pebbledb.FailedError](err); damaged {
			err = fmt.Errorf("%w: %s", err, remedy)
		}
		return nil, errors.Join(err, unlock())
	}
	if err := load(s); err != nil {
		return nil, errors.Join(err, s.db.Close(), unlock())
	}
	if db, ok := s.db.(*pebbledb.DB); ok && o.Failed != nil {
		db.OnFailure(o.Failed)
	}
	return s, nil
}

// OpenInMemory creates a temporary store that holds all values in memory, for replaying blocks.
func OpenInMemory(o Options) (*Store, error) {
	o = o.withDefaults()
	s := &Store{
		dir:    "in memory",
		o:      o,
		unlock: func() error { return nil },
		seed:   maphash.MakeSeed(),
		cache:  newCache(o.CacheBytes),
		undos:  undoMemory{limit: undoMemoryBytes},
	}
	var err error
	if s.db, err = pebbledb.OpenInMemory(memoryBufferBytes); err != nil {
		return nil, fmt.Errorf("open a store in memory: %w", err)
	}
	if err := s.load(); err != nil {
		return nil, errors.Join(err, s.db.Close())
	}
	return s, nil
}

// Lock prevents any process from opening the store in dir, which must exist, until the returned function is
// called. It returns ErrLocked if the store is open.
func Lock(dir string) (unlock func() error, err error) {
	unlock, err = dirlock.Lock(dir)
	if err != nil {
		return nil, fmt.Errorf("store %s: %w", dir, err)
	}
	return unlock, nil
}

// checkNames rejects a directory that has other files but no database, before anything is written there.
func checkNames(dir string) error {
	_, err := os.Stat(filepath.Join(dir, dbName+dbm.DBFileSuffix))
	if errors.Is(err, fs.ErrNotExist) {
		return checkEmpty(dir)
	}
	return err
}

// checkEmpty rejects a directory that contains anything except the lock file.
func checkEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.Name() != dirlock.FileName {
			return fmt.Errorf("the directory is not a store and is not empty: it contains %q; use an empty or new directory", e.Name())
		}
	}
	return nil
}
