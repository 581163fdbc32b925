package config

import (
	"net/url"
	"strings"
)

// hidden replaces a password.
const hidden = "…"

// WithoutPassword returns a database path or URL with each password replaced by …, for display,
// logging and comparison. If the URL is malformed, it errs on the side of hiding too much.
func WithoutPassword(dsn string) string {
	scheme, rest, ok := strings.Cut(dsn, "://")
	if !ok {
		return dsn
	}
	if u, err := url.Parse(dsn); err != nil || u.User != nil {
		if at := strings.LastIndexByte(rest, '@'); at >= 0 {
			if user, _, has := strings.Cut(rest[:at], ":"); has {
				rest = user + ":" + hidden + rest[at:]
			}
		}
	}
	before, query, ok := strings.Cut(rest, "?")
	if !ok {
		return scheme + "://" + rest
	}
	pairs := strings.Split(query, "&")
	for i, pair := range pairs {
		name, _, _ := strings.Cut(pair, "=")
		if decoded, err := url.QueryUnescape(name); err != nil || strings.HasSuffix(strings.ToLower(decoded), "password") {
			pairs[i] = name + "=" + hidden
		}
	}
	return scheme + "://" + before + "?" + strings.Join(pairs, "&")
}

// database defines a database setting, whose password is hidden in errors and in the result of Show. The file keeps
// the password.
func database(name, doc string, field *string) setting {
	define := func(field *string) setting {
		return text(name, "", doc, "an empty string, a path or a URL", field, optional(goodDatabase))
	}
	s := define(field)
	s.show = func() string { return tomlString(WithoutPassword(*field)) }
	s.check = func() error {
		if define(field).check() != nil {
			return define(new(WithoutPassword(*field))).check()
		}
		return nil
	}
	return s
}
