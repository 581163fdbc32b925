package ratelimit

import (
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestServerLimitsRequestHeadersByDefault(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := r.Context().Value(connectionKey{}).(*connection)
		c.listener.mu.Lock()
		defer c.listener.mu.Unlock()
		if c.listener.headers.bytes == 0 {
			http.Error(w, "the headers do not count against the server's total", http.StatusInternalServerError)
		}
	}), ServerOptions{HeaderTimeout: time.Hour})
	defer s.Close()
	go s.Serve(l)

	for size, want := range map[int]int{requestHeaderBytes / 2: http.StatusOK, 2 * requestHeaderBytes: http.StatusRequestHeaderFieldsTooLarge} {
		request, err := http.NewRequest(http.MethodGet, "http://"+l.Addr().String(), nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Cookie", strings.Repeat("a", size))
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("%d bytes of headers: got status %d, want %d", size, response.StatusCode, want)
		}
	}
}
