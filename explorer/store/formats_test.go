package store_test

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
)

// The tables, primary keys and schema version in docs/reference/formats.md must match both SQLite and PostgreSQL. The document's
// example queries must run on SQLite.
func TestDocumentedExplorerSchemaMatchesTheDatabase(t *testing.T) {
	text, err := os.ReadFile("../../docs/reference/formats.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, ok := strings.Cut(string(text), "\n## The explorer's tables\n")
	if !ok {
		t.Fatal("docs/reference/formats.md has no section about the explorer's tables")
	}
	section, _, _ = strings.Cut(section, "\n## ")
	listed := map[string]string{}
	for _, row := range regexp.MustCompile("(?m)^\\| `(\\w+)` \\| ([^|]+) \\| [^|]+ \\|$").FindAllStringSubmatch(section, -1) {
		if _, twice := listed[row[1]]; twice {
			t.Errorf("%s is listed twice", row[1])
		}
		listed[row[1]] = strings.ReplaceAll(row[2], "`", "")
	}
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db := d.Open(t)
		var version int64
		if err := db.QueryRow(t.Context(), "SELECT max(version_id) FROM goose_db_version").Scan(&version); err != nil {
			t.Fatal(err)
		}
		if format := fmt.Sprintf("format %d:", version); !strings.Contains(section, format) {
			t.Errorf("docs/reference/formats.md does not say %q", format)
		}
		there := keysOf(t, db)
		for _, name := range slices.Sorted(maps.Keys(there)) {
			if listed[name] != there[name] {
				t.Errorf("%s has the key (%s), and in docs/reference/formats.md (%s)", name, there[name], listed[name])
			}
		}
		for name := range listed {
			if _, ok := there[name]; !ok {
				t.Errorf("docs/reference/formats.md has a table %s, which is not there", name)
			}
		}
		if d.Kind == "sqlite" {
			examples := regexp.MustCompile(`(?m)^    SELECT [^;]+`).FindAllString(section, -1)
			if len(examples) == 0 {
				t.Error("docs/reference/formats.md has no examples")
			}
			for _, example := range examples {
				rows, err := db.Query(t.Context(), example)
				if err != nil {
					t.Fatalf("%s: %v", example, err)
				}
				rows.Close()
			}
		}
	})
}

// keysOf reads each table's primary key from the database's system catalogue.
func keysOf(t *testing.T, db *store.Store) map[string]string {
	t.Helper()
	query := `SELECT m.name, c.name FROM sqlite_master m JOIN pragma_table_info(m.name) c ON c.pk > 0
		WHERE m.type = 'table' AND m.name NOT LIKE 'sqlite_%' AND m.name NOT LIKE 'memos_%' ORDER BY m.name, c.pk`
	out := map[string]string{"memos": "position"} // hard-coded, because SQLite virtual tables declare no primary key
	if db.Kind() == "postgres" {
		delete(out, "memos")
		query = `SELECT c.relname, a.attname FROM pg_index i JOIN pg_class c ON c.oid = i.indrelid
			JOIN pg_namespace s ON s.oid = c.relnamespace AND s.nspname = current_schema()
			CROSS JOIN LATERAL unnest(i.indkey) WITH ORDINALITY k (n, place)
			JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = k.n WHERE i.indisprimary ORDER BY c.relname, k.place`
	}
	rows, err := db.Query(t.Context(), query)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	for rows.Next() {
		var table, column string
		if err := rows.Scan(&table, &column); err != nil {
			t.Fatal(err)
		}
		if table == "goose_db_version" {
			continue
		}
		if out[table] != "" {
			column = out[table] + ", " + column
		}
		out[table] = column
	}
	if err := rows.Err(); err != nil {
		t.Fatal(err)
	}
	return out
}
