package server

import (
	"context"
	"net"
	"net/http"
	"strings"
	"testing"
)

func TestKeylessLoopbackExplorerRefusesARebindingSite(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	port := strings.TrimPrefix(listener.Addr().String(), "127.0.0.1")
	s := New(Options{Queries: reader(t), AllowedOrigins: []string{"http://alias.test" + port}})
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- s.Serve(ctx, listener) }()
	defer func() { stop(); <-ended }()

	for host, want := range map[string]int{
		"other.test" + port:           http.StatusForbidden,
		"localhost.other.test" + port: http.StatusForbidden,
		"notlocalhost" + port:         http.StatusForbidden,
		"localhost" + port:            http.StatusOK,
		"127.0.0.1" + port:            http.StatusOK,
		"[::1]" + port:                http.StatusOK,
		"alias.test" + port:           http.StatusOK,
		"proxy.test":                  http.StatusOK,
	} {
		for _, path := range []string{"/blocks", "/api/v1/blocks"} {
			request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+listener.Addr().String()+path, nil)
			request.Host = host
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				t.Fatal(err)
			}
			if response.Body.Close(); response.StatusCode != want {
				t.Errorf("%s%s: status %d, want %d", host, path, response.StatusCode, want)
			}
		}
	}
}
