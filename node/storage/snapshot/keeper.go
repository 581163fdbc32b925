package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/node/storage/disk"
)

const (
	// restFactor is the ratio of idle time to working time, which leaves most of the CPU to consensus. At this
	// ratio, a snapshot of a million accounts takes about ten seconds.
	restFactor = 5
	// pollInterval is how often TakeNow checks the keeper's progress.
	pollInterval = 100 * time.Millisecond
	// A block that is older than both recentBlockAge and the snapshot interval triggers no snapshot, because
	// the node is catching up. recentBlockAge allows for an idle network, where block time lags by one
	// heartbeat interval.
	recentBlockAge = time.Minute
	// minHeight is the lowest height of a snapshot. A snapshot at block 1 would skip no blocks.
	minHeight = 2
	// partialName is the directory in which a snapshot is written.
	partialName = "partial"
)

// Options configure a Keeper.
type Options struct {
	Dir      string
	Interval time.Duration // between snapshots, in block time; if 0, they are taken only on request
	Network  *ledger.Network
	Store    *store.Store
	// Prove returns the proof of a height, after waiting for the blocks that the proof needs.
	Prove func(context.Context, ledger.Height) (*chainproof.Proof, error)
	// Base returns the node's first block. If that height is above 1, the snapshot at that height is kept,
	// because lost data can only be rebuilt from that snapshot.
	Base func() ledger.Height
	// Retention decides which older snapshots are kept, because pruning can only advance to a snapshot's height.
	Retention Retention
	// CheckSpace returns an error if the disk is too full to continue.
	CheckSpace func() error
	Log        *slog.Logger
}

// Keeper takes snapshots while the node runs, and removes obsolete ones. Nodes with the same interval
// take their snapshots at the same heights: at the first block of each interval.
type Keeper struct {
	Options
	rest   time.Duration      // restFactor, or 0 in a stopped node
	pinned chan *store.Pinned // capacity 1
	chunks atomic.Int64       // written for the snapshot in progress

	announced ledger.Height // Pruning.Below, as last logged; owned by Run

	mu         sync.Mutex
	last       ledger.UnixTime    // the previous block's time; mu
	busy       bool               // a snapshot is in progress; mu
	warned     time.Time          // when an unreadable chunk was last logged; mu
	closed     bool               // mu
	failure    error              // the most recent one; mu
	all        []*Snapshot        // ascending; mu
	unverified map[*Snapshot]bool // the members of `all` that were found on disk and have not passed a check; mu
}

// NewKeeper lists the snapshots in the directory, and removes any incomplete snapshot left by a killed node.
func NewKeeper(o Options) (*Keeper, error) {
	k := &Keeper{Options: o, rest: restFactor, pinned: make(chan *store.Pinned, 1), last: o.Store.Time()}
	if err := Remove(filepath.Join(o.Dir, partialName)); err != nil {
		return nil, err
	}
	_ = atomicfile.RemoveTemporary(o.Dir) // the directory may not exist yet
	var err error
	k.all, err = List(o.Dir)
	k.unverified = map[*Snapshot]bool{}
	for _, s := range k.all {
		k.unverified[s] = true
	}
	return k, err
}

// List returns the snapshots in a directory, in ascending order. It skips unreadable snapshots.
func List(dir string) ([]*Snapshot, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var out []*Snapshot
	for _, e := range entries {
		s, err := Open(filepath.Join(dir, e.Name()))
		if disk.Exhausted(err) {
			return nil, err
		}
		if err == nil && e.Name() == DirectoryName(s.Height) {
			out = append(out, s)
		}
	}
	return out, nil
}

// DirectoryName returns the name of a snapshot's directory. The names sort by height.
func DirectoryName(height ledger.Height) string { return fmt.Sprintf("%019d", height) }

// All returns the snapshots in ascending order, including those that are not verified.
func (k *Keeper) All() []*Snapshot {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.all
}

// newest returns the height of the newest snapshot, or 0. The caller holds mu.
func (k *Keeper) newest() ledger.Height {
	if len(k.all) == 0 {
		return 0
	}
	return k.all[len(k.all)-1].Height
}

// Committed must be called immediately after each commit. It pins the state if a snapshot is due, and
// does not block.
func (k *Keeper) Committed(at ledger.UnixTime) {
	k.mu.Lock()
	defer k.mu.Unlock()
	interval := ledger.UnixTime((k.Interval + time.Second - 1) / time.Second)
	due := interval > 0 && k.last > 0 && at/interval != k.last/interval && time.Since(time.Unix(int64(at), 0)) < max(k.Interval, recentBlockAge)
	if k.last = at; due {
		k.pin()
	}
}

// pin starts a snapshot of the latest state, unless that snapshot exists or any snapshot is in progress. The
// caller holds mu.
func (k *Keeper) pin() {
	if k.busy || k.closed || k.Store.Height() < minHeight || k.newest() == k.Store.Height() {
		return
	}
	p, err := k.Store.Pin()
	if err != nil {
		k.fail(k.Store.Height(), err)
		return
	}
	k.busy = true
	k.chunks.Store(0)
	k.pinned <- p
}

// fail records why a snapshot was not taken. The caller holds mu.
func (k *Keeper) fail(height ledger.Height, err error) {
	k.Log.Error("cannot take a snapshot; the next one is attempted as scheduled", "height", height, "err", err)
	k.failure = fmt.Errorf("the node could not take a snapshot: %w", err)
}

