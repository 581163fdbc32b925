// Package index follows a chain and writes the explorer's tables.
//
// It reads blocks in order from a Source, and writes their events and the resulting state. One database
// transaction covers the blocks that are available, and under heavy load those of up to a second. The cursor
// (the last indexed height) is updated in the same transaction, so each block is indexed exactly once even
// after a crash. Batching does not affect the results of queries.
//
// An impossible or unknown event stops the index with an error. The index also periodically
// compares balances, supplies and accounts with proofs of the node's state, and records any
// differences.
package index

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
)

// Limits of one database transaction while the index is catching up. The more transfers it has, the more of them
// share each page that it rewrites.
const (
	batchBlocks = 1000
	batchBytes  = 32 << 20
)

// logBytesPerEvent is the space that a transfer among millions of accounts can take in SQLite's write-ahead log.
const logBytesPerEvent = 40 << 10

// batchWork limits the work of one database transaction. Until the commit, an event takes up to about 500 bytes of
// memory, and space in the log.
func (x *Index) batchWork() int {
	events := min(500_000, uint64(debug.SetMemoryLimit(-1))>>10)
	if x.o.SpareBytes != nil {
		events = min(events, x.o.SpareBytes()/logBytesPerEvent)
	}
	return int(events)
}

// ErrOtherNetwork means that the database contains another chain's blocks. Retrying does not help.
var ErrOtherNetwork = errors.New("the database belongs to another network")

// minCommitInterval limits the index to five database transactions per second on a network with
// many small blocks.
const minCommitInterval = 200 * time.Millisecond

// Under heavy load, consecutive commits would rewrite mostly the same pages. A database transaction that already has
// busyWork events therefore waits for more blocks, until it is maxCommitDelay old. The delay must be shorter
// than the time for which a query waits for the index.
const (
	catchUpAge     = 5 * time.Second // an index that is further behind ignores maxCommitDelay
	busyWork       = 60
	maxCommitDelay = time.Second
)

// rankWhenIdleFor is the time without transactions after which the index applies all pending changes to the ranking of
// holders, so that readers need not.
const rankWhenIdleFor = 2 * time.Second

// Options configure the index. The zero value is valid.
type Options struct {
	Logger   *slog.Logger          // nil: none
	Registry prometheus.Registerer // nil: no metrics
	// From is the first height to reindex. That block and all later blocks are rolled back first. If From is
	// nil, indexing resumes from the cursor. Height 0 reindexes everything, including the genesis.
	From *ledger.Height
	// AtOnce is the maximum number of concurrent block requests while catching up; 0 means 1. Concurrency hides
	// the latency of a remote source. Fewer requests are used if blocks are large.
	AtOnce int
	// Reconcile is the interval between comparisons with the node's state. 0 means one minute, and
	// a negative value disables the comparisons.
	Reconcile time.Duration
	// Retry is the initial delay after an error; 0 means one second. The delay grows to at most 30 times Retry.
	Retry time.Duration
	// CheckSpace, if not nil, is called before each database transaction, and before each part of a successor's
	// genesis block. If it returns an error, for example because the disk is nearly full, nothing is written.
	CheckSpace func() error
	// SpareBytes, if not nil, returns the disk space that the next database transaction may use. The transaction
	// ends after the block that could fill that space.
	SpareBytes func() uint64
	// Fatal makes Run return on any error, not only on permanent ones.
	Fatal bool
}

// Index follows a chain. Only one goroutine may call Run; the other methods are safe for concurrent
// use.
type Index struct {
	db      *store.Store
	src     explorer.Source
	o       Options
	metrics *metrics

	head atomic.Uint64 // the source's last known height

	wrote bool // the index has held the write lock at least once; owned by Run's goroutine

	problem atomic.Pointer[error] // the error that is blocking progress, or nil
}

// New returns an index that writes the blocks of src to db.
func New(db *store.Store, src explorer.Source, o Options) *Index {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.Reconcile = cmp.Or(o.Reconcile, time.Minute)
	o.AtOnce = max(o.AtOnce, 1)
	o.Retry = cmp.Or(o.Retry, time.Second)
	return &Index{db: db, src: src, o: o, metrics: newMetrics(o.Registry)}
}

// Head is the highest block that the source is known to have.
func (x *Index) Head() ledger.Height { return ledger.Height(x.head.Load()) }

// Err returns the error that is blocking progress, or nil.
func (x *Index) Err() error {
	if err := x.problem.Load(); err != nil {
		return *err
	}
	return nil
}

// maxBackoff is the longest retry delay, as a multiple of Options.Retry.
const maxBackoff = 30

