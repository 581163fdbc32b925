package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/chainproof"
)

const (
	// kept is how many snapshots stay at least: a newcomer may be fetching the last but one.
	kept = 2
	// bases is how many parts of the blocks that a node has begin with a snapshot, where old
	// blocks are removed.
	bases = 4
	// restFor is how long the keeper rests after each chunk, in times of what the chunk took:
	// consensus needs the processors more. A million accounts take some ten seconds so.
	restFor = 5
	// look is how often the keeper looks whether somebody asked for a snapshot.
	look = time.Second
	// recent is how old a block may be at least that is no old one being fetched: an idle
	// network's time stands still between two heartbeats.
	recent = time.Minute
	// leastHeight is that of the first snapshot: a node that has block 1 has the whole chain.
	leastHeight = 2
	// partial is the name of the directory in which a snapshot is made, wanted that of the file
	// which asks for one, and failed that of the file which says why there is none.
	partial = "partial"
	wanted  = "wanted"
	failed  = "failed"
)

// Options are what a keeper needs of its node.
type Options struct {
	Dir      string
	Interval time.Duration // between snapshots, in block time; 0: none but those asked for
	Network  *ledger.Network
	Store    *store.Store
	// Prove makes the proof of a height as soon as the blocks for it are there.
	Prove func(context.Context, ledger.Height) (*chainproof.Proof, error)
	// Base is the first block that the node has. If it is not the chain's, all that the node
	// has could be made anew only from the snapshot there, which stays.
	Base func() ledger.Height
	// Pruned is set where old blocks are removed: more snapshots stay, of which one is the
	// next base.
	Pruned bool
	// CheckSpace is why nothing more may be written to the disk, or nil.
	CheckSpace func() error
	Log        *slog.Logger
}

// Keeper takes snapshots while the node runs, and keeps the newest. All nodes with one interval
// take theirs at the same heights: the first ones of each interval.
type Keeper struct {
	Options
	pinned chan *store.Pinned // capacity 1

	mu     sync.Mutex
	last   ledger.UnixTime // of the block before; mu
	busy   bool            // with a snapshot; mu
	closed bool            // mu
	all    []*Snapshot     // ascending; mu
}

// NewKeeper lists the snapshots in the directory, and removes what a killed node left incomplete.
func NewKeeper(o Options) (*Keeper, error) {
	k := &Keeper{Options: o, pinned: make(chan *store.Pinned, 1), last: o.Store.Time()}
	if err := Remove(filepath.Join(o.Dir, partial)); err != nil {
		return nil, err
	}
	_ = atomicfile.RemoveTemporary(o.Dir) // the directory may not exist yet
	var err error
	k.all, err = List(o.Dir)
	return k, err
}

// List returns the snapshots in a directory, ascending by height. What cannot be read is
// passed over.
func List(dir string) ([]*Snapshot, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var out []*Snapshot
	for _, e := range entries {
		if s, err := Open(filepath.Join(dir, e.Name())); err == nil && e.Name() == DirectoryName(s.Height) {
			out = append(out, s)
		}
	}
	return out, nil
}

// DirectoryName is where a snapshot is in its node's directory: it sorts as the heights do.
func DirectoryName(height ledger.Height) string { return fmt.Sprintf("%019d", height) }

// All are the snapshots that there are, ascending.
func (k *Keeper) All() []*Snapshot {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.all
}

// Committed hears of each block, right after its commit, and holds the state where a snapshot
// is due. It does not wait.
func (k *Keeper) Committed(at ledger.UnixTime) {
	k.mu.Lock()
	defer k.mu.Unlock()
	interval := ledger.UnixTime((k.Interval + time.Second - 1) / time.Second)
	due := interval > 0 && k.last > 0 && at/interval != k.last/interval && time.Since(time.Unix(int64(at), 0)) < max(k.Interval, recent)
	if k.last = at; due {
		k.pin()
	}
}

// pin begins a snapshot of the latest state, unless one is under way. Needs mu.
func (k *Keeper) pin() {
	if k.busy || k.closed || len(k.all) > 0 && k.all[len(k.all)-1].Height == k.Store.Height() {
		return
	}
	p, err := k.Store.Pin()
	if err != nil {
		k.Log.Error("no snapshot is taken", "err", err)
		return
	}
	k.busy = true
	k.pinned <- p
}

