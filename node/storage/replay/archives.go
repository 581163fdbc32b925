// Package replay supplies committed blocks with their results (Source). It executes blocks again to recover results,
// which archives do not contain and CometBFT's stores keep only for recent blocks. Each state root is compared with
// the next header.
package replay

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/archive"
)

// cacheBytes is the size of the state cache and of the signer cache.
const cacheBytes = 16 << 20

// Archives replays archived blocks from block 1 on an in-memory state. Each block is verified as by `tally
// archive verify`. Archives is not safe for concurrent use.
type Archives struct {
	Genesis *genesis.Document

	dirs     []string
	archives []*archive.Archive
	follower *archive.Follower
	state    *State

	next func() (archive.Archived, error, bool) // nil if the files must be reopened
	stop func()
}

// ExecutionError means that a block failed to execute. Unlike a read error, this failure is permanent.
type ExecutionError struct{ error }

func (e *ExecutionError) Unwrap() error { return e.error }

// MissingError means that none of the archives in Dirs has the block at Height.
type MissingError struct {
	Dirs   []string
	Height ledger.Height
}

func (e *MissingError) Error() string {
	return fmt.Sprintf("the archive %s has no block %d: use an archive that has this block; "+
		"`tally archive create` writes a complete archive on a node that has all blocks",
		strings.Join(e.Dirs, ", "), e.Height)
}

// OpenArchives prepares a replay of the archives in dirs. The archives may grow during the replay. The genesis
// state comes from the archive that starts at block 1.
func OpenArchives(dirs []string) (*Archives, error) {
	r := &Archives{dirs: dirs}
	if err := r.Reload(); err != nil {
		return nil, err
	}
	i := slices.IndexFunc(r.archives, func(a *archive.Archive) bool { return a.First() == 1 })
	if i < 0 {
		return nil, &MissingError{r.dirs, 1}
	}
	g, err := genesis.Read(r.archives[i].GenesisFile())
	if err != nil {
		return nil, err
	}
	for _, a := range r.archives {
		if err := a.Of(g); err != nil {
			return nil, err
		}
	}
	r.Genesis = g
	if r.follower, err = archive.Follow(g); err != nil {
		return nil, err
	}
	state, err := store.OpenInMemory(store.Options{CacheBytes: cacheBytes, ProvableHeights: 1, ProvablePeriod: time.Nanosecond})
	if err != nil {
		return nil, err
	}
	if r.state, err = NewState(state, app.Options{Logger: slog.New(slog.DiscardHandler), SignerCacheBytes: cacheBytes}, g); err != nil {
		return nil, err
	}
	return r, nil
}

// Close releases the files and the state.
func (r *Archives) Close() {
	r.pause()
	_ = r.state.Close() // the state is only in memory
}

// Reload rereads the archives' current contents.
func (r *Archives) Reload() error {
	r.pause() // a walk in progress would end where the archives ended before
	r.archives = nil
	for _, dir := range r.dirs {
		a, err := archive.Open(dir)
		if errors.Is(err, archive.ErrNone) { // a node creates its archive only when it has enough blocks
			continue
		}
		if err != nil {
			return err
		}
		r.archives = append(r.archives, a)
	}
	return nil
}

// Last returns the height up to which the archives have every block.
func (r *Archives) Last() (last ledger.Height) {
	for more := true; more; {
		more = false
		for _, a := range r.archives {
			if a.First() <= last+1 && a.Last() > last {
				last, more = a.Last(), true
			}
		}
	}
	return last
}

// Height returns the height of the last replayed block.
func (r *Archives) Height() ledger.Height { return r.state.Height() }

// Executed returns the last replayed block with its results.
func (r *Archives) Executed() ledger.ExecutedBlock { return r.state.Last() }

// Next reads and executes the next block. After an *ExecutionError, the replay must be closed.
func (r *Archives) Next(ctx context.Context) (*archive.Block, error) {
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	b, err := r.read()
	if err != nil {
		return nil, err
	}
	if err := r.state.Run(b.Block); err != nil {
		return nil, &ExecutionError{fmt.Errorf("replay archived block %d: %w", b.Height, err)}
	}
	return b, nil
}

// read returns the next block. It can be retried after an error, because the files may be repaired.
func (r *Archives) read() (*archive.Block, error) {
	if r.next == nil {
		r.next, r.stop = iter.Pull2(archive.Walk(r.archives, r.Height()+1))
	}
	b, err, ok := r.next()
	if !ok {
		err = &MissingError{r.dirs, r.Height() + 1}
	} else if err == nil {
		var signed archive.Signed
		if signed, err = r.follower.Take(b.Block); err == nil {
			b.Commit = signed.Commit // a faulty next block misstates it
			return b.Block, nil
		}
		err = fmt.Errorf("%s: %w", b.Archive.File(b.Range), err)
	}
	return nil, errors.Join(err, r.Reload())
}

func (r *Archives) pause() {
	if r.next != nil {
		r.stop()
		r.next = nil
	}
}