// Run follows the chain. It returns nil when ctx ends, or a permanent error: store.ErrBusy, store.ErrSchemaChanged,
// ErrOtherNetwork or explorer.ErrPruned. If Run has held the write lock before, it retries after ErrBusy: PostgreSQL may
// not yet have closed the broken connection that held the lock. After any other error, Run restarts from the
// cursor, backing off while it makes no progress.
func (x *Index) Run(ctx context.Context) error {
	wait := x.o.Retry
	for {
		before, _ := x.db.Height()
		err := recovered(func() error { return x.follow(ctx) })
		if ctx.Err() != nil {
			return nil
		}
		x.problem.Store(&err)
		if x.o.Fatal || fatal(err) && !(x.wrote && errors.Is(err, store.ErrBusy)) {
			return err
		}
		x.o.Logger.Error("explorer indexing failed; retrying", "error", err, "in", wait)
		x.metrics.errors.Inc()
		if after, _ := x.db.Height(); after > before {
			wait = x.o.Retry
		}
		if !awake.Sleep(ctx, wait) {
			return nil
		}
		wait = min(2*wait, maxBackoff*x.o.Retry)
	}
}

// The `recovered` function converts a panic into an error. The index may run inside a node, which must survive
// an explorer bug or a corrupt database row.
func recovered(do func() error) (err error) {
	defer func() {
		if crash := recover(); crash != nil {
			err = &problem{"an internal error occurred", fmt.Errorf("internal error in the explorer, please report it: %v\n%s", crash, debug.Stack())}
		}
	}()
	return do()
}

func fatal(err error) bool {
	return errors.Is(err, store.ErrBusy) || errors.Is(err, store.ErrSchemaChanged) ||
		errors.Is(err, ErrOtherNetwork) || errors.Is(err, explorer.ErrPruned)
}

// follow indexes blocks until an error occurs or ctx ends.
func (x *Index) follow(ctx context.Context) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	w, err := x.db.Writer(ctx)
	if err != nil {
		return err
	}
	x.wrote = true
	defer func() { err = errors.Join(err, w.Close()) }()
	state, next, err := x.begin(ctx, w)
	if err != nil {
		return err
	}
	if x.Head() < next {
		x.problem.Store(nil) // normally a commit clears the error, but there is no block to commit
	}
	prefetch := x.newPrefetcher(ctx, next)
	defer prefetch.wait()
	defer cancel()
	checks := make(chan *comparison)
	if x.o.Reconcile > 0 {
		var comparing sync.WaitGroup
		comparing.Go(func() { x.comparePeriodically(ctx, checks) })
		defer comparing.Wait()
		defer cancel()
	}
	return x.work(ctx, state, prefetch, checks)
}

// Index.work writes blocks and the results of comparisons as they arrive, and updates the ranking while it is idle.
func (x *Index) work(ctx context.Context, state *state, prefetch *prefetcher, checks <-chan *comparison) error {
	var last time.Time // the start of the last batch
	busy, idle := time.Now(), time.NewTimer(rankWhenIdleFor)
	defer idle.Stop()
	for {
		select {
		case <-idle.C:
			if state.ranker.Pending() && x.checkSpace() == nil {
				if err := state.commitRanks(ctx); err != nil {
					return err
				}
				idle.Reset(0)
			}
		case <-ctx.Done():
			return ctx.Err()
		case c := <-checks:
			if err := x.record(ctx, state.w, c); err != nil {
				return err
			}
		case f, ok := <-prefetch.blocks:
			if !ok {
				return prefetch.err
			}
			if f.block.Height+batchBlocks > x.Head() && !awake.Sleep(ctx, minCommitInterval-time.Since(last)) {
				return ctx.Err()
			}
			last = time.Now()
			txCount := state.txCount
			if err := x.batch(ctx, state, prefetch, f); err != nil {
				return err
			}
			if state.txCount > txCount {
				busy = time.Now()
			}
			idle.Reset(rankWhenIdleFor - time.Since(busy))
		}
	}
}

// begin applies Options.From, and returns the indexed state and the next height to index.
func (x *Index) begin(ctx context.Context, w *store.Writer) (*state, ledger.Height, error) {
	height, ok, err := store.Cursor(ctx, w)
	if err != nil {
		return nil, 0, err
	}
	if ok {
		if err := checkNetwork(ctx, w, x.src.Network()); err != nil {
			return nil, 0, err
		}
	}
	if from := x.o.From; from != nil {
		if ok && *from == 0 {
			if err := empty(ctx, w); err != nil {
				return nil, 0, err
			}
			ok = false
		} else if ok && *from <= height {
			if err := rollBack(ctx, w, *from-1); err != nil {
				return nil, 0, err
			}
			height = *from - 1
		}
		x.o.From = nil // apply it only once
	}
	open, err := countDifferences(ctx, w)
	if err != nil {
		return nil, 0, err
	}
	x.metrics.differences.Set(float64(open)) // a restart must not clear the alert
	if ok {
		x.metrics.height.Set(float64(height))
	}
	if err := refreshHead(ctx, x.src, &x.head); err != nil {
		return nil, 0, err
	}
	s := newState(w)
	if !ok {
		return s, 0, nil
	}
	if err := s.load(ctx, height); err != nil {
		return nil, 0, err
	}
	if err := x.checkHead(ctx, s, height); err != nil {
		return nil, 0, err
	}
	return s, height + 1, nil
}

