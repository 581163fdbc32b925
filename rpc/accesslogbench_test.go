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

// BenchmarkAccessLog measures the CPU time of a small read and a submission over HTTP, including the client's, on a backend that
// does almost nothing. It alternates quickly between two servers, so that a busy machine slows both alike. The background writes
// therefore count for both; BenchmarkRecord in package accesslog includes them.
func BenchmarkAccessLog(b *testing.B) {
	const calls = 20
	access, secrets := keyed()
	h, log := newHarness(b, jsonrpc.Options{}), accesslog.New(accesslog.Options{Dir: b.TempDir(), Name: "node"})
	defer log.Close()
	serve := func(log *accesslog.Log) string {
		server := httptest.NewServer(newHarnessOver(b, jsonrpc.Options{Access: access, AccessLog: log}, h.node, trivial{h.node}))
		b.Cleanup(server.Close)
		return server.URL + "/key/" + secrets[everyScope]
	}
	measure := func(b *testing.B, url, body string) time.Duration {
		before := processTime(b)
		for range calls {
			response, err := http.Post(url, "application/json", strings.NewReader(body))
			if err != nil || response.StatusCode != http.StatusOK {
				b.Fatal(response, err)
			}
			_, _ = io.Copy(io.Discard, response.Body)
			response.Body.Close()
		}
		return processTime(b) - before
	}
	unlogged, logged := serve(nil), serve(log)
	_, raw := h.rawTx(b, 1, 1)
	for _, c := range [][2]string{{"read", request("ledger_getAccount", alice)}, {"submission", request("ledger_sendRawTransaction", raw)}} {
		b.Run(c[0], func(b *testing.B) {
			var without, with time.Duration
			for b.Loop() {
				without += measure(b, unlogged, c[1])
				with += measure(b, logged, c[1])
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
