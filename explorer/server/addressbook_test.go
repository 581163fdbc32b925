package server

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/backofficetest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

var alice = ledgertest.Address("alice").String()

const iban = "DE89370400440532013000"

func writeBook(t *testing.T, path, rows string) {
	if err := os.WriteFile(path, []byte("address,name,iban\n"+rows), 0o600); err != nil {
		t.Fatal(err)
	}
}

// withBook returns server options with an address book that the test client's IP address is allowed to see.
func withBook(t *testing.T) Options {
	return Options{
		Queries: reader(t), Limits: Limits{Rate: -1}, AddressBook: filepath.Join(t.TempDir(), "book.csv"),
		AddressBookViewers: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")},
	}
}

func TestAddressBookNamesAreShownOnlyToAllowedClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := withBook(t)
		writeBook(t, o.AddressBook, alice+",Zebra <b>,"+iban+"\n")
		viewer, plain := New(o), New(Options{Queries: o.Queries, Limits: o.Limits})
		o.AddressBookViewers = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
		stranger := New(o)

		lookups := []string{"/search?q=zebra+%3Cb%3E", "/search?q=" + iban, "/payments?account=zebra+%3Cb%3E", "/payments?payer=" + iban,
			"/search?q=zebr", "/payments?account=zebr"}
		start := append([]string{"/", "/overview", "/accounts/" + alice, "/api/v1/search?q=" + iban, "/api/v1/accounts/" + alice}, lookups...)
		labelled := regexp.MustCompile(`(?s)<span class="label"[^>]*><bdi>Zebra &lt;b&gt;</bdi> <small>local.{0,150}?` + alice)
		for target, seen := range crawl(t, viewer, start...) {
			page := seen.Body.String()
			if seen.Header().Get("Content-Disposition") != "" && seen.Header().Get("Cache-Control") == "no-store" {
				page = "" // skip downloads, which may contain names for an authorised client
			}
			if strings.Contains(page, "Zebra") && (seen.Header().Get("Cache-Control") != "private, no-store" || strings.HasPrefix(target, "/api/")) {
				t.Errorf("%s discloses the name, with the headers %v", target, seen.Header())
			}
			if strings.Contains(page, "Zebra <b>") || strings.Count(page, `class="label"`) != len(labelled.FindAllString(page, -1)) {
				t.Errorf("%s has a name that is not escaped, not marked or without its address", target)
			}
			got, want := ask(stranger, http.MethodGet, target), ask(plain, http.MethodGet, target)
			if got.Code != want.Code || !reflect.DeepEqual(got.Header(), want.Header()) || got.Body.String() != want.Body.String() {
				t.Errorf("%s: the address book changes the response to a client that is not a viewer", target)
			}
		}
		for _, target := range append(lookups, "/accounts", "/accounts/"+alice) {
			w := ask(viewer, http.MethodGet, target)
			if page := w.Body.String(); w.Code != http.StatusOK || !strings.Contains(page, "Zebra &lt;b&gt;") || !strings.Contains(page, alice) {
				t.Errorf("%s: status %d, or no name with its address", target, w.Code)
			}
		}
		for _, target := range []string{"/accounts", "/overview"} { // /overview is cached, and must not leak names
			if page := ask(viewer, http.MethodGet, target, "X-Forwarded-For", "192.0.2.9").Body.String(); strings.Contains(page, "local") {
				t.Errorf("%s: an untrusted proxy counts as a viewer", target)
			}
		}
	})
}

