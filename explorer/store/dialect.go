package store

import (
	"database/sql"
	"strconv"
	"strings"
)

// dialect holds the column types and most of the SQL that differ between SQLite and PostgreSQL.
type dialect struct {
	name string
	// schema replaces the {placeholders} in the schema files.
	schema *strings.Replacer
	// memoColumn is the column of memos that holds the position.
	memoColumn string
	// The `match` query selects the positions of matching memos, newest first. Its parameters are the full-text
	// query, an upper bound on the position, and a limit.
	match string
	// everySegment is the format of Store.EverySegment. Its argument is the query for the last segment.
	everySegment string
	// notASCII is the format of a condition that a text column, its argument, has a character outside ASCII.
	notASCII string
	// The `insert` keywords start a statement that writes buffered rows.
	insert string
	// The `begin` statement starts a write transaction.
	begin string
	// snapshot is the isolation level at which all queries of a transaction see the same snapshot.
	snapshot sql.IsolationLevel
}

var sqlite = dialect{
	name: "sqlite",
	schema: strings.NewReplacer(
		"{clustered}", "WITHOUT ROWID",
		"{bytes}", "BLOB",
		"{zero}", "zeroblob(16)",
		"{whole}", "INTEGER", // makes the primary key an alias of the rowid
		"{memos}", "CREATE VIRTUAL TABLE memos USING fts5 (words, tokenize = \"unicode61 remove_diacritics 0 categories 'L* N* M* Co'\")",
	),
	memoColumn:   "rowid",
	match:        "SELECT rowid FROM memos WHERE memos MATCH ? AND rowid < ? ORDER BY rowid DESC LIMIT ?",
	everySegment: "segment IN (WITH RECURSIVE s (n) AS (SELECT %s UNION ALL SELECT n - 1 FROM s WHERE n > 0) SELECT n FROM s)",
	notASCII:     "length(%[1]s) < octet_length(%[1]s)",
	// An error discards the whole transaction anyway. With the default, OR ABORT, SQLite would copy every page that
	// a statement changes, so that it could undo that statement alone.
	insert:   "INSERT OR FAIL",
	begin:    "BEGIN IMMEDIATE",
	snapshot: sql.LevelDefault,
}

// matchPostgres first scans the newest memos, which finds common words quickly. If that scan finds too few
// rows, it uses the full-text index, which is slow for common words. Without this split, the planner would scan
// every memo for a rare word.
const matchPostgres = `WITH newest AS MATERIALIZED (
  SELECT position FROM (SELECT position, vector FROM memos WHERE position < $2 ORDER BY position DESC LIMIT 5000) m
  WHERE vector @@ CAST($1 AS tsquery) ORDER BY position DESC LIMIT $3)
SELECT position FROM (
  SELECT position FROM newest UNION ALL
  (SELECT position FROM memos WHERE vector @@ CAST($1 AS tsquery) AND position < $2
     AND (SELECT count(*) FROM newest) < $3 AND position <> ALL (SELECT position FROM newest)
   ORDER BY position + 0 DESC LIMIT $3)) u
ORDER BY position DESC LIMIT $3`

var postgres = dialect{
	name: "postgres",
	schema: strings.NewReplacer(
		"{clustered}", "",
		"{bytes}", "BYTEA",
		"{zero}", "decode(repeat('00', 16), 'hex')",
		"{whole}", "BIGINT",
		"{memos}", `CREATE TABLE memos (
  position BIGINT NOT NULL PRIMARY KEY,
  words    TEXT   NOT NULL,
  vector   tsvector GENERATED ALWAYS AS (array_to_tsvector(string_to_array(words, ' '))) STORED
);
CREATE INDEX memos_vector ON memos USING gin (vector)`,
	),
	memoColumn:   "position",
	match:        matchPostgres,
	everySegment: "segment = ANY (ARRAY(SELECT generate_series(0, %s)))",
	notASCII:     "%s ~ '[^[:ascii:]]'", // in a SQL_ASCII database, length counts bytes
	insert:       "INSERT",
	begin:        "BEGIN",
	snapshot:     sql.LevelRepeatableRead,
}

// bind converts ? placeholders to the database's syntax, which is $1, $2, … in PostgreSQL.
func (d *dialect) bind(query string) string {
	if d != &postgres {
		return query
	}
	parts := strings.Split(query, "?")
	for n := 1; n < len(parts); n++ {
		parts[n] = "$" + strconv.Itoa(n) + parts[n]
	}
	return strings.Join(parts, "")
}
