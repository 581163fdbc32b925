package web

import (
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io/fs"
	"net/http"
	"path"
	"strings"
)

//go:embed static
var static embed.FS

// The files type holds the static files. Their URLs contain a content hash, so browsers can cache them
// indefinitely and never use a stale version.
type files struct {
	named   map[string]string // maps a file name to its URL path
	content map[string][]byte // keyed by the last element of the URL path
}

var fileTypes = map[string]string{".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml"}

// loadFiles reads the embedded files. Their URL paths start with root, the explorer's base path.
func loadFiles(root string) *files {
	f := &files{map[string]string{}, map[string][]byte{}}
	entries, err := fs.ReadDir(static, "static")
	if err != nil {
		panic("web: " + err.Error()) // the files are embedded in the binary
	}
	for _, e := range entries {
		b, err := static.ReadFile("static/" + e.Name())
		if err != nil {
			panic("web: " + err.Error())
		}
		sum := sha256.Sum256(b)
		extension := path.Ext(e.Name())
		name := strings.TrimSuffix(e.Name(), extension) + "." + hex.EncodeToString(sum[:6]) + extension
		f.named[e.Name()], f.content[name] = root+"/static/"+name, b
	}
	return f
}

// StaticFiles lets another site use the explorer's styles. It returns the function that gives a file's URL path, and
// the handler for the pattern /static/{name}.
func StaticFiles() (pathOf func(name string) string, serve http.HandlerFunc) {
	f := loadFiles("")
	return f.path, f.serve
}

// path returns a file's URL path.
func (f *files) path(name string) string {
	p, ok := f.named[name]
	if !ok {
		panic("web: unknown static file " + name)
	}
	return p
}

func (f *files) serve(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	if current, ok := f.named[name]; ok && path.Ext(name) == ".js" { // a module imports another by its plain name
		http.Redirect(w, r, current, http.StatusFound)
		return
	}
	b, ok := f.content[name]
	if !ok {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", fileTypes[path.Ext(name)])
	w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
	w.Write(b)
}
