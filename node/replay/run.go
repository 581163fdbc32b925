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

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/archive"
	"github.com/tallystick/tallystick/node/genesis"
)

const (
	// recentBlocks is how many blocks are kept that were run last: an index asks for some at
	// once, and they come in any order.
	recentBlocks = 16
	// cacheBytes is for the values of the state that were read last, and for transactions.
	cacheBytes = 16 << 20
)

// run is a state to which blocks of archives are applied, one after the other.
type run struct {
	dirs     []string
	archives []*archive.Archive
	genesis  *genesis.Document
	follower *archive.Follower
	state    *State

	top    ledger.Height       // the last block that was run
	voters *types.ValidatorSet // of its height
	recent []*explorer.Block   // the last ones, ascending

	next func() (*archive.Block, error, bool) // nil: the files are to be opened again
	stop func()
}

// executionError says that blocks cannot be run, whatever happens to the files.
type executionError struct{ error }

func (e *executionError) Unwrap() error { return e.error }

// newRun starts before block 1 of the archives in dirs. first is the hash of the node's block 0.
func newRun(dirs []string, first crypto.Hash) (*run, error) {
	r := &run{dirs: dirs}
	if err := r.open(); err != nil {
		return nil, err
	}
	if err := r.begin(); err != nil {
		return nil, err
	}
	if g := r.genesis; g.BlockResults(g.Network).Hash != first {
		r.close()
		return nil, fmt.Errorf("%w: the archive %s is of another network than the node", explorer.ErrPruned, strings.Join(dirs, ", "))
	}
	return r, nil
}

// begin builds the genesis state from the archive that starts at block 1.
func (r *run) begin() error {
	i := slices.IndexFunc(r.archives, func(a *archive.Archive) bool { return a.First() == 1 })
	if i < 0 {
		return r.lacks(1)
	}
	g, err := genesis.Read(r.archives[i].GenesisFile())
	if err != nil {
		return err
	}
	for _, a := range r.archives {
		if err := a.Of(g); err != nil {
			return err
		}
	}
	r.genesis = g
	if r.follower, err = archive.Follow(g); err != nil {
		return err
	}
	state, err := store.OpenInMemory(store.Options{CacheBytes: cacheBytes, ProvableHeights: 1, ProvablePeriod: time.Nanosecond})
	if err != nil {
		return err
	}
	r.state, err = NewState(state, app.Options{Logger: slog.New(slog.DiscardHandler), SignerCacheBytes: cacheBytes}, g.Doc)
	return err
}

func (r *run) close() {
	r.pause()
	if r.state != nil {
		_ = r.state.Close() // nothing of it is kept
	}
}

// open reads what the archives have now.
func (r *run) open() error {
	r.archives = nil
	for _, dir := range r.dirs {
		a, err := archive.Open(dir)
		if errors.Is(err, archive.ErrNone) { // not yet: a node makes its own when it has enough
			continue
		}
		if err != nil {
			return err
		}
		r.archives = append(r.archives, a)
	}
	return nil
}

// last is up to where the archives have every block.
func (r *run) last() (last ledger.Height) {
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

func (r *run) lacks(height ledger.Height) error {
	return fmt.Errorf("%w: the archive %s has no block %d: name one that has it, which `tally archive create` writes on a node with all blocks",
		explorer.ErrPruned, strings.Join(r.dirs, ", "), height)
}

// forgot reports whether a block was run too long ago.
func (r *run) forgot(height ledger.Height) bool {
	return height <= r.top && (len(r.recent) == 0 || height < r.recent[0].Height)
}

// block runs what there is up to a height, which it has not forgotten.
func (r *run) block(ctx context.Context, height ledger.Height) (*explorer.Block, error) {
	if height > r.last() {
		if err := r.open(); err != nil {
			return nil, err
		}
		if height > r.last() {
			return nil, r.lacks(r.last() + 1)
		}
	}
	for r.top < height {
		if _, err := r.advance(ctx); err != nil {
			return nil, err
		}
	}
	return r.recent[height-r.recent[0].Height], nil
}

// advance reads and executes the next block.
func (r *run) advance(ctx context.Context) (*archive.Block, error) {
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	b, err := r.read()
	if err != nil {
		return nil, err
	}
	if err := r.execute(b); err != nil {
		return nil, &executionError{fmt.Errorf("run block %d of the archive: %w", b.Height, err)}
	}
	return b, nil
}

// read is the next block. After an error it may be tried again: files can be mended.
func (r *run) read() (*archive.Block, error) {
	if r.next == nil {
		r.next, r.stop = iter.Pull2(r.blocks)
	}
	b, err, ok := r.next()
	if err != nil || !ok {
		r.pause()
		return nil, errors.Join(err, r.open())
	}
	return b, nil
}

func (r *run) pause() {
	if r.next != nil {
		r.stop()
		r.next = nil
	}
}

// blocks are those after the last one that was run, up to the end of the archives, or to an error.
func (r *run) blocks(yield func(*archive.Block, error) bool) {
	enough := errors.New("enough")
	for next := r.top + 1; ; {
		a, blocks, err := archive.Find(r.archives, next)
		if a == nil && err == nil {
			err = r.lacks(next)
		}
		if err == nil {
			err = a.Blocks(blocks, func(b *archive.Block) error {
				if ledger.Height(b.Height) < next {
					return nil
				}
				if err := r.follower.Take(b); err != nil {
					return fmt.Errorf("%s: %w", a.File(blocks), err)
				}
				next++
				if !yield(b, nil) {
					return enough
				}
				return nil
			})
		}
		if err != nil {
			if !errors.Is(err, enough) {
				yield(nil, err)
			}
			return
		}
	}
}

// execute runs the block after the last one.
func (r *run) execute(b *archive.Block) error {
	if err := r.state.Run(b.Block); err != nil {
		return err
	}
	if len(r.recent) == recentBlocks {
		r.recent = slices.Delete(r.recent, 0, 1)
	}
	r.recent = append(r.recent, r.told(b))
	r.top, r.voters = ledger.Height(b.Height), b.Validators
	return nil
}

// told is a block that was run last, as a node tells it.
func (r *run) told(b *archive.Block) *explorer.Block {
	did := r.state.Last()
	did.Root = crypto.Hash{} // as a node leaves it
	out := &explorer.Block{
		ExecutedBlock: did, ParentHash: hash(b.LastBlockID.Hash), AppHash: hash(b.AppHash), ResultsHash: hash(b.LastResultsHash),
		Millis: uint16(b.Time.UnixMilli() % 1000), SizeBytes: uint64(b.Size()),
	}
	copy(out.Proposer[:], b.ProposerAddress)
	if r.voters == nil { // nobody signed a block before the first
		return out
	}
	for i, v := range r.voters.Validators {
		vote := explorer.Vote{Power: uint64(v.VotingPower)}
		copy(vote.Validator[:], v.Address)
		switch b.LastCommit.Signatures[i].BlockIDFlag {
		case types.BlockIDFlagCommit:
			vote.Vote = explorer.VoteSigned
		case types.BlockIDFlagNil:
			vote.Vote = explorer.VoteNil
		}
		out.LastCommit = append(out.LastCommit, vote)
	}
	return out
}

func hash(b []byte) (h crypto.Hash) {
	copy(h[:], b)
	return h
}