// checkHead rejects a source that has a different block at the last indexed height.
func (x *Index) checkHead(ctx context.Context, s *state, height ledger.Height) error {
	if x.Head() < height {
		return nil // the source may still be catching up
	}
	b, err := x.src.Block(ctx, height)
	if err != nil {
		return sourceError(fmt.Errorf("request block %d: %w", height, err))
	}
	if b != nil && b.Hash != s.prevHash {
		return fmt.Errorf(
			"%w: its block %d is %s, but the node's is %s: use another database, or reindex with --from 0",
			ErrOtherNetwork, height, s.prevHash, b.Hash)
	}
	return nil
}

func checkNetwork(ctx context.Context, w *store.Writer, net *ledger.Network) error {
	var hash []byte
	var id string
	if err := w.QueryRow(ctx, "SELECT network_hash, network_id FROM progress WHERE id = 1").Scan(&hash, &id); err != nil {
		return fmt.Errorf("read the network: %w", err)
	}
	if string(hash) != string(net.Hash[:]) {
		return fmt.Errorf("%w: it contains blocks of %q, but the node is on %q: use another database", ErrOtherNetwork, id, net.ID)
	}
	return nil
}

// batch indexes the fetched block f in one transaction, together with any later blocks that are already
// fetched or, under heavy load, that the source already has or that arrive within maxCommitDelay.
func (x *Index) batch(ctx context.Context, s *state, prefetch *prefetcher, f *fetched) error {
	started, maxWork := time.Now(), x.batchWork()
	if err := x.checkSpace(); err != nil {
		return err
	}
	if err := s.w.Begin(ctx); err != nil {
		return err
	}
	blocks := 0
	txs := 0
	total := 0
	size := uint64(0)
	full := false
	var height ledger.Height
	for f != nil {
		last := f.block
		height = last.Height
		if err := x.write(ctx, s, last); err != nil {
			return err
		}
		prefetch.release(f)
		blocks = blocks + 1
		txs = txs + len(last.Txs)
		total = total + work(last)
		size = size + last.SizeBytes
		if full = blocks >= batchBlocks || size >= batchBytes || total >= maxWork; full {
			break
		}
		switch f = prefetch.ready(); {
		case f != nil || total < busyWork:
		case last.Height < x.Head() && time.Since(time.Unix(int64(last.Time), 0)).Abs() > catchUpAge: // the next block is being fetched
			f = prefetch.await(maxCommitDelay)
		case inBurst(last):
			f = prefetch.await(maxCommitDelay - time.Since(started))
		}
	}
	if err := s.commit(ctx, height); err != nil {
		return err
	}
	x.problem.Store(nil)
	x.metrics.committed(height, x.Head(), blocks, txs, time.Since(started))
	if full {
		x.o.Logger.Info("indexing", "height", height, "of", x.Head(), "transactions", txs)
	}
	return nil
}

func (x *Index) checkSpace() error {
	if x.o.CheckSpace == nil {
		return nil
	}
	if err := x.o.CheckSpace(); err != nil {
		return &problem{"its disk is nearly full", err}
	}
	return nil
}

// inBurst reports whether more transactions probably follow a block. An empty block ends a burst. A block whose time
// is far from the present is not from a running chain.
func inBurst(b *explorer.Block) bool {
	return len(b.Txs) > 0 && time.Since(time.Unix(int64(b.Time), 0)).Abs() < time.Minute
}

func (x *Index) write(ctx context.Context, s *state, b *explorer.Block) (err error) {
	if b.Height == 0 {
		net := x.src.Network()
		s.w.Add(store.Progress, int64(1), net.ID, net.Hash[:], int64(net.ChainID), net.Settlement[:], int64(0))
	}
	previousMs := s.prevTime
	if b.Predecessor != nil {
		err = x.opening(ctx, s, b)
	} else {
		err = s.block(ctx, b)
	}
	if err != nil {
		return fmt.Errorf("block %d: %w", b.Height, err)
	}
	s.trackPeriods(b, previousMs)
	return nil
}
