package server

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/ratelimit"
)

func TestUnauthorisedResponsesCloseTheConnection(t *testing.T) {
	p := newGate(t, Options{}, testKey("staff"))
	for _, path := range []string{"/", statusPath} {
		if w := p.expect(http.StatusUnauthorized, path, bearer("revoked")...); w.Header().Get("Connection") != "close" {
			t.Errorf("%s: %v", path, w.Header())
		}
	}
}

func TestCustomerKeysCannotUseCapacityReservedForStaff(t *testing.T) {
	for name, tc := range map[string]struct {
		path   string
		server Limits
		key    apikey.Limits
	}{
		"the key's connections":    {path: eventsPath, key: apikey.Limits{MaxConnections: 3}},
		"the key's streams":        {path: eventsPath, key: apikey.Limits{MaxSubscriptions: 3}},
		"the server's connections": {path: eventsPath, server: Limits{Connections: 4}},
		"the server's streams":     {path: eventsPath, server: Limits{Streams: 4}},
		"the server's exports":     {path: "/accounts/" + alice + "/statement", server: Limits{Exports: 4, AddressExports: 4}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				customer := testKey("alice", "alice")
				customer.Limits = tc.key
				p := newProtected(t, Options{Limits: tc.server}, testKey("staff"), customer)
				p.pages = http.HandlerFunc(endlessExport)
				network, _ := opened(t, p.Server)
				first := drain(open(t, network, tc.path, bearer("alice")))
				time.Sleep(time.Second)
				drain(open(t, network, tc.path, bearer("alice")))
				drain(open(t, network, tc.path, p.signInAs("alice")))
				p.expect(http.StatusTooManyRequests, tc.path, bearer("alice")...)

				silent, err := network.Dial(t.Context(), "192.0.2.9")
				if err != nil {
					t.Fatal(err)
				}
				defer silent.Close()
				start := time.Now()
				drain(open(t, network, tc.path, bearer("staff")))
				synctest.Wait()
				if waited := time.Since(start); waited >= ratelimit.HeaderTimeout || first.Err() != nil {
					t.Errorf("staff waited for %s; the customer's first response: %v", waited, first.Err())
				}
			})
		})
	}
}

func TestConcurrentExportsAreLimitedPerAPIKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		customer, path := testKey("alice", "alice"), "/accounts/"+alice+"/statement"
		customer.MaxConnections = 32
		p := newProtected(t, Options{}, customer)
		p.pages = http.HandlerFunc(endlessExport)
		network, _ := opened(t, p.Server)
		for range p.o.Limits.AddressExports {
			drain(open(t, network, path, bearer("alice")))
		}
		r, _ := http.NewRequest(http.MethodGet, "http://explorer.test"+path, nil)
		r.Header.Set("Authorization", "Bearer "+secretOf("alice"))
		response, err := network.Client("192.0.2.2").Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusTooManyRequests {
			t.Errorf("another export from a second address: status %d", response.StatusCode)
		}
	})
}

// The busy keys keep as many requests open as the server lets them. All keys share one address.
func TestBusyKeysLeaveReadersAndRequestSlotsForOtherKeys(t *testing.T) {
	for name, tc := range map[string]struct{ busy, others []string }{
		"a customer":      {[]string{"alice"}, []string{"bob", "staff"}},
		"staff":           {[]string{"staff"}, []string{"bob", "auditor"}},
		"two customers":   {[]string{"alice", "bob"}, []string{"carol", "staff"}},
		"three customers": {[]string{"alice", "bob", "carol"}, []string{"staff"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newProtected(t, Options{}, testKey("staff"), testKey("auditor"), testKey("alice", "alice"), testKey("bob", "bob"),
					testKey("carol", "carol"))
				finish := make(chan struct{})
				p.pages = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
					_ = p.o.Queries.Together(r.Context(), func(context.Context) error { <-finish; return nil })
				})
				var requests sync.WaitGroup
				for _, key := range tc.busy {
					for range 32 {
						requests.Go(func() { ask(p, http.MethodGet, "/", bearer(key)...) })
					}
				}
				synctest.Wait()
				start := time.Now()
				for _, key := range tc.others {
					p.expect(http.StatusOK, statusPath, bearer(key)...)
				}
				if waited := time.Since(start); waited > 0 {
					t.Errorf("the other keys waited for %s", waited)
				}
				close(finish)
				requests.Wait()
			})
		})
	}
}

func TestWaitingRequestsDoNotDelayOtherKeys(t *testing.T) {
	for name, tc := range map[string]struct {
		perAddress int
		other      string
	}{
		"waiting for the address's slot": {1, "dave"},
		"waiting for the key's share":    {8, "staff"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newProtected(t, Options{Limits: Limits{Concurrent: 8, AddressConcurrent: tc.perAddress}}, testKey("staff"),
					testKey("alice", "alice"), testKey("bob", "bob"), testKey("carol", "carol"), testKey("dave", "dave"))
				finish := make(chan struct{})
				p.pages = http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-finish })
				var requests sync.WaitGroup
				for range 8 {
					for _, key := range []string{"alice", "bob", "carol"} {
						requests.Go(func() { ask(p, http.MethodGet, "/", bearer(key)...) })
					}
				}
				synctest.Wait()
				start := time.Now()
				p.expect(http.StatusOK, statusPath, bearer(tc.other)...)
				if waited := time.Since(start); waited > 0 {
					t.Errorf("%s waited for %s", tc.other, waited)
				}
				close(finish)
				requests.Wait()
			})
		})
	}
}
