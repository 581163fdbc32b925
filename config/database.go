package config

import (
	"regexp"
	"strings"

	"github.com/tallystick/tallystick/internal/localpath"
)

// IsPostgresURL reports whether the explorer's database is on a PostgreSQL server. Otherwise it is an SQLite file.
func IsPostgresURL(database string) bool {
	return strings.HasPrefix(database, "postgres://") || strings.HasPrefix(database, "postgresql://")
}

// CheckDatabase returns an error unless database is a local path, relative to base, or an unambiguous PostgreSQL URL.
// The error is that of localpath.Check, so it omits the value.
func CheckDatabase(base, database string) error {
	if err := checkConnectionString(database); err != nil || IsPostgresURL(database) {
		return err
	}
	return localpath.Check(base, database)
}

// otherConnectionString matches keywords (host=db), JDBC and quoted URLs, and URLs without a scheme.
var otherConnectionString = regexp.MustCompile(`^[^/]*[:=]|://`)

// checkConnectionString rejects the values in which a password cannot be found, and therefore cannot be hidden.
func checkConnectionString(database string) error {
	switch {
	case IsPostgresURL(database) && isAmbiguousURL(database):
		return &localpath.Error{
			Problem: "has a special character that is not percent-encoded, so part of a password could be read as another part of the URL",
			Remedy:  "in a user name, password or database name, write @ as %40, / as %2F and & as %26, or put the password in $PGPASSWORD",
		}
	case !IsPostgresURL(database) && !localpath.IsExplicit(database) && otherConnectionString.MatchString(database):
		return &localpath.Error{
			Problem: "looks like a connection string, but does not start with postgres://",
			Remedy: "write postgres://user@host/name, without quotes; if your index is in an SQLite file of that very name, " +
				"rename the file, or put ./ before the name",
		}
	}
	return nil
}

// passwordKeyword matches a password that follows a URL as a keyword. Other spaces are valid, as in options=-c name=value.
var passwordKeyword = regexp.MustCompile(`(?i)[\s;]\w*password\s*=`)

// isAmbiguousURL splits a URL as PostgreSQL's clients do: the credentials end at the first @ that precedes every slash.
// Another @ is unambiguous only in the value of a parameter that follows the path.
func isAmbiguousURL(url string) bool {
	_, rest, _ := strings.Cut(url, "://")
	if i := strings.IndexAny(rest, "@/"); i >= 0 && rest[i] == '@' {
		if _, query, _ := strings.Cut(rest[:i], "?"); strings.Contains(query, "password=") {
			return true
		}
		rest = rest[i+1:]
	}
	location, query, _ := strings.Cut(rest, "?")
	if passwordKeyword.MatchString(rest) || strings.Contains(location, "@") || strings.Contains(location, "password=") ||
		strings.Contains(query, "@") && !strings.Contains(location, "/") {
		return true
	}
	for parameter := range strings.SplitSeq(query, "&") {
		if name, _, hasValue := strings.Cut(parameter, "="); strings.Contains(name, "@") || name != "" && !hasValue {
			return true
		}
	}
	return false
}

// database defines a database setting, whose password is hidden in errors and in the result of Show. The file keeps
// the password. A value that CheckDatabase rejects is valid, but unsafe.
func database(name, doc string, field *string) setting {
	s := text(name, "", doc, "an empty string, a path or a URL", field, plainPath)
	s.show = func() string {
		if checkConnectionString(*field) != nil {
			return tomlString(hidden)
		}
		return tomlString(WithoutPassword(*field))
	}
	s.check = func() error {
		if !plainPath(*field) {
			return wrong(hidden, s.form)
		}
		return nil
	}
	return s
}