// TakeNow starts a snapshot, or waits for the one in progress, and returns the completed snapshot's
// DirectoryName. TakeNow reports each change of status. A snapshot that has started is completed even if ctx
// ends.
func (k *Keeper) TakeNow(ctx context.Context, progress func(string)) (name string, err error) {
	k.mu.Lock()
	before, earlierFailure := k.newest(), k.failure
	k.mu.Unlock()
	for reported := ""; awake.Sleep(ctx, pollInterval); {
		k.mu.Lock()
		newest, failure := k.newest(), k.failure
		if newest == before && failure == earlierFailure {
			k.pin()
		}
		status := "Waiting for a new block."
		if k.busy {
			status = fmt.Sprintf("Waiting for the node to write the state (%d chunks so far) "+
				"and commit the two blocks that prove the snapshot.",
				k.chunks.Load())
		}
		k.mu.Unlock()
		switch {
		case newest > before:
			return DirectoryName(newest), nil
		case failure != earlierFailure:
			return "", failure
		case status != reported:
			reported = status
			progress(status)
		}
	}
	return "", ctx.Err()
}

// Run verifies the existing snapshots, and writes new ones, until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	var checks sync.WaitGroup
	defer checks.Wait()
	defer k.close()
	checks.Go(func() { k.runChecks(ctx) })
	for {
		k.announcePruning()
		select {
		case <-ctx.Done():
			return
		case p := <-k.pinned:
			err := k.take(ctx, p)
			k.mu.Lock()
			if k.busy = false; err != nil && ctx.Err() == nil {
				k.fail(p.Height(), err)
			}
			k.mu.Unlock()
		}
	}
}

// close releases any pinned state, and prevents further snapshots.
func (k *Keeper) close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.closed = true
	select {
	case p := <-k.pinned:
		_ = p.Close()
	default:
	}
}

// save writes the snapshot of the pinned state durably, and closes p.
func (k *Keeper) save(ctx context.Context, p *store.Pinned) (*Snapshot, error) {
	began := time.Now()
	dir := filepath.Join(k.Dir, partialName)
	final := filepath.Join(k.Dir, DirectoryName(p.Height()))
	err := k.write(ctx, dir, p) // syncs each file and dir
	if err == nil {
		// The snapshot must be durable before older snapshots and blocks are removed.
		err = errors.Join(atomicfile.Rename(dir, final), atomicfile.SyncDir(filepath.Dir(k.Dir)))
	}
	if err != nil {
		return nil, errors.Join(err, Remove(dir))
	}
	s, err := Open(final)
	if err != nil {
		return nil, err
	}
	s.RecordVerified(k.Dir) // by Pinned.Err
	k.Log.Info("took a snapshot", "height", s.Height, "keys", s.Keys, "bytes", s.Bytes, "took", time.Since(began).Round(time.Millisecond))
	return s, nil
}

// take saves the snapshot of the pinned state, and removes obsolete snapshots.
func (k *Keeper) take(ctx context.Context, p *store.Pinned) error {
	s, err := k.save(ctx, p)
	if err != nil {
		return err
	}
	for _, old := range k.add(s) {
		err = errors.Join(err, Remove(old.Dir))
	}
	return err
}

// add lists a new snapshot, and drops and returns the obsolete ones. Only verified snapshots can make another obsolete.
func (k *Keeper) add(taken *Snapshot) (obsolete []*Snapshot) {
	k.mu.Lock()
	defer k.mu.Unlock()
	all, base := append(slices.Clip(k.all), taken), k.Base()
	for _, s := range all {
		counted := slices.DeleteFunc(slices.Clone(all), func(other *Snapshot) bool { return other != s && k.unverified[other] })
		if _, old := k.Retention.partition(counted, base); slices.Contains(old, s) {
			obsolete = append(obsolete, s)
		}
	}
	k.all = all
	for _, s := range obsolete {
		k.drop(s)
	}
	return obsolete
}

// drop removes a snapshot from the list. The caller holds mu.
func (k *Keeper) drop(s *Snapshot) {
	k.all = slices.DeleteFunc(slices.Clone(k.all), func(other *Snapshot) bool { return other == s })
	delete(k.unverified, s)
}

// announcePruning logs the next removal of old blocks, if it has changed.
func (k *Keeper) announcePruning() {
	if !k.Retention.prunes() {
		return
	}
	if next := k.Retention.NextPruning(k.All(), k.Base()); next != nil && next.Below != k.announced {
		k.announced = next.Below
		k.Log.Info("next pruning: " + next.String())
	}
}

// afterChunk returns a function that counts a chunk, checks the free disk space and yields the CPU.
func (k *Keeper) afterChunk(ctx context.Context) func(took time.Duration) error {
	return func(took time.Duration) error {
		k.chunks.Add(1)
		if err := k.CheckSpace(); err != nil {
			return err
		}
		awake.Sleep(ctx, k.rest*took)
		return ctx.Err()
	}
}

// write writes the snapshot of the pinned state into dir, and closes p.
func (k *Keeper) write(ctx context.Context, dir string, p *store.Pinned) error {
	w, err := NewWriter(dir, Manifest{
		Network: k.Network.ID, NetworkHash: k.Network.Hash, Height: p.Height(), Time: p.Time(), Root: p.Root(),
	}, k.afterChunk(ctx))
	if err == nil {
		err = w.State(p.Rows())
	}
	if err := errors.Join(err, p.Err(), p.Close()); err != nil {
		return err
	}
	proof, err := k.Prove(ctx, p.Height())
	if err != nil {
		return err
	}
	if err := w.Proof(proof.Write); err != nil {
		return err
	}
	return w.Close()
}
