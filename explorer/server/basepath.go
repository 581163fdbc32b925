package server

import (
	"net/http"
	"path"
	"strings"
)

// withoutBasePath returns r with a path relative to the explorer's root. It accepts paths with and without the
// base path, because a proxy may or may not remove it. It also cleans the path, because http.ServeMux would
// otherwise redirect to the clean path without the base path.
func withoutBasePath(r *http.Request, base string) *http.Request {
	if base == "" {
		return r
	}
	relative := path.Clean("/" + r.URL.Path)
	if rest, ok := strings.CutPrefix(relative+"/", base+"/"); ok {
		relative = path.Clean("/" + rest)
	}
	r = r.Clone(r.Context())
	r.URL.Path, r.URL.RawPath = relative, ""
	return r
}
