package store

import (
	"bytes"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// Inspect calls the `read` callback with the latest committed state in dir. It is meant for diagnostics: it
// changes nothing, takes no lock and does not verify the state against its root. It can fail if a process opens
// the store meanwhile.
func Inspect(dir string, read func(ledger.Reader) error) error {
	return pebbledb.Inspect(dbName, dir, func(db *pebbledb.DB) error { return read(rawTable{db}) })
}

// rawTable reads the latest state directly from the database.
type rawTable struct{ db dbm.DB }

// Get implements ledger.Reader.
func (t rawTable) Get(key []byte) ([]byte, error) { return t.db.Get(tableKey(key)) }

// Scan implements ledger.Reader.
func (t rawTable) Scan(prefix, after []byte, visit func(key, value []byte) bool) error {
	it, err := dbm.IteratePrefix(t.db, tableKey(prefix))
	if err != nil {
		return err
	}
	defer it.Close()
	for ; it.Valid(); it.Next() {
		if key := it.Key()[1:]; bytes.Compare(key, after) > 0 && !visit(key, it.Value()) {
			break
		}
	}
	return it.Error()
}

// Tables returns the paths of the database's tables. The store must be open.
func (s *Store) Tables() []string { return pebbledb.Tables(s.db) }
