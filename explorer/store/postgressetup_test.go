package store_test

import (
	"encoding/json"
	"log/slog"
	"net/url"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
)

// openLogged opens a database until the end of the test, and returns the JSON log of doing so.
func openLogged(t *testing.T, where string) (*store.Store, string) {
	t.Helper()
	var log strings.Builder
	s, err := store.OpenWith(t.Context(), where, store.MigrationOptions{Logger: slog.New(slog.NewJSONHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s, log.String()
}

// remedyIn returns the statement that a log's only warning recommends.
func remedyIn(t *testing.T, log string) string {
	t.Helper()
	var warning struct{ Level, SQL string }
	if err := json.Unmarshal([]byte(log), &warning); err != nil || warning.Level != "WARN" || warning.SQL == "" {
		t.Fatalf("want one warning with a statement, got %q", log)
	}
	return warning.SQL
}

func TestSQLASCIIDatabaseOpensWithoutAWarning(t *testing.T) {
	t.Run("postgres", func(t *testing.T) {
		d, name := explorertest.NewPostgresDatabase(t, "SQL_ASCII")
		for _, where := range []string{d.Where, pooled(t, d, name).Where} {
			s, log := openLogged(t, where)
			var encoding string
			if err := s.QueryRow(t.Context(), "SHOW client_encoding").Scan(&encoding); err != nil || encoding != "UTF8" || log != "" {
				t.Errorf("%s: client_encoding is %q: %v; log: %s", where, encoding, err, log)
			}
		}
	})
}

func TestChosenClientEncodingIsKeptWithAWarning(t *testing.T) {
	onPostgres(t, func(t *testing.T, d explorertest.Database) {
		for parameter, options := range map[string]string{"&client_encoding=LATIN1": "", "": "--client-encoding=LATIN1"} {
			t.Setenv("PGOPTIONS", options)
			if _, log := openLogged(t, d.Where+parameter); !strings.Contains(log, `"client_encoding":"LATIN1"`) {
				t.Errorf("with %s%s, the log is %q", parameter, options, log)
			}
		}
	})
}

func TestWarningsAboutEncodingAndPrivilegesHaveRemediesThatWork(t *testing.T) {
	t.Run("postgres", func(t *testing.T) {
		admin, name := explorertest.NewPostgresDatabase(t, "LATIN1")
		u, err := url.Parse(admin.Where)
		if err != nil {
			t.Fatal(err)
		}
		u.User = url.User(name)
		check := func(statement string, works bool) (log string) {
			t.Helper()
			s, log := openLogged(t, u.String())
			defer s.Close()
			w := writerOf(t, s)
			defer w.Close()
			if err := w.Exec(t.Context(), statement); (err == nil) != works || (log == "") != works {
				t.Fatalf("%s: %v; log: %s", statement, err, log)
			}
			return log
		}

		const needsUTF8 = "SELECT '€'"
		admin.Exec(t, strings.Replace(remedyIn(t, check(needsUTF8, false)), "explorer_utf8", name+"_utf8", 1))
		t.Cleanup(func() { admin.Exec(t, "DROP DATABASE "+name+"_utf8 WITH (FORCE)") })
		u.Path += "_utf8"
		check(needsUTF8, true)

		const needsTemporary = "CREATE TEMPORARY TABLE scratch ()"
		admin.Exec(t, "REVOKE TEMPORARY ON DATABASE "+name+"_utf8 FROM PUBLIC, "+name)
		admin.Exec(t, remedyIn(t, check(needsTemporary, false)))
		check(needsTemporary, true)
	})
}
