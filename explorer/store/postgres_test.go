package store_test

import (
	"errors"
	"net/url"
	"os"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
)

// onPostgres runs a test on an empty PostgreSQL schema.
func onPostgres(t *testing.T, test func(*testing.T, explorertest.Database)) {
	t.Run("postgres", func(t *testing.T) {
		d, ok := explorertest.Postgres(t)
		if !ok {
			t.Skip("run this test with scripts/postgres")
		}
		test(t, d)
	})
}

// pooled changes d to connect through the PgBouncer that scripts/postgres starts. The database name selects the pool
// mode.
func pooled(t *testing.T, d explorertest.Database, mode string) explorertest.Database {
	t.Helper()
	u, err := url.Parse(d.Where)
	if err != nil {
		t.Fatal(err)
	}
	query := u.Query()
	query.Set("port", os.Getenv("TALLY_TEST_PGBOUNCER_PORT"))
	u.Path, u.RawQuery = "/"+mode, query.Encode()
	d.Where = u.String()
	return d
}

func writerOf(t *testing.T, s *store.Store) *store.Writer {
	t.Helper()
	w, err := s.Writer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = w.Close() })
	return w
}

// Without these TCP settings, PostgreSQL holds a crashed host's writer lock for two hours. The settings read as 0 on a
// Unix socket, so the test checks only that the session has set them.
func TestWriterSessionSetsTCPKeepalives(t *testing.T) {
	onPostgres(t, func(t *testing.T, d explorertest.Database) {
		w := writerOf(t, d.Open(t))
		for _, name := range []string{"tcp_keepalives_idle", "tcp_keepalives_interval", "tcp_keepalives_count", "tcp_user_timeout"} {
			var source string
			if err := w.QueryRow(t.Context(), "SELECT source FROM pg_settings WHERE name = ?", name).Scan(&source); err != nil || source != "session" {
				t.Errorf("%s comes from %q: %v", name, source, err)
			}
		}
	})
}

func TestPgBouncerWorksInSessionMode(t *testing.T) {
	onPostgres(t, func(t *testing.T, d explorertest.Database) {
		d = pooled(t, d, "session")
		var commit string
		if err := writerOf(t, d.Open(t)).QueryRow(t.Context(), "SHOW synchronous_commit").Scan(&commit); err != nil || commit != "off" {
			t.Errorf("synchronous_commit is %q: %v", commit, err)
		}
		if _, err := d.Open(t).Writer(t.Context()); !errors.Is(err, store.ErrBusy) {
			t.Errorf("a second writer: %v", err)
		}
	})
}

func TestPgBouncerIsRejectedInTransactionAndStatementMode(t *testing.T) {
	onPostgres(t, func(t *testing.T, d explorertest.Database) {
		for _, mode := range []string{"transaction", "statement"} {
			if _, err := store.Open(t.Context(), pooled(t, d, mode).Where); !errors.Is(err, store.ErrSharedSession) {
				t.Errorf("pool_mode = %s: %v", mode, err)
			}
		}
	})
}
