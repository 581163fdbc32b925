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
	"github.com/tallystick/tallystick/node/nodehome"
)

// damage is a database that cannot be read.
type damage struct {
	database
	err error
}

// database is one of a node's, and how it comes back.
type database struct {
	path   string // within data
	needed bool   // the node cannot rebuild it if it is missing
	remedy string
}

const (
	joinAgain = "move data/ away except priv_validator_*.json, and `tally join` fetches the ledger from the node's peers; or `tally restore` a backup"
	// readFor is how long each database is read: large ones are not read to their end.
	readFor = 5 * time.Second
)

var databases = []database{
	{"blockstore.db", true, joinAgain},
	{"state.db", true, joinAgain},
	{"evidence.db", false, "move data/evidence.db away: the node makes a new one"},
	{"ledger/state.db", false, "move data/ledger away: the node makes the state again from its blocks"},
	{"index/index.db", false, "move data/index away: the node makes it again from its blocks"},
}

// lookAtStores reads the databases of a stopped node that has run. The node may start meanwhile,
// and remove files: so what seems damaged is read again while it cannot. The error is ErrLocked
// where it has started.
func lookAtStores(home nodehome.Dir) (out []damage, err error) {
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

// read reads a database of a home for a while.
func (db database) read(home nodehome.Dir) error {
	dir := filepath.Join(home.DataDir(), filepath.FromSlash(db.path))
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) && !db.needed {
		return nil
	} else if err != nil {
		return err
	}
	return readDatabase(dir)
}

// readDatabase reads a database from its first key, for at most readFor.
func readDatabase(dir string) error {
	name := strings.TrimSuffix(filepath.Base(dir), ".db")
	return pebbledb.Inspect(name, filepath.Dir(dir), func(db *pebbledb.DB) error {
		it, err := db.Iterator(nil, nil)
		if err != nil {
			return err
		}
		defer it.Close()
		for until := time.Now().Add(readFor); it.Valid() && time.Now().Before(until); it.Next() {
			it.Value()
		}
		return it.Error()
	})
}

// damagedStores finds databases that cannot be read.
func damagedStores(e *evidence) (out []Finding) {
	for _, d := range e.stores {
		out = append(out, Finding{Severity: Failure, Problem: fmt.Sprintf("%s cannot be read: %v", filepath.Join(e.home.DataDir(), d.path), d.err),
			Cost: "the node does not start, or stops when it reads the damaged part", Remedy: d.remedy})
	}
	return out
}
