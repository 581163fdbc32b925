package server

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/explorertest/pipenet"
	"github.com/tallystick/tallystick/explorer/respond"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// proxies returns the proxies that are trusted to report client addresses.
func proxies() []netip.Prefix {
	return []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")}
}

func textLog(w io.Writer) *slog.Logger { return slog.New(slog.NewTextHandler(w, nil)) }

// opened runs a server on an in-process network until stop is called or the test ends.
func opened(t *testing.T, d *Server) (network *pipenet.Listener, stop func()) {
	t.Helper()
	network = pipenet.Listen()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- d.Serve(ctx, network) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return network, stop
}

// One IP address cannot use up the limit on concurrent requests, and a response that the client does not read times out.
func TestClientsThatStopReadingDoNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := New(Options{Queries: reader(t), Limits: Limits{Rate: -1, Concurrent: 4, AddressConcurrent: 2}})
		network, _ := opened(t, d)
		deaf := func(from string) {
			t.Helper()
			c, err := network.Dial(t.Context(), from)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { c.Close() })
			if _, err := io.WriteString(c, "GET /api/v1/blocks HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
				t.Fatal(err)
			}
		}
		longest := func(from string, lasts time.Duration) (waited time.Duration) {
			t.Helper()
			client := network.Client(from)
			for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(time.Second) {
				asked := time.Now()
				response, err := client.Get("http://explorer.test/api/v1/status")
				if err != nil {
					t.Fatal(err)
				}
				response.Body.Close()
				if response.StatusCode != http.StatusOK {
					t.Fatal("another is answered ", response.StatusCode)
				}
				waited = max(waited, time.Since(asked))
			}
			return waited
		}
		for range 6 { // three times the per-address limit
			deaf("198.51.100.1")
		}
		synctest.Wait()
		if waited := longest("198.51.100.2", 4*respond.SendTimeout); waited > 0 {
			t.Errorf("one address keeps others waiting for %s", waited)
		}
		for range 6 { // two IP addresses together reach the limit on concurrent requests
			deaf("203.0.113.1")
			deaf("203.0.113.2")
		}
		synctest.Wait()
		if waited := longest("198.51.100.3", 4*respond.SendTimeout); waited == 0 || waited > respond.SendTimeout {
			t.Errorf("with every turn taken, others wait for %s", waited)
		}
	})
}

// A client IP address that has reached its limit of concurrent exports gets 429. Other addresses are not affected.
func TestConcurrentExportsAreLimitedPerClientIP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := New(Options{Queries: reader(t), TrustedProxies: proxies})
		var leaves []func()
		for {
			leave, ok := d.exports.TryAcquire(d.addressOf(request("198.51.100.1")))
			if !ok {
				break
			}
			leaves = append(leaves, leave)
			if len(leaves) > 100 {
				t.Fatal("one address has a hundred exports")
			}
		}
		path := "/api/v1/accounts/0x00000000000000000000000000000000000000a1/statement.csv?asset=USD"
		if w := ask(d, http.MethodGet, path, "X-Forwarded-For", "198.51.100.1"); w.Code != http.StatusTooManyRequests || w.Header().Get("Retry-After") == "" {
			t.Errorf("one more: %d %v", w.Code, w.Header())
		}
		if w := ask(d, http.MethodGet, path, "X-Forwarded-For", "198.51.100.2"); w.Code == http.StatusTooManyRequests {
			t.Errorf("another address: %d", w.Code)
		}
		for _, leave := range leaves {
			leave()
		}
		if w := ask(d, http.MethodGet, path, "X-Forwarded-For", "198.51.100.1"); w.Code == http.StatusTooManyRequests {
			t.Errorf("after they ended: %d", w.Code)
		}
	})
}

func request(from string) *http.Request {
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.RemoteAddr = "192.0.2.1:1234"
	r.Header.Set("X-Forwarded-For", from)
	return r
}

// faulty is a fake source of receipt proofs whose methods all panic.
type faulty struct{}

func (faulty) ReceiptProof(context.Context, crypto.Hash) (*wire.ReceiptProof, error) {
	panic("nobody thought of this")
}

func TestHandlerPanicIsLoggedAndDoesNotBlockLaterRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		chain := explorertest.New(t, 73)
		tx := chain.Sign("alice", &ledger.SetKeys{}, "")
		chain.Block(tx)
		d := New(Options{
			Queries: indextest.Indexed(t, explorertest.SQLite(t), chain),
			Proofs:  faulty{},
			Limits:  Limits{Concurrent: 1, AddressConcurrent: 1},
			Log:     textLog(&log),
		})
		for range 3 {
			if w := ask(d, http.MethodGet,
				"/api/v1/transactions/"+tx.Hash.String()+"/proof"); w.Code != http.StatusInternalServerError ||
				!strings.Contains(w.Header().Get("Content-Type"), "problem") {
				t.Errorf("%d %v", w.Code, w.Header())
			}
		}
		if !strings.Contains(log.String(), "nobody thought of this") {
			t.Error("it is not logged")
		}
	})
}

func (faulty) FullReceiptProof(context.Context, crypto.Hash) (*wire.FullReceiptProof, error) {
	panic("nor of this")
}

func (faulty) Pruned(context.Context, ledger.Height) (bool, error) { panic("nor of this") }
