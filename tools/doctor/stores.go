package doctor

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/backupcheck"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/storage/scrub"
)

// damage is a database that cannot be read.
type damage struct {
	database
	err error
}

// database is one of a node's databases.
type database struct {
	path   string // relative to the data directory
	needed bool   // the node cannot rebuild it if it is missing
}

// scanLimit limits the time spent reading each database, so a large database is only partly checked.
const scanLimit = 5 * time.Second

var databases = []database{{"blockstore.db", true}, {"state.db", true}, {"evidence.db", false}, {"ledger/state.db", false}, {"index/index.db", false}}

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
		failure := db.read(home)
		if err := unlock(); err != nil {
			return nil, err
		}
		if disk.Exhausted(failure) {
			return nil, failure
		}
		if failure != nil {
			out = append(out, damage{db, failure})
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
		until := time.Now().Add(scanLimit)
		return backupcheck.ReadAll(db.Iterator, func() bool { return time.Now().Before(until) })
	})
}

// damagedStores finds databases that cannot be read, and the files that failed the node's background verification.
func damagedStores(e *evidence) (out []Finding) {
	for _, d := range e.stores {
		out = append(out, Finding{Severity: Failure, Problem: fmt.Sprintf("%s cannot be read: %v", filepath.Join(e.home.DataDir(), d.path), d.err),
			Cost: "the node cannot start, or stops when it reads the damaged part", Remedy: datadir.Remedy(e.home, filepath.Join(e.home.DataDir(), d.path))})
	}
	found := scrub.Load(e.home).Damaged
	for _, name := range slices.Sorted(maps.Keys(found)) {
		file := filepath.Join(e.home.DataDir(), name)
		if _, err := os.Stat(file); e.running || !errors.Is(err, fs.ErrNotExist) { // otherwise it has been moved aside
			out = append(out, Finding{Severity: Failure, Problem: fmt.Sprintf("the node has found that %s is damaged: %s", file, found[name]),
				Cost: "the node, a backup or a joining peer fails when it needs the damaged part", Remedy: scrub.Remedy(e.home, name)})
		}
	}
	return out
}
