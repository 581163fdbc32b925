package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// An explorer loses the write lock whenever indexing fails, so another release can migrate an open database. A restore
// or a failover can also undo a migration. Every Writer therefore checks the version once it has the lock, and every
// read checks it afterwards. A check inside the read's snapshot would not suffice: PostgreSQL shows an old snapshot the
// old version, but no rows in a table that a migration has since replaced.

// ErrSchemaChanged means that an open database no longer has this release's schema.
var ErrSchemaChanged = errors.New("the database's schema has changed since the explorer started")

const versionQuery = "SELECT max(version_id) FROM goose_db_version"

// CheckSchema returns ErrSchemaChanged if the results of earlier calls to Query and QueryRow must not be used.
func (s *Store) CheckSchema(ctx context.Context) error {
	return s.checkVersion(s.QueryRow(ctx, versionQuery))
}

// checkVersion checks the result of versionQuery.
func (s *Store) checkVersion(row *sql.Row) error {
	var version int64
	switch err := row.Scan(&version); {
	case err != nil:
		return fmt.Errorf("read the schema version: %w", err)
	case version > s.version:
		return fmt.Errorf("%w, from version %d to %d: use the newer release or another database", ErrSchemaChanged, s.version, version)
	case version < s.version:
		return fmt.Errorf("%w, from version %d to %d: restart the explorer to migrate it", ErrSchemaChanged, s.version, version)
	}
	return nil
}
