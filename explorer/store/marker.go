package store

import (
	"path/filepath"

	"github.com/tallystick/tallystick/rpc/apikey"
)

// KeysMarker returns the record of whether a standalone explorer on this database has required API keys. With
// SQLite it is a file that survives `rm explorer.db*`. Do not use the marker while a Writer is open.
func (s *Store) KeysMarker() apikey.Marker {
	if s.file == "" {
		return markerTable{s}
	}
	return apikey.MarkerFile(filepath.Join(filepath.Dir(s.file), "keys-required-"+filepath.Base(s.file)+".txt"))
}

// markerTable is an empty PostgreSQL table, because the explorer may have no disk. It is not part of the
// migrations, so earlier releases can still open the database.
type markerTable struct{ s *Store }

func (m markerTable) Exists() (exists bool) {
	return m.s.write.QueryRow("SELECT to_regclass('keys_required') IS NOT NULL").Scan(&exists) != nil || exists
}

func (m markerTable) Set(exists bool) error {
	statement := "DROP TABLE IF EXISTS keys_required"
	if exists {
		statement = "CREATE TABLE IF NOT EXISTS keys_required ()"
	}
	_, err := m.s.write.Exec("SET LOCAL synchronous_commit = on; " + statement) // one implicit transaction
	return err
}
