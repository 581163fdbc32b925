// Package explorerhost runs the explorer inside a node, and feeds it from the node's stores and archives.
// Once the explorer is listening, an explorer failure never stops the node. No other subpackage of node
// imports the explorer.
package explorerhost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/explorer"
	explorerindex "github.com/tallystick/tallystick/explorer/index"
	"github.com/tallystick/tallystick/explorer/query"
	explorerstore "github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/api"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/storage/prune"
	"github.com/tallystick/tallystick/rpc/accesslog"
	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/ratelimit"
)

const (
	// firstRetry and maxRetry bound the delay after a failure to open or write the database.
	firstRetry = 200 * time.Millisecond
	maxRetry   = 30 * firstRetry
	// restartAfter is the delay before the indexer restarts after an error that only an operator can fix.
	restartAfter = time.Minute
)

// requestTimeout limits the wait for a request while the database is unavailable. Tests change it.
var requestTimeout = ratelimit.HeaderTimeout

// Options are what the explorer needs from its node.
type Options struct {
	Config         config.Config
	Home           nodehome.Dir
	Source         explorer.Source
	Memory         *budget.Budget // shared with JSON-RPC
	TrustedProxies func() []netip.Prefix
	Reloaded       <-chan config.Config // delivers reloaded settings, of which only the key files apply
	AccessLog      *accesslog.Log       // optional
	Version        string
	Registry       *prometheus.Registry
	Log            *slog.Logger
}

// Host is an embedded explorer.
type Host struct {
	o        Options
	database string                              // a path or a URL
	listener *net.TCPListener                    // nil if an unsafe setting has closed the server
	db       atomic.Pointer[explorerstore.Store] // nil until the database is open
	stranded atomic.Bool                         // the index needs blocks that the node lacks
	failed   atomic.Bool                         // the database is closed by a setting, or an attempt to open it has failed

	keysFile     string // at the start
	keysRequired bool
}

// Listen opens the explorer's port, unless an unsafe setting closes it. The caller must call Run.
func Listen(o Options) (*Host, error) {
	o.Log = o.Log.With("module", "explorer")
	h := &Host{o: o, database: databaseOf(o.Config.Explorer, o.Home)}
	if h.closed(config.ServiceExplorer) || h.closed(config.ServiceExplorerServer) {
		return h, nil
	}
	listener, err := api.Listen("explorer.listen", o.Config.Explorer.Listen)
	if err != nil {
		return nil, err
	}
	h.listener = listener.(*net.TCPListener)
	h.rememberKeys(o.Config)
	h.keysFile, h.keysRequired = api.ExplorerKeys(o.Config, o.Home)
	return h, nil
}

func (h *Host) closed(s config.Service) bool { return h.o.Config.Closed(string(h.o.Home), s) }

// databaseOf returns the path or URL of the explorer's database.
func databaseOf(c config.Explorer, home nodehome.Dir) string {
	if config.IsPostgresURL(c.Database) {
		return c.Database
	}
	file := cmp.Or(config.In(string(home), c.Database), home.ExplorerFile())
	if target, err := filepath.EvalSymlinks(file); err == nil {
		return target // its disk is the one whose space matters
	}
	return file
}

// Address returns the host:port of the explorer, or "" if its server is closed.
func (h *Host) Address() string {
	if h.listener == nil {
		return ""
	}
	return h.listener.Addr().String()
}

// Run indexes blocks and serves requests until ctx ends. If the whole explorer is closed, Run returns at once, and the
// pruner treats the database as unavailable.
func (h *Host) Run(ctx context.Context) {
	if h.listener != nil {
		defer h.listener.Close()
	} else if h.closed(config.ServiceExplorer) {
		h.failed.Store(true)
		return
	}
	defer h.logPanic()
	db, err := openDatabase(ctx, h.database, h.o.Log)
	if err != nil {
		h.failed.Store(true)
		if db = h.awaitDatabase(ctx, err); db == nil {
			return
		}
	}
	defer db.Close()
	h.db.Store(db)

	blocks := h.o.Source
	if dir := h.o.Config.Storage.Archive; dir != "" {
		archived := WithArchives(blocks, config.In(string(h.o.Home), dir))
		defer archived.Close()
		blocks = archived
	}
	indexer := explorerindex.New(db, blocks, h.indexOptions())
	var indexing sync.WaitGroup
	indexing.Go(func() { h.index(ctx, indexer.Run) })
	if h.listener != nil {
		if err := h.serve(ctx, query.New(db, indexer)); err != nil {
			h.o.Log.Error("the explorer's server has stopped; the node continues", "err", err)
		}
	}
	indexing.Wait()
}

// openDatabase opens a node's explorer database. Like the index, a migration must leave the node enough disk space.
func openDatabase(ctx context.Context, database string, log *slog.Logger) (*explorerstore.Store, error) {
	return explorerstore.OpenWith(ctx, database, explorerstore.MigrationOptions{Logger: log, SpareBytes: spareBytes(database)})
}

// spareBytes returns a function that reports the disk space that an SQLite database may use, or nil for PostgreSQL.
func spareBytes(database string) func() uint64 {
	if config.IsPostgresURL(database) {
		return nil
	}
	return func() uint64 {
		if space, known := disk.SpaceOf(filepath.Dir(database)); known {
			return space.Spare()
		}
		return math.MaxUint64
	}
}

