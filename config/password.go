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
		if credentials, server, ok := strings.CutLast(rest, "@"); ok {
			if user, _, has := strings.Cut(credentials, ":"); has {
				rest = user + ":" + hidden + "@" + server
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
