package explorertest

import (
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/hex"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/tallystick/tallystick/explorer/store"
)

// PostgresVariable is the environment variable that holds the URL of a PostgreSQL database for
// tests. scripts/postgres sets it.
const PostgresVariable = "TALLY_TEST_POSTGRES"

// PostgresAlone reports whether TALLY_TEST_POSTGRES_ALONE is set. If so, tests skip SQLite, which
// an earlier run has covered.
func PostgresAlone() bool { return os.Getenv("TALLY_TEST_POSTGRES_ALONE") != "" }

// Database is an empty test database. It can be opened several times.
type Database struct {
	Kind  string
	Where string // the argument of store.Open
}

// Open opens the database until the end of the test.
func (d Database) Open(t testing.TB) *store.Store {
	t.Helper()
	s, err := store.Open(t.Context(), d.Where)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// Exec runs SQL as another program would, without the write lock and whatever the schema.
func (d Database) Exec(t testing.TB, statement string) {
	t.Helper()
	if d.Kind == "postgres" {
		execute(t, d.Where, statement)
		return
	}
	db, err := sql.Open("sqlite", d.Where+"?_pragma=busy_timeout(600000)")
	if err == nil {
		_, err = db.ExecContext(t.Context(), statement)
		db.Close()
	}
	if err != nil {
		t.Fatalf("%s: %v", statement, err)
	}
}

// LaterMigration is the statement with which a later release records its migration.
const LaterMigration = "INSERT INTO goose_db_version (version_id, is_applied) VALUES (900, true)"

// SQLite returns a new SQLite database.
func SQLite(t testing.TB) Database {
	return Database{"sqlite", filepath.Join(t.TempDir(), "explorer.db")}
}

// Postgres creates a schema in the database that PostgresVariable names. ok is false if the
// variable is not set.
func Postgres(t testing.TB) (d Database, ok bool) {
	t.Helper()
	where := os.Getenv(PostgresVariable)
	if where == "" {
		return d, false
	}
	u, err := url.Parse(where)
	if err != nil {
		t.Fatal(err)
	}
	var random [6]byte
	rand.Read(random[:])
	schema := "test_" + hex.EncodeToString(random[:])
	execute(t, where, "CREATE SCHEMA "+schema)
	t.Cleanup(func() { execute(t, where, "DROP SCHEMA "+schema+" CASCADE") })
	q := u.Query()
	q.Set("search_path", schema)
	u.RawQuery = q.Encode()
	return patient(u), true
}

// NewPostgresDatabase creates a database with an encoding on the server that PostgresVariable names, or skips the test.
// The database has the same name as its owner, a new role without special privileges. d connects as the administrator.
func NewPostgresDatabase(t testing.TB, encoding string) (d Database, name string) {
	t.Helper()
	where := os.Getenv(PostgresVariable)
	if where == "" {
		t.Skip(PostgresVariable + " is not set: scripts/postgres starts a database and sets it")
	}
	u, err := url.Parse(where)
	if err != nil {
		t.Fatal(err)
	}
	name = "test_" + strings.ToLower(rand.Text())
	execute(t, where, "CREATE ROLE "+name+" LOGIN")
	t.Cleanup(func() { execute(t, where, "DROP ROLE "+name) })
	execute(t, where, fmt.Sprintf("CREATE DATABASE %s OWNER %[1]s TEMPLATE template0 ENCODING '%s' LC_COLLATE 'C' LC_CTYPE 'C'", name, encoding))
	t.Cleanup(func() { execute(t, where, "DROP DATABASE "+name+" WITH (FORCE)") })
	u.Path = "/" + name
	return patient(u), name
}

// patient returns the database at a URL, without the time limits that a stalled test machine could exceed.
func patient(u *url.URL) Database {
	q := u.Query()
	q.Set("statement_timeout", "0")
	q.Set("connect_timeout", "600")
	u.RawQuery = q.Encode()
	return Database{"postgres", u.String()}
}

func execute(t testing.TB, where, statement string) {
	t.Helper()
	ctx := context.Background() // t.Context is already cancelled during cleanup
	conn, err := pgx.Connect(ctx, where)
	if err == nil {
		_, err = conn.Exec(ctx, statement)
		conn.Close(ctx)
	}
	if err != nil {
		t.Fatal(fmt.Errorf("%s: %w", statement, err))
	}
}

// Each runs a test on an empty database of each kind.
func Each(t *testing.T, test func(*testing.T, Database)) {
	if !PostgresAlone() {
		t.Run("sqlite", func(t *testing.T) { test(t, SQLite(t)) })
	}
	t.Run("postgres", func(t *testing.T) {
		d, ok := Postgres(t)
		if !ok {
			t.Skip(PostgresVariable + " is not set: scripts/postgres starts a database and sets it")
		}
		test(t, d)
	})
}
