package devnettest

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
)

// Meter is a proxy for a node that counts JSON-RPC traffic over HTTP.
type Meter struct {
	URL string

	mu    sync.Mutex
	total Traffic // guarded by mu
}

// Traffic is a number of requests, and the size of their responses.
type Traffic struct{ Calls, Bytes int }

// Exceeds reports whether t is more than an earlier measurement. It allows for numbers and names that became longer.
func (t Traffic) Exceeds(earlier Traffic) bool {
	return t.Calls > earlier.Calls || t.Bytes > earlier.Bytes+earlier.Bytes/20
}

// NewMeter starts a proxy for the node at url, until the test ends.
func NewMeter(t testing.TB, url string) *Meter {
	m := &Meter{}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := io.ReadAll(r.Body) // the node rejects a truncated request
		response, err := http.Post(url, "application/json", bytes.NewReader(request))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body) // the client rejects a truncated response
		m.mu.Lock()
		m.total = Traffic{m.total.Calls + 1, m.total.Bytes + len(body)}
		m.mu.Unlock()
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(response.StatusCode)
		w.Write(body)
	}))
	t.Cleanup(proxy.Close)
	m.URL = proxy.URL
	return m
}

// Take returns the traffic since the previous call.
func (m *Meter) Take() (t Traffic) {
	m.mu.Lock()
	defer m.mu.Unlock()
	t, m.total = m.total, Traffic{}
	return t
}