func TestExportsIncludeAddressBookNamesOnlyForAllowedClients(t *testing.T) {
	o := withBook(t)
	o.Queries, o.OperatorName = indextest.Indexed(t, explorertest.SQLite(t), backofficetest.New(t).Chain), "Example Bank"
	writeBook(t, o.AddressBook, alice+",Zebra,\n"+ledgertest.Address("bob").String()+",=Yak,\n")
	keyless, p := New(o), newProtected(t, o, testKey("staff"), testKey("alice", "alice"))
	statement := "/accounts/" + alice + "/statement"
	for path, names := range map[string]struct{ own, other string }{
		statement + "?asset=EUR":                 {"Account holder: <strong><bdi>Zebra", "=Yak"},
		"/api/v1" + statement + ".csv?asset=EUR": {",EUR,Zebra,", ",EUR,'=Yak,"},
		"/api/v1" + statement + ".xml?asset=EUR": {"<Nm>Zebra</Nm>", "<Nm>=Yak</Nm>"},
		"/api/v1/payments.csv?asset=EUR":         {",Zebra,", ",'=Yak,,,,,\r\n"},
	} {
		for _, w := range []*httptest.ResponseRecorder{ask(keyless, http.MethodGet, path), p.expect(http.StatusOK, path, bearer("staff")...)} {
			if file := w.Body.String(); !strings.Contains(file, names.own) || !strings.Contains(file, names.other) {
				t.Errorf("%s lacks a name for a viewer", path)
			}
		}
		if file := p.expect(http.StatusOK, path, bearer("alice")...).Body.String(); !strings.Contains(file, names.own) || strings.Contains(file, "Yak") {
			t.Errorf("%s lacks the customer's name, or has another customer's", path)
		}
		for _, header := range [][]string{{"Origin", "https://a.example"}, {"X-Forwarded-For", "192.0.2.9"}} {
			w := ask(keyless, http.MethodGet, path, header...)
			if w.Code != http.StatusOK || strings.HasPrefix(path, "/api/") && strings.Contains(w.Body.String(), "Zebra") {
				t.Errorf("%s with %q: status %d, or a name", path, header, w.Code)
			}
		}
	}
	for path, want := range map[string]string{statement + "?asset=EUR": "Example Bank", "/api/v1/assets/EUR/holders.csv": ",'=Yak\r\n"} {
		if !strings.Contains(ask(keyless, http.MethodGet, path).Body.String(), want) {
			t.Errorf("%s lacks %q", path, want)
		}
	}
}

func TestPagesAreServedWithoutNamesIfTheAddressBookIsInvalid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		o := withBook(t)
		o.Log = slog.New(slog.NewTextHandler(&log, nil))
		s := New(o)
		check := func(name bool, logged string) {
			t.Helper()
			s.book.reload()
			s.book.reload()
			w := ask(s, http.MethodGet, "/accounts/"+alice)
			if w.Code != http.StatusOK || strings.Contains(w.Body.String(), "Zebra") != name || strings.Count(log.String(), logged) != 1 {
				t.Errorf("status %d; want name shown = %t, and %q once in the log:\n%s", w.Code, name, logged, &log)
			}
		}
		check(false, "cannot load the address book")
		writeBook(t, o.AddressBook, alice+",Zebra,\n")
		check(true, "loaded the address book")
		writeBook(t, o.AddressBook, alice+",Zebra,\n0x1234,Yak,\n")
		check(false, "line 3")
	})
}

func TestInvalidAddressBookIsParsedAgainOnlyAfterItChanges(t *testing.T) {
	f := &bookFile{path: filepath.Join(t.TempDir(), "book.csv"), log: slog.New(slog.DiscardHandler)}
	loads := func(address string, modified int64) bool {
		writeBook(t, f.path, address+",Zebra,\n")
		if err := os.Chtimes(f.path, time.Time{}, time.Unix(modified, 0)); err != nil {
			t.Fatal(err)
		}
		f.reload()
		return f.current.Load() != nil
	}
	if loads(alice[:41]+"?", 1000) {
		t.Fatal("the book with a typo was loaded")
	}
	if loads(alice, 1000) { // only parsing could reveal this correction
		t.Error("a file with the same size and time was parsed again")
	}
	if !loads(alice, 2000) {
		t.Error("the corrected book was not loaded")
	}
}
