package store

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/tallystick/tallystick/internal/textfile"
)

// parsePostgresURL parses a URL, and reports whether verifyByDefault has changed the result. It first checks the TLS
// files that the URL or the environment names, because pgx reads them without a size limit.
func parsePostgresURL(where string) (config *pgx.ConnConfig, verifiesByDefault bool, err error) {
	_, query, _ := strings.Cut(where, "?")
	values, _ := url.ParseQuery(query) // pgx reports an invalid URL
	for _, name := range []string{"sslrootcert", "sslcert", "sslkey"} {
		if err := textfile.CheckSize(cmp.Or(values.Get(name), os.Getenv("PG"+strings.ToUpper(name)))); err != nil {
			return nil, false, fmt.Errorf("%s: %w", name, err)
		}
	}
	config, err = pgx.ParseConfig(where)
	if err == nil {
		return config, verifyByDefault(config, values), nil
	}
	// pgx's errors repeat the URL, and cannot always find the password in an invalid one.
	if cause := errors.Unwrap(err); cause != nil && strings.Contains(err.Error(), "`: failed to configure TLS") {
		return nil, false, fmt.Errorf("configure TLS for PostgreSQL: %w", cause)
	}
	return nil, false, errors.New("the PostgreSQL URL or a PG environment variable is invalid: check the port and the parameters, " +
		"and percent-encode the password")
}