// Run takes the snapshots until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	ticker := time.NewTicker(look)
	defer ticker.Stop()
	defer k.end()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			if all := k.All(); k.Store.Height() < leastHeight || len(all) > 0 && all[len(all)-1].Height == k.Store.Height() {
				continue // a request stays until there is a new block
			}
			if err := os.Remove(filepath.Join(k.Dir, wanted)); err == nil {
				k.mu.Lock()
				k.pin()
				k.mu.Unlock()
			}
		case p := <-k.pinned:
			if err := k.take(ctx, p); err != nil && ctx.Err() == nil {
				k.Log.Error("a snapshot could not be taken: the next one is tried as usual", "height", p.Height(), "err", err)
				_ = atomicfile.WriteFile(filepath.Join(k.Dir, failed), 0o600, []byte(err.Error())) // for who asked; the log has it
			}
			k.mu.Lock()
			k.busy = false
			k.mu.Unlock()
		}
	}
}

// end lets go what is held, and holds nothing more.
func (k *Keeper) end() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.closed = true
	select {
	case p := <-k.pinned:
		_ = p.Close()
	default:
	}
}

// Ask requests a snapshot of the current state from the node that keeps its snapshots in dir.
func Ask(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := os.Remove(filepath.Join(dir, failed)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return atomicfile.WriteFile(filepath.Join(dir, wanted), 0o600, nil)
}

// Failed is why a snapshot was not taken since Ask, or nil.
func Failed(dir string) error {
	why, err := os.ReadFile(filepath.Join(dir, failed))
	if err != nil {
		return nil
	}
	return errors.New(string(why))
}

// take writes the snapshot of the pinned state, closes p, and removes obsolete snapshots.
func (k *Keeper) take(ctx context.Context, p *store.Pinned) error {
	began := time.Now()
	dir := filepath.Join(k.Dir, partial)
	final := filepath.Join(k.Dir, DirectoryName(p.Height()))
	err := k.write(ctx, dir, p) // syncs each file and dir
	if err == nil {
		// The snapshot must be durable before older snapshots and blocks are removed.
		err = errors.Join(atomicfile.Rename(dir, final), atomicfile.SyncDir(filepath.Dir(k.Dir)))
	}
	if err != nil {
		return errors.Join(err, Remove(dir))
	}
	s, err := Open(final)
	if err != nil {
		return err
	}
	k.Log.Info("took a snapshot", "height", s.Height, "keys", s.Keys, "bytes", s.Bytes, "took", time.Since(began).Round(time.Millisecond))
	k.mu.Lock()
	var old []*Snapshot
	k.all, old = k.useful(append(k.all[:len(k.all):len(k.all)], s))
	k.mu.Unlock()
	for _, s := range old {
		err = errors.Join(err, Remove(s.Dir))
	}
	return err
}

// useful parts the snapshots that stay from the others.
func (k *Keeper) useful(all []*Snapshot) (stay, others []*Snapshot) {
	const never = ledger.Height(math.MaxInt64)
	base, top := k.Base(), all[len(all)-1].Height
	next, apart := base, never
	if k.Pruned {
		apart = max(1, (top-base)/bases)
	}
	if base <= 1 { // whatever is lost can be made anew from the genesis
		next = apart
	}
	for i, s := range all {
		switch {
		case i >= len(all)-kept:
			stay = append(stay, s)
		case s.Height >= next:
			stay, next = append(stay, s), min(never, s.Height+apart)
		default:
			others = append(others, s)
		}
	}
	return stay, others
}

// rest leaves the processors to others after each chunk, and the disk to the chain.
func (k *Keeper) rest(ctx context.Context) func(took time.Duration) error {
	return func(took time.Duration) error {
		if err := k.CheckSpace(); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-time.After(restFor * took):
		}
		return ctx.Err()
	}
}

// write writes the snapshot of what is pinned into dir, and closes that.
func (k *Keeper) write(ctx context.Context, dir string, p *store.Pinned) error {
	w, err := NewWriter(dir, Manifest{
		Network: k.Network.ID, NetworkHash: k.Network.Hash, Height: p.Height(), Time: p.Time(), Root: p.Root(),
	}, k.rest(ctx))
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
