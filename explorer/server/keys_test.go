package server

import (
	"context"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/explorer/explorertest/pipenet"
	"github.com/tallystick/tallystick/rpc/apikey"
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
				time.Sleep(apikey.PollInterval)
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
