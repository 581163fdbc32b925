package store

import (
	"path/filepath"
	"testing"
)

// SQLite must sort in the database's directory. A table may not fit in memory, and a container may have no other
// writable directory.
func TestSQLiteMigrationsUseTempFilesInTheDatabaseDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "it's here")
	s := &Store{}
	if err := s.openSQLite(filepath.Join(dir, "explorer.db")); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	defer s.steps.Close()
	const inFiles = 1
	var store int
	var where string
	if err := s.steps.QueryRowContext(t.Context(), "PRAGMA temp_store").Scan(&store); err != nil || store != inFiles {
		t.Errorf("temp_store is %d, %v", store, err)
	}
	if err := s.steps.QueryRowContext(t.Context(), "PRAGMA temp_store_directory").Scan(&where); err != nil || where != dir {
		t.Errorf("they lie in %q, %v", where, err)
	}
}
