package server

import (
	"context"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/explorer/explorertest/pipenet"
)

// open sends a GET request, and returns when the response's headers arrive.
func open(t *testing.T, network *pipenet.Listener, path string, header []string) *http.Response {
	t.Helper()
	r, _ := http.NewRequest(http.MethodGet, "http://explorer.test"+path, nil)
	r.Header.Set(header[0], header[1])
	response, err := network.Client("192.0.2.1").Do(r)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("GET %s: %v, %v", path, response, err)
	}
	t.Cleanup(func() { response.Body.Close() })
	return response
}

// drain reads a response in the background. The returned context is cancelled when the body ends.
func drain(response *http.Response) context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer cancel()
		io.Copy(io.Discard, response.Body)
	}()
	return ctx
}

// endlessExport is a handler that keeps its response open until the request is cancelled.
func endlessExport(w http.ResponseWriter, r *http.Request) {
	io.WriteString(w, "first row")
	http.NewResponseController(w).Flush()
	<-r.Context().Done()
}

func TestLosingAccessEndsStreamsAndExports(t *testing.T) {
	const lifetime = 10 * time.Second
	staff := testKey("staff")
	for name, tc := range map[string]struct {
		end        func(p protected, cookie []string)
		keepsToken bool
	}{
		"revocation":      {end: func(p protected, _ []string) { writeKeys(p.t, p.o.KeysFile, staff) }},
		"changed binding": {end: func(p protected, _ []string) { writeKeys(p.t, p.o.KeysFile, staff, testKey("alice", "bob")) }},
		"expiry":          {end: func(protected, []string) { time.Sleep(lifetime) }},
		"sign-out":        {end: func(p protected, cookie []string) { p.post("/sign-out", nil, cookie...) }, keepsToken: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				customer := testKey("alice", "alice")
				customer.Expires = time.Now().Add(lifetime)
				p := newProtected(t, Options{Limits: Limits{AddressExports: 3}}, staff, customer)
				p.pages = http.HandlerFunc(endlessExport)
				network, _ := opened(t, p.Server)
				cookie, other := p.signInAs("alice"), p.signInAs("staff")
				wantOpen := map[context.Context]bool{}
				for _, path := range []string{eventsPath, "/accounts/" + alice + "/statement"} {
					wantOpen[drain(open(t, network, path, cookie))] = false
					wantOpen[drain(open(t, network, path, bearer("alice")))] = tc.keepsToken
					wantOpen[drain(open(t, network, path, other))] = true
				}

				tc.end(p, cookie)
				time.Sleep(keysInterval)
				synctest.Wait()
				for response, want := range wantOpen {
					if got := response.Err() == nil; got != want {
						t.Errorf("a response has open = %t, want %t", got, want)
					}
				}
				p.expect(http.StatusUnauthorized, statusPath, cookie...)
				p.expect(http.StatusOK, statusPath, other...)
			})
		})
	}
}

func TestExplorerReturns503WhileTheKeyFileIsUnusable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newGate(t, Options{}, testKey("staff"))
		for name, damage := range map[string]func(path string) error{
			"missing":        os.Remove,
			"invalid":        func(path string) error { return os.WriteFile(path, []byte("[[key]\n"), 0o600) },
			"world-writable": func(path string) error { return os.Chmod(path, 0o666) },
		} {
			cookie := p.signInAs("staff")
			p.log.Reset()
			if err := damage(p.o.KeysFile); err != nil {
				t.Fatal(err)
			}
			p.keys.reload()
			p.keys.reload()
			if strings.Count(p.log.String(), "level=ERROR") != 1 {
				t.Errorf("%s: want one error in the log:\n%s", name, p.log)
			}
			for _, s := range []protected{p, {gate(p.o), t, p.log}} { // the second server starts with the damaged file
				for _, header := range [][]string{nil, cookie, bearer("staff")} {
					s.expect(http.StatusServiceUnavailable, "/", header...)
					s.expect(http.StatusServiceUnavailable, statusPath, header...)
				}
			}

			os.Remove(p.o.KeysFile)
			writeKeys(t, p.o.KeysFile, testKey("staff"))
			p.keys.reload()
			p.expect(http.StatusOK, "/", bearer("staff")...)
			p.expect(http.StatusUnauthorized, statusPath, cookie...)
		}
	})
}