// index restarts the indexer after each failure, unless the indexer needs blocks that have been pruned.
func (h *Host) index(ctx context.Context, run func(context.Context) error) {
	defer h.logPanic()
	for err := run(ctx); err != nil; err = run(ctx) {
		if errors.Is(err, explorer.ErrPruned) {
			h.stranded.Store(true)
			h.o.Log.Error("the explorer has stopped indexing, because it needs blocks that this node does not have: copy an archive that starts at "+
				"block 1 from another member, set storage.archive to it, and restart the node", "err", err)
			return
		}
		h.o.Log.Error("the explorer's indexer failed and will be restarted; the node continues", "err", err, "in", restartAfter)
		if !awake.Sleep(ctx, restartAfter) {
			return
		}
	}
}

// indexOptions returns options with which a SQLite index does not fill the node's disk.
func (h *Host) indexOptions() explorerindex.Options {
	o := explorerindex.Options{Logger: h.o.Log, Registry: h.o.Registry, Retry: firstRetry}
	if config.IsPostgresURL(h.database) {
		return o
	}
	dir := filepath.Dir(h.database)
	o.CheckSpace = func() error {
		return disk.CheckSpare(dir, "the explorer's index", "free some space, or move the index with explorer.database")
	}
	o.SpareBytes = spareBytes(h.database)
	return o
}

// logPanic must be deferred. It keeps a panic in the explorer from ending the node.
func (h *Host) logPanic() {
	if r := recover(); r != nil {
		h.o.Log.Error("the explorer crashed, please report this; the node continues without it", "err", r, "stack", string(debug.Stack()))
	}
}

// Needs reports which blocks the pruner must keep for the explorer. ok is false if blocks that the explorer
// needs have already been pruned.
func (h *Host) Needs() (r prune.Reader, ok bool) {
	// Without an archive, the explorer could never index a pruned block, so blocks are kept for as
	// long as there is disk space.
	r.Always = h.o.Config.Storage.Archive == "" && disk.CheckSpare(h.o.Home.DataDir(), "", "") == nil
	if db := h.db.Load(); db != nil {
		r.Above, _ = db.Height()
		r.SyncTo = db.SyncTo
	} else {
		r.Starting = !h.failed.Load()
	}
	return r, !h.stranded.Load()
}

// Height returns the last indexed block, or 0 until the database is open.
func (h *Host) Height() (height ledger.Height) {
	if db := h.db.Load(); db != nil {
		height, _ = db.Height()
	}
	return height
}

// awaitDatabase retries opening the database, and answers requests with status 503 meanwhile. It
// returns nil if ctx ends.
func (h *Host) awaitDatabase(ctx context.Context, err error) (db *explorerstore.Store) {
	if h.listener != nil {
		stop := h.serveUnavailable(ctx)
		defer stop()
	}
	for wait := firstRetry; err != nil; wait = min(2*wait, maxRetry) {
		h.o.Log.Error("cannot open the explorer's database; the node continues and will retry", "err", err, "in", wait)
		if !awake.Sleep(ctx, wait) {
			return nil
		}
		if db, err = openDatabase(ctx, h.database, h.o.Log); errors.Is(err, context.Canceled) {
			return nil
		}
	}
	return db
}

// serveUnavailable answers requests with status 503 until stop is called.
func (h *Host) serveUnavailable(ctx context.Context) (stop func()) {
	unavailable := ratelimit.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "5")
		w.Header().Set("Cache-Control", "no-store")
		http.Error(w, "The explorer's database is unavailable. The node is still running; see its log for the cause.", http.StatusServiceUnavailable)
	}), ratelimit.ServerOptions{HeaderTimeout: requestTimeout, Log: h.o.Log})
	// Closing the server when the database opens would reset its connections. Instead, it only stops accepting, and each
	// connection ends after one response.
	unavailable.SetKeepAlivesEnabled(false)
	context.AfterFunc(ctx, func() { _ = unavailable.Close() })
	listener := sharedListener{h.listener}
	var serving sync.WaitGroup
	serving.Go(func() { _ = unavailable.Serve(listener) })
	return func() {
		_ = listener.Close()
		serving.Wait()
		_ = h.listener.SetDeadline(time.Time{})
	}
}

// sharedListener lets successive HTTP servers use one port. Its Close method only interrupts Accept, and
// leaves the port open.
type sharedListener struct{ *net.TCPListener }

func (l sharedListener) Close() error { return l.SetDeadline(time.Unix(1, 0)) }

// Accept reports net.ErrClosed after Close, because an HTTP server would retry after a timeout.
func (l sharedListener) Accept() (net.Conn, error) {
	conn, err := l.TCPListener.Accept()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil, net.ErrClosed
	}
	return conn, err
}

// RollBack removes the blocks above height from a stopped node's explorer index, if the explorer is enabled. It
// migrates an earlier release's database first, and logs the progress.
func RollBack(ctx context.Context, c config.Explorer, home nodehome.Dir, height ledger.Height, log *slog.Logger) error {
	if c.Listen == "" {
		return nil
	}
	if err := config.CheckDatabase(string(home), c.Database); err != nil {
		return fmt.Errorf("roll back the explorer's index: explorer.database %w", err)
	}
	db, err := openDatabase(ctx, databaseOf(c, home), log)
	if err == nil {
		err = errors.Join(explorerindex.RollBack(ctx, db, height), db.Close())
	}
	if err != nil {
		return fmt.Errorf("roll back the explorer's index: %w", err)
	}
	return nil
}
