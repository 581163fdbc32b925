package ratelimit

import (
	"net"
	"net/http"
	"slices"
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

	for _, c := range []struct{ cookieBytes, headers, want int }{
		{requestHeaderBytes / 2, requestHeaders - 10, http.StatusOK},
		{2 * requestHeaderBytes, 0, http.StatusRequestHeaderFieldsTooLarge},
		{1, requestHeaders, http.StatusRequestHeaderFieldsTooLarge},
	} {
		request, err := http.NewRequest(http.MethodGet, "http://"+l.Addr().String(), nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Cookie", strings.Repeat("a", c.cookieBytes))
		request.Header["Via"] = slices.Repeat([]string{"1.1 proxy"}, c.headers)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != c.want {
			t.Errorf("%+v: got status %d", c, response.StatusCode)
		}
	}
}
