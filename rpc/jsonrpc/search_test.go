package jsonrpc

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/tallystick/tallystick/rpc/apikey"
)

func TestOneCustomerCannotFillTheSearchQueue(t *testing.T) {
	for other, limits := range map[string]apikey.Limits{"bob": {MaxConnections: 32}, "staff": {}} {
		synctest.Test(t, func(t *testing.T) {
			s, err := NewServer(Options{MaxConcurrent: 2, Access: Access{KeysRequired: true, Keys: []apikey.Key{
				{Scopes: apikey.Read, Hash: apikey.HashOf("alice"), Binding: oneAccount, Limits: limits},
				{Scopes: apikey.Read, Hash: apikey.HashOf("bob"), Binding: oneAccount},
				{Scopes: apikey.Read, Hash: apikey.HashOf("staff")},
			}}})
			if err != nil {
				t.Fatal(err)
			}
			finish := make(chan struct{})
			s.Handle([]*Method{{Name: "search", Heavy: true, Bound: Allow, Handle: func(context.Context, *Request) (any, error) {
				<-finish
				return "found", nil
			}}})
			search := func(key string) string {
				r, w := httptest.NewRequest(http.MethodPost, keyPath+key, strings.NewReader(callOf("search"))), httptest.NewRecorder()
				r.Header.Set("Content-Type", "application/json")
				s.ServeHTTP(w, r)
				return w.Body.String()
			}
			var searches sync.WaitGroup
			for range 20 {
				searches.Go(func() { search("alice") })
			}
			synctest.Wait()
			searches.Go(func() {
				if got := search(other); !strings.Contains(got, "found") {
					t.Errorf("%s gets %s", other, got)
				}
			})
			synctest.Wait()
			close(finish)
			searches.Wait()
		})
	}
}

func TestSearchDoesNotWaitForACustomersSearches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := NewServer(Options{Access: Access{KeysRequired: true, Keys: []apikey.Key{
			{Scopes: apikey.Read, Hash: apikey.HashOf("alice"), Binding: oneAccount, Limits: apikey.Limits{MaxConnections: 1000}},
			{Scopes: apikey.Read, Hash: apikey.HashOf("staff")},
		}}})
		if err != nil {
			t.Fatal(err)
		}
		finish := make(chan struct{})
		s.Handle([]*Method{{Name: "search", Heavy: true, Bound: Allow, Handle: func(_ context.Context, req *Request) (any, error) {
			if req.Binding() != nil {
				<-finish
			}
			return "found", nil
		}}})
		var searches sync.WaitGroup
		for range cap(s.Searches.slots) {
			searches.Go(func() { postAs(s, "alice", callOf("search")) })
		}
		synctest.Wait()
		if got := postAs(s, "staff", callOf("search")); !strings.Contains(got, "found") {
			t.Error(got)
		}
		close(finish)
		searches.Wait()
	})
}
