package doctor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// damage is a database that cannot be read.
type damage struct {
	database
	err error
}

// database describes one of a node's databases and how to recover it.
type database struct {
	path   string // relative to the data directory
	needed bool   // the node cannot rebuild it if it is missing
	remedy string
}

const (
	recoverData = "move everything in data/ aside except priv_validator_*.json, then run `tally join` to recover from peers or `tally restore` to restore a backup"
	// scanLimit limits the time spent reading each database, so a large database is only partly checked.
	scanLimit = 5 * time.Second
)

var databases = []database{
	{"blockstore.db", true, recoverData},
	{"state.db", true, recoverData},
	{"evidence.db", false, "move data/evidence.db aside and start the node, which creates a new one"},
	{"ledger/state.db", false, "move data/ledger aside and start the node, which rebuilds the state from its blocks"},
	{"index/index.db", false, "move data/index aside and start the node, which rebuilds the index from its blocks"},
}

// inspectStores returns the damaged databases of a stopped node. The node could start at any time and
// delete files, so a failed read is repeated under the directory's lock. The error is store.ErrLocked if
// the node has started.
func inspectStores(home nodehome.Dir) (out []damage, err error) {
	for _, db := range databases {
		if db.read(home) == nil {
			continue
		}
		unlock, err := store.Lock(home.LedgerDir())
		if err != nil {
			return nil, err
		}
		if err := db.read(home); err != nil {
			out = append(out, damage{db, err})
		}
		if err := unlock(); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// read scans the database from its first key, for at most scanLimit.
func (db database) read(home nodehome.Dir) error {
	dir := filepath.Join(home.DataDir(), filepath.FromSlash(db.path))
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) && !db.needed {
		return nil
	} else if err != nil {
		return err
	}
	name := strings.TrimSuffix(filepath.Base(dir), ".db")
	return pebbledb.Inspect(name, filepath.Dir(dir), func(db *pebbledb.DB) error {
		it, err := db.Iterator(nil, nil)
		if err != nil {
			return err
		}
		defer it.Close()
		for until := time.Now().Add(scanLimit); it.Valid() && time.Now().Before(until); it.Next() {
			it.Value()
		}
		return it.Error()
	})
}

// damagedStores finds databases that cannot be read.
func damagedStores(e *evidence) (out []Finding) {
	for _, d := range e.stores {
		out = append(out, Finding{Severity: Failure, Problem: fmt.Sprintf("%s cannot be read: %v", filepath.Join(e.home.DataDir(), d.path), d.err),
			Cost: "the node cannot start, or stops when it reads the damaged part", Remedy: d.remedy})
	}
	return out
}
