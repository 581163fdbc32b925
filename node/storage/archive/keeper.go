package archive

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/disk"
)

const (
	// pollEvery is how often a Keeper checks for a complete range or a changed directory.
	pollEvery = 5 * time.Second
	// recheckEvery is how often a Keeper checks the archive even if nothing has changed.
	recheckEvery = time.Minute
	// repeatEvery is how often a Keeper logs the same error again.
	repeatEvery = 10 * time.Minute
)

// Keeper extends a running node's configured archive, and tells the pruner which blocks are safely archived. It
// is safe for concurrent use, and implements prometheus.Collector.
type Keeper struct {
	known disk.KnownDirs
	log   *slog.Logger

	sealed                       atomic.Uint64
	extendFailing, verifyFailing atomic.Bool

	mu     sync.Mutex
	writer *Writer // mu

	// Only Run uses the remaining fields.
	checked    time.Time
	checkedTo  ledger.Height
	directory  os.FileInfo // as of the last check; nil if it was missing
	lastError  string
	logged     time.Time
	unrecorded bool // the failure to update known was logged
}

// NewKeeper returns a Keeper that owns w. The Keeper never starts a new archive in a directory that is listed in
// `known`.
func NewKeeper(w *Writer, known disk.KnownDirs, log *slog.Logger) *Keeper {
	w.MayStart = w.MayStart && !known.MayContain(w.Dir)
	w.Notify = func(event string) { log.Warn(event) }
	return &Keeper{writer: w, known: known, log: log}
}

// Run archives the complete ranges below the node's height until ctx ends.
func (k *Keeper) Run(ctx context.Context, height func() int64) {
	for ctx.Err() == nil {
		if to := ledger.Height(max(0, height()-1)); k.due(to) {
			k.extend(ctx, to)
		}
		awake.Sleep(ctx, pollEvery)
	}
}

func (k *Keeper) due(to ledger.Height) bool {
	directory, _ := os.Stat(k.writer.Dir) // extend reports the error
	return !unchanged(k.directory, directory) || time.Since(k.checked) >= recheckEvery ||
		k.writer.end(to+1) != k.writer.end(k.checkedTo+1)
}

func (k *Keeper) extend(ctx context.Context, to ledger.Height) {
	k.mu.Lock()
	defer k.mu.Unlock()
	sealed, err := k.writer.Extend(to)
	if errors.Is(err, ErrBusy) || ctx.Err() != nil {
		return
	}
	k.sealed.Store(uint64(sealed))
	k.checked, k.checkedTo = time.Now(), to
	k.directory, _ = os.Stat(k.writer.Dir)
	if exists, _ := Exists(k.writer.Dir); exists {
		k.writer.MayStart = false
		k.record()
	}
	k.report(err)
}

// record adds the archive's directory to k.known. Archiving continues even if that list of directories cannot
// be written, for example in a read-only home.
func (k *Keeper) record() {
	err := k.known.Add(k.writer.Dir)
	if err != nil && !k.unrecorded {
		k.log.Warn("cannot record the archive's directory, so an unmounted volume may go undetected; "+
			"if data/ is lost, mount the archive before starting the node",
			"err", err)
	}
	k.unrecorded = err != nil
}

func (k *Keeper) report(err error) {
	wasFailing := k.extendFailing.Swap(err != nil)
	switch {
	case err == nil && wasFailing:
		k.log.Info("archiving has resumed", "dir", k.writer.Dir)
	case err != nil && (!wasFailing || err.Error() != k.lastError || time.Since(k.logged) >= repeatEvery):
		k.log.Error("archiving failed; blocks that are not in the archive are not pruned", "dir", k.writer.Dir, "err", err)
		k.lastError, k.logged = err.Error(), time.Now()
	}
}

// Sealed returns the height up to which the node's blocks are listed in the archive.
func (k *Keeper) Sealed() ledger.Height { return ledger.Height(k.sealed.Load()) }

// Confirm calls Writer.Confirm, and records a failure for the metrics.
func (k *Keeper) Confirm(first, last ledger.Height) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	err := k.writer.Confirm(first, last)
	k.verifyFailing.Store(err != nil)
	return err
}

var (
	heightMetric  = prometheus.NewDesc("tallystick_archive_height", "Highest block in the configured archive when it was last readable.", nil, nil)
	failingMetric = prometheus.NewDesc("tallystick_archive_failing", "1 while the configured archive is missing, damaged or cannot be extended.", nil, nil)
)

// FailedMetrics returns the metrics of a configured archive whose Keeper could not be created.
func FailedMetrics() prometheus.Collector {
	k := &Keeper{writer: new(Writer)}
	k.extendFailing.Store(true)
	return k
}

// Describe implements prometheus.Collector.
func (k *Keeper) Describe(to chan<- *prometheus.Desc) { prometheus.DescribeByCollect(k, to) }

// Collect implements prometheus.Collector.
func (k *Keeper) Collect(to chan<- prometheus.Metric) {
	failing := 0.0
	if k.extendFailing.Load() || k.verifyFailing.Load() {
		failing = 1
	}
	to <- prometheus.MustNewConstMetric(heightMetric, prometheus.GaugeValue, float64(k.writer.Last()))
	to <- prometheus.MustNewConstMetric(failingMetric, prometheus.GaugeValue, failing)
}
