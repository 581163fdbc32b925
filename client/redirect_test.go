package client

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// newRedirector starts a proxy that answers every request with a redirect, and returns its URL.
func newRedirector(t *testing.T, status int, location string) string {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", location)
		w.WriteHeader(status)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

func TestErrorNamesARedirectWithoutItsSecrets(t *testing.T) {
	keyed, _ := newKeyed(t, false)
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/sign-in":
			_, _ = io.WriteString(w, "<html>Sign in</html>")
		case "/down":
			panic(http.ErrAbortHandler)
		default:
			http.NotFound(w, r)
		}
	}))
	defer site.Close()
	for _, c := range []struct {
		status               int
		location, name, says string
	}{
		{301, "/sesame/", NameAnswer, "the same path, ending in a slash"},
		{302, site.URL + "/sign-in?next=sesame", NameAnswer, "(HTTP status 302) to " + site.URL + "/…"},
		{303, strings.Replace(site.URL, "//", "//user:sesame@", 1), NameAnswer, "(HTTP status 303)"},
		{307, site.URL + "/sign-in?next=sesame", NameAnswer, "which is not the API (HTTP status 200)"},
		{307, site.URL + "/sesame", NameAnswer, "which is not the API (HTTP status 404)"},
		{307, site.URL + "/down?sesame", NameUnreachable, "which is unreachable"},
		{307, "/sesame", NameUnreachable, "stopped after 10 redirects"},
		{308, "/sesame%zz", NameAnswer, "to an invalid URL"},
		{308, "", NameAnswer, "to an invalid URL"},
		{308, strings.Replace(keyed.URL, "127.0.0.1", "localhost", 1) + "/", NameAnswer, "credentials are not sent to another host"},
	} {
		_, err := DialWith(t.Context(), Options{APIKey: goodKey}, newRedirector(t, c.status, c.location)+"/sesame")
		wantRedirect(t, err, c.name, c.says)
	}
}

func TestRedirectsThatRepeatTheRequestAreFollowed(t *testing.T) {
	keyed, _ := newKeyed(t, false)
	for _, status := range []int{http.StatusTemporaryRedirect, http.StatusPermanentRedirect} {
		proxy := newRedirector(t, status, keyed.URL+"/")
		c, err := DialWith(t.Context(), Options{APIKey: goodKey}, proxy)
		if err != nil {
			t.Fatal(err)
		}
		c.Close()
		_, err = DialWith(t.Context(), Options{APIKey: "tally_wrong"}, proxy)
		if e, ok := errors.AsType[*Error](err); !ok || e.Name != "keyUnknown" {
			t.Errorf("with a wrong key: %v", err)
		}
	}
}

func TestErrorNamesARedirectedWebSocket(t *testing.T) {
	proxy := newRedirector(t, http.StatusPermanentRedirect, "/sesame/") + "/sesame"
	_, err := Dial(t.Context(), strings.Replace(proxy, "http", "ws", 1))
	wantRedirect(t, err, NameAnswer, "(HTTP status 308)")

	c, err := DialWith(t.Context(), Options{Network: &ledger.Network{ID: "net-a", ChainID: 7077}}, proxy)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, err = range c.Follow(t.Context(), NewBlocks, wire.SubscribeOptions{}) {
	}
	wantRedirect(t, err, NameAnswer, "the same path, ending in a slash")
}

func wantRedirect(t *testing.T, err error, name, says string) {
	t.Helper()
	e, ok := errors.AsType[*Error](err)
	if !ok || e.Name != name || !strings.Contains(e.Message, "redirect") || !strings.Contains(e.Message, says) {
		t.Errorf("got %v, want %s with %q", err, name, says)
	} else if strings.Contains(e.Error(), "sesame") {
		t.Errorf("the error has a secret: %v", e)
	}
}
