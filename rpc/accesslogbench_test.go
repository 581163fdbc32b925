//go:build unix

package rpc

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tallystick/tallystick/rpc/accesslog"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// BenchmarkAccessLog measures the CPU time of a small read and a submission over HTTP, including the client's and the log
// writer's. Each iteration makes the same calls with and without the log, so that a busy machine slows both alike. The backend
// does almost nothing, so a real node's overhead is lower.
func BenchmarkAccessLog(b *testing.B) {
	const calls = 2000
	access, secrets := keyed()
	h, dir := newHarness(b, jsonrpc.Options{}), b.TempDir()
	measure := func(b *testing.B, log *accesslog.Log, body string) time.Duration {
		server := httptest.NewServer(newHarnessOver(b, jsonrpc.Options{Access: access, AccessLog: log}, h.node, trivial{h.node}))
		defer server.Close()
		before := processTime(b)
		for range calls {
			response, err := http.Post(server.URL+"/key/"+secrets[everyScope], "application/json", strings.NewReader(body))
			if err != nil || response.StatusCode != http.StatusOK {
				b.Fatal(response, err)
			}
			_, _ = io.Copy(io.Discard, response.Body)
			response.Body.Close()
		}
		log.Close()
		return processTime(b) - before
	}
	_, raw := h.rawTx(b, 1, 1)
	for _, c := range [][2]string{{"read", request("ledger_getAccount", alice)}, {"submission", request("ledger_sendRawTransaction", raw)}} {
		b.Run(c[0], func(b *testing.B) {
			var without, with time.Duration
			for b.Loop() {
				without += measure(b, nil, c[1])
				with += measure(b, accesslog.New(accesslog.Options{Dir: dir, Name: "node"}), c[1])
			}
			b.ReportMetric(float64(without)/float64(b.N*calls), "cpu-ns/call")
			b.ReportMetric(float64(with)/float64(b.N*calls), "cpu-ns/logged-call")
		})
	}
}

func processTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
