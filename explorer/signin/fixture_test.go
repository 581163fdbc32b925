package signin

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/rpc/apikey"
)

const statusPath = api.Prefix + "/status"

// secretOf returns the secret of the test key with the given name.
func secretOf(name string) string { return apikey.Prefix + apikey.HashOf(name).String()[:43] }

func bearer(name string) []string { return []string{"Authorization", "Bearer " + secretOf(name)} }

func testKey(name string) apikey.Key {
	return apikey.Key{Name: name, Scopes: apikey.Read, Hash: apikey.HashOf(secretOf(name))}
}

// protected is a gate under test.
type protected struct {
	*Gate
	o   Options
	t   *testing.T
	log *bytes.Buffer
}

// newGate returns a gate that accepts the given API keys.
func newGate(t *testing.T, o Options, keys ...apikey.Key) protected {
	log := new(bytes.Buffer)
	o.KeysFile, o.Log = filepath.Join(t.TempDir(), "keys.toml"), slog.New(slog.NewTextHandler(log, nil))
	writeKeys(t, o.KeysFile, keys...)
	return protected{New(o), o, t, log}
}

func writeKeys(t *testing.T, path string, keys ...apikey.Key) {
	t.Helper()
	var text strings.Builder
	for _, k := range keys {
		text.WriteString(k.Entry())
	}
	if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (p protected) post(path string, form url.Values, header ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return p.send(r, header)
}

// send passes a request through the gate, to a site whose pages are empty.
func (p protected) send(r *http.Request, header []string) *httptest.ResponseRecorder {
	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	r.URL.Path = strings.TrimPrefix(r.URL.Path, p.o.BasePath)
	w := httptest.NewRecorder()
	p.RequireKey(w, r, api.Handles(r), func(http.ResponseWriter, *http.Request, *apikey.Key) {})
	return w
}

// signInAs signs in with the named key, and returns the header that carries the session.
func (p protected) signInAs(name string, header ...string) []string {
	p.t.Helper()
	w := p.post("/sign-in", url.Values{"key": {secretOf(name)}}, header...)
	cookies := w.Result().Cookies()
	if w.Code != http.StatusSeeOther || len(cookies) != 1 {
		p.t.Fatalf("sign-in as %s: status %d, cookies %v", name, w.Code, cookies)
	}
	return []string{"Cookie", cookies[0].Name + "=" + cookies[0].Value}
}

// expect checks the status of a GET request.
func (p protected) expect(status int, path string, header ...string) *httptest.ResponseRecorder {
	p.t.Helper()
	w := p.send(httptest.NewRequest(http.MethodGet, path, nil), header)
	if w.Code != status {
		p.t.Errorf("GET %s with %q: status %d, want %d", path, header, w.Code, status)
	}
	return w
}
