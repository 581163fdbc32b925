package ratelimit

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestPipelinedHeadersCountTowardsMemoryLimit(t *testing.T) {
	const post = "POST / HTTP/1.1\r\nHost: node\r\nContent-Length: 2\r\n"
	headers := post + strings.Repeat("A: "+strings.Repeat("b", 30)+"\r\n", 80)
	for name, next := range map[string]string{"idle": "", "unfinished": headers, "without its body": headers + "\r\n"} {
		for _, secured := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, TLS %t", name, secured), func(t *testing.T) {
				l, c := connectToServer(t, secured)
				await := func(want string, ok func(counted int) bool) {
					t.Helper()
					for start := time.Now(); ; time.Sleep(time.Millisecond) {
						l.mu.Lock()
						counted := l.headers.bytes
						l.mu.Unlock()
						if ok(counted) {
							return
						} else if time.Since(start) > time.Minute {
							t.Fatalf("%d bytes are counted, want %s", counted, want)
						}
					}
				}
				io.WriteString(c, post+"Authorization: key\r\n\r\n{}"+next)
				if _, err := http.ReadResponse(bufio.NewReader(c), nil); err != nil {
					t.Fatal(err)
				}
				time.Sleep(20 * time.Millisecond) // lets the server block on input, so that the byte count is final
				if next != "" {
					await("the pipelined headers", func(n int) bool { return n >= len(next) })
					c.Close()
				}
				await("none", func(n int) bool { return n == 0 })
			})
		}
	}
}

func connectToServer(t *testing.T, secured bool) (*listener, net.Conn) {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			Pin(r.Context())
			defer Unpin(r.Context())
		}
	}))
	l := newListener(s.Listener, 10, false)
	s.Listener = l
	s.Config.ConnContext, s.Config.ConnState = connContext, connState
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if secured {
		s.StartTLS()
		c = tls.Client(c, &tls.Config{InsecureSkipVerify: true, DynamicRecordSizingDisabled: true})
	} else {
		s.Start()
	}
	t.Cleanup(s.Close)
	t.Cleanup(func() { c.Close() })
	return l, c
}
