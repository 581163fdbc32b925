//go:build long

package node

import (
	"bytes"
	"database/sql"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallystick/tallystick/node/devnet/devnettest"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

// notebook is a log buffer that is safe for concurrent use.
type notebook struct {
	mu   sync.Mutex
	text bytes.Buffer // guarded by mu
}

func (b *notebook) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *notebook) has(text string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Contains(b.text.String(), text)
}

// faultnet is a test network for injecting faults into the database of node 0's explorer.
type faultnet struct {
	*testnet
	log   *notebook
	nonce ledger.Nonce
}

func newFaultnet(t *testing.T, database string) *faultnet {
	t.Helper()
	f := &faultnet{testnet: newTestnet(t, 1), log: &notebook{}}
	f.testnet.log = slog.New(slog.NewTextHandler(f.log, nil))
	f.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		c.Explorer.Database = database
	}
	return f
}

// pays commits transfers, to show that the node still works.
func (f *faultnet) pays(count int) {
	f.t.Helper()
	for range count {
		f.commit(0, f.nonce)
		f.nonce++
	}
}

func (f *faultnet) get(path string) (code int, body string) {
	f.t.Helper()
	res, err := http.Get("http://" + f.nodes[0].readers().ExplorerAddress() + path)
	if err != nil {
		f.t.Fatal(err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		f.t.Fatal(err)
	}
	return res.StatusCode, string(text)
}

// until polls path until the response satisfies condition.
func (f *faultnet) until(what, path string, condition func(code int, body string) bool) {
	f.t.Helper()
	deadline := time.Now().Add(devnettest.Patience)
	for {
		code, body := f.get(path)
		if condition(code, body) {
			return
		}
		if time.Now().After(deadline) {
			f.t.Fatalf("waited for: %s; the last answer to %s is %d: %s", what, path, code, body)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func (f *faultnet) status(what string, condition func(query.Status) bool) {
	f.t.Helper()
	f.until(what, "/api/v1/status", func(code int, body string) bool {
		var s query.Status
		return code == http.StatusOK && json.Unmarshal([]byte(body), &s) == nil && condition(s)
	})
}

// follows waits until the explorer has caught up with the node.
func (f *faultnet) follows() {
	f.t.Helper()
	height := uint64(f.nodes[0].Height())
	f.status("the explorer has caught up", func(s query.Status) bool { return s.Height >= height && s.Error == "" && !s.Behind })
}

// A database that rejects writes stops only the explorer's indexing. The node continues, pages show the old data with
// the error and the lag, and indexing resumes automatically.
func TestExplorerResumesIndexingAfterAFullDisk(t *testing.T) {
	t.Parallel()
	f := newFaultnet(t, "")
	f.startAll()
	f.pays(3)
	f.follows()
	db, err := sql.Open("sqlite", f.files.Home(0).ExplorerFile())
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	execute := func(statement string) {
		t.Helper()
		if _, err := db.Exec("PRAGMA busy_timeout = 300000; " + statement); err != nil {
			t.Fatal(err)
		}
	}
	execute("CREATE TRIGGER full BEFORE INSERT ON blocks BEGIN SELECT RAISE(ABORT, 'database or disk is full'); END")
	f.pays(10)
	f.status("it says why, and how far it lags", func(s query.Status) bool {
		return s.Error == "the next block could not be written" && s.Behind && s.Lag > 0 && s.Source > s.Height
	})
	f.until("pages say so", "/blocks/2", func(code int, body string) bool {
		return code == http.StatusOK && strings.Contains(body, "The explorer is behind") &&
			strings.Contains(body, "could not be written") && !strings.Contains(body, "disk is full")
	})
	if !f.log.has("disk is full") {
		t.Error("the log says nothing of it")
	}
	f.ready(0)
	f.pays(5)
	execute("DROP TRIGGER full")
	f.follows()
}

// If the explorer's database cannot be opened, the node still runs and reports the problem at the explorer's address.
// It serves the explorer once the database opens.
func TestNodeRunsWhileExplorerDatabaseIsUnavailable(t *testing.T) {
	t.Parallel()
	place := filepath.Join(t.TempDir(), "disk")
	if err := os.WriteFile(place, []byte("no directory"), 0o600); err != nil {
		t.Fatal(err)
	}
	f := newFaultnet(t, filepath.Join(place, "explorer.db"))
	f.startAll()
	f.pays(3)
	f.until("it says that there is none", "/", func(code int, body string) bool {
		return code == http.StatusServiceUnavailable && strings.Contains(body, "database is unavailable")
	})
	if !f.log.has("the node continues and will retry") {
		t.Error("the log says nothing of it")
	}
	if err := os.Remove(place); err != nil {
		t.Fatal(err)
	}
	f.follows()
	f.stop()
	if f.log.has("server has stopped") {
		t.Error("the listener was lost on the way")
	}

	// The node also stops cleanly if the database never opens.
	g := newFaultnet(t, filepath.Join(os.DevNull, "explorer.db"))
	g.startAll()
	g.pays(1)
	g.stop()
}

// relay is a proxy for PostgreSQL that a test can disconnect and restore.
type relay struct {
	t       *testing.T
	address string
	to      string // a Unix socket

	mu       sync.Mutex
	listener net.Listener          // guarded by mu
	open     map[net.Conn]struct{} // guarded by mu
}

func newRelay(t *testing.T, to string) *relay {
	r := &relay{t: t, address: "127.0.0.1:0", to: to, open: map[net.Conn]struct{}{}}
	r.mend()
	t.Cleanup(r.cut)
	return r
}

// mend starts or restarts the proxy's listener.
func (r *relay) mend() {
	r.t.Helper()
	l, err := net.Listen("tcp", r.address)
	if err != nil {
		r.t.Fatal(err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.listener, r.address = l, l.Addr().String()
	go func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			far, err := net.Dial("unix", r.to)
			if err != nil {
				near.Close()
				continue
			}
			r.mu.Lock()
			r.open[near], r.open[far] = struct{}{}, struct{}{}
			r.mu.Unlock()
			go func() { _, _ = io.Copy(near, far); near.Close() }() // copies until either connection closes
			go func() { _, _ = io.Copy(far, near); far.Close() }()
		}
	}()
}

// cut closes all connections and stops accepting new ones.
func (r *relay) cut() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.listener.Close()
	for c := range r.open {
		c.Close()
	}
	clear(r.open)
}

// A PostgreSQL outage, at startup or later, stops only the explorer's indexing, which resumes afterwards.
func TestExplorerResumesIndexingAfterAPostgreSQLOutage(t *testing.T) {
	t.Parallel()
	t.Run("postgres", func(t *testing.T) {
		d, ok := explorertest.Postgres(t)
		if !ok {
			t.Skip(explorertest.PostgresVariable + " is not set: scripts/postgres starts a database and sets it")
		}
		u, err := url.Parse(d.Where)
		if err != nil {
			t.Fatal(err)
		}
		q := u.Query()
		r := newRelay(t, filepath.Join(q.Get("host"), ".s.PGSQL.5432"))
		q.Del("host")
		q.Set("sslmode", "disable")
		u.Host, u.RawQuery = r.address, q.Encode()

		r.cut()
		f := newFaultnet(t, u.String())
		f.startAll() // starts while PostgreSQL is unreachable
		f.pays(3)
		f.until("it says that there is none", "/", func(code int, _ string) bool { return code == http.StatusServiceUnavailable })
		r.mend()
		f.follows()

		r.cut() // PostgreSQL becomes unreachable while the node runs
		f.pays(10)
		deadline := time.Now().Add(devnettest.Patience)
		for !f.log.has("explorer indexing failed; retrying") {
			if time.Now().After(deadline) {
				t.Fatal("the log says nothing of it")
			}
			time.Sleep(20 * time.Millisecond)
		}
		f.until("pages say so, and are no blank", "/", func(code int, body string) bool {
			return code >= 500 && len(body) > 100 || strings.Contains(body, "The index is unavailable")
		})
		f.pays(3)
		r.mend()
		f.follows()
	})
}
