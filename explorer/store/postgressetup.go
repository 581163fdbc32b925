package store

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/jackc/pgx/v5"
)

// defaultToUTF8 declares the encoding of the explorer's text, unless the URL or $PGOPTIONS has chosen one. PostgreSQL
// would otherwise assume the database's encoding.
func defaultToUTF8(config *pgx.ConnConfig) {
	options := strings.ReplaceAll(strings.ToLower(config.RuntimeParams["options"]), "-", "_") // as PostgreSQL reads names
	if config.RuntimeParams["client_encoding"] == "" && !strings.Contains(options, "client_encoding=") {
		config.RuntimeParams["client_encoding"] = "UTF8"
	}
}

// warnAboutSetup logs the properties of a PostgreSQL database that can stop indexing later. They are not errors,
// because a chain may never have a block that they affect.
func (s *Store) warnAboutSetup(ctx context.Context, logger *slog.Logger) {
	const query = `SELECT current_setting('server_encoding'), current_setting('client_encoding'),
  has_database_privilege(current_database(), 'TEMPORARY'), quote_ident(current_database()), quote_ident(current_user)`
	var encoding, clientEncoding, database, role string
	var temporary bool
	if err := s.QueryRow(ctx, query).Scan(&encoding, &clientEncoding, &temporary, &database, &role); err != nil {
		logger.Warn("cannot check the encoding and privileges of the explorer's database", "err", err)
		return
	}
	if !keepsUTF8(encoding) {
		logger.Warn("the explorer's database is not in UTF8, so indexing will stop at the first character that its encoding lacks: "+
			"create a new database, and index into it", "encoding", encoding,
			"sql", fmt.Sprintf("CREATE DATABASE explorer_utf8 OWNER %s TEMPLATE template0 ENCODING 'UTF8' LC_COLLATE 'C' LC_CTYPE 'C'", role))
	}
	if !keepsUTF8(clientEncoding) {
		logger.Warn("the explorer sends UTF8, so another client_encoding can garble text or stop indexing: "+
			"remove it from the database URL and $PGOPTIONS, and rebuild the index if it was written with this setting", "client_encoding", clientEncoding)
	}
	if !temporary {
		logger.Warn("the explorer's role may not create temporary tables, so indexing will stop at the first large batch of blocks: "+
			"grant the privilege as the database's owner", "sql", fmt.Sprintf("GRANT TEMPORARY ON DATABASE %s TO %s", database, role))
	}
}

// keepsUTF8 reports whether PostgreSQL leaves UTF-8 text unchanged in an encoding. SQL_ASCII means no conversion.
func keepsUTF8(encoding string) bool { return encoding == "UTF8" || encoding == "SQL_ASCII" }
