package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/cometbft/cometbft/mempool"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/archive"
	"github.com/tallystick/tallystick/node/nodehome"
)

// Rebuild appends the archives' later blocks to the node in home, which may be empty or already
// have blocks. Each block is verified, saved and executed as if a peer had sent it. Archives of a
// different history are refused. Rebuild resumes after an interruption, reports each height to
// progress, and returns the node's last block. The node indexes the blocks at its next start.
func Rebuild(ctx context.Context, c config.Config, home string, archives []*archive.Archive, o Options, progress func(now, last ledger.Height)) (*Joined, error) {
	n, err := unopened(c, home, o)
	if err != nil {
		return nil, err
	}
	r := &rebuilding{Node: n, archives: archives, progress: progress}
	for _, step := range []func() error{n.prepare, r.check, n.openLedger, r.openChainForReplay, func() error { return r.run(ctx) }} {
		if err = step(); err != nil {
			break
		}
	}
	n.quiet.Store(true)
	if err := errors.Join(err, n.release()); err != nil {
		return nil, err
	}
	return joinedAt(r.state.LastBlockHeight, r.state.LastBlockID.Hash), nil
}

// openChainForReplay opens the chain without leaving a derived last-sign state. The files are
// removed before the replay, because a rerun after a crash could not tell them from real ones.
func (r *rebuilding) openChainForReplay() error {
	derived := missingSignState(r.home)
	return errors.Join(r.openChain(), removeSignState(r.home, derived))
}

// missingSignState lists the signer's files that do not exist, if the last-sign state is lost.
// Opening the chain derives them from the commits before the archived blocks, so they are stale.
func missingSignState(home nodehome.Dir) (files []string) {
	for _, file := range []string{home.ValidatorStateFile(), home.ValidatorHoldFile()} {
		if _, err := os.Lstat(file); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		files = append(files, file)
	}
	return files
}

// removeSignState removes the files that missingSignState listed.
func removeSignState(home nodehome.Dir, files []string) error {
	for _, file := range files {
		if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return atomicfile.SyncDir(home.DataDir())
}

type rebuilding struct {
	*Node
	archives []*archive.Archive
	progress func(now, last ledger.Height)
	executor *sm.BlockExecutor
	state    sm.State
	last     ledger.Height // that an archive has
}

// check refuses archives of other networks before anything is written.
func (r *rebuilding) check() error {
	for _, a := range r.archives {
		if err := a.Of(r.genesis); err != nil {
			return err
		}
		r.last = max(r.last, a.Last())
	}
	return nil
}

// run executes the ranges above the node's last block.
func (r *rebuilding) run(ctx context.Context) (err error) {
	defer func() { // CometBFT panics if it cannot write
		if p := recover(); p != nil {
			err = r.chainDamaged(fmt.Errorf("%v", p))
		}
	}()
	if r.state, err = r.env.StateStore.Load(); err != nil {
		return err
	}
	if err := r.checkHistory(); err != nil {
		return err
	}
	r.executor = sm.NewBlockExecutor(r.env.StateStore, newCometLogger(r.log, &r.quiet, nil), r.chain.ProxyApp().Consensus(),
		&mempool.NopMempool{}, r.env.EvidencePool, r.env.BlockStore)
	for next := r.next(); next <= r.last; next = r.next() {
		a, blocks, err := r.find(next)
		if err != nil {
			return err
		}
		if err := a.Blocks(blocks, func(b *archive.Block) error { return r.take(ctx, b) }); err != nil {
			return fmt.Errorf("archive %s: %w", a.Dir, err)
		}
	}
	return r.checkHistory() // several archives may contradict each other
}

// checkHistory compares each archive with the node at the highest range end that both have.
// Blocks above the node's last block are compared by take.
func (r *rebuilding) checkHistory() error {
	for _, a := range r.archives {
		for _, blocks := range slices.Backward(a.Ranges) {
			meta := r.env.BlockStore.LoadBlockMeta(int64(blocks.Last))
			if meta == nil {
				continue
			}
			if !bytes.Equal(meta.BlockID.Hash, blocks.Block[:]) {
				return fmt.Errorf("archive %s: %w", a.Dir, differentHistory(meta.Header.Height))
			}
			break
		}
	}
	return nil
}

func differentHistory(height int64) error {
	return fmt.Errorf("its block %d differs from the node's, so they belong to different histories: compare both with another member's "+
		"(`tally block show %[1]d`); if the archive is right, restore it into a node without blocks", height)
}

func (r *rebuilding) next() ledger.Height { return ledger.Height(r.state.LastBlockHeight) + 1 }

// find finds a range with a block, whose file is in order.
func (r *rebuilding) find(height ledger.Height) (*archive.Archive, archive.Range, error) {
	a, blocks, err := archive.Find(r.archives, height)
	if a == nil && err == nil {
		err = fmt.Errorf("the node has the blocks up to %d, and no archive has block %d: name one that has it too, "+
			"or begin with a snapshot (`tally join`, `tally snapshot import`)", height-1, height)
	}
	return a, blocks, err
}

// take verifies and executes a block, as CometBFT does during block sync.
func (r *rebuilding) take(ctx context.Context, b *archive.Block) error {
	if ctx.Err() != nil || b.Height <= r.state.LastBlockHeight {
		return ctx.Err()
	}
	if !b.LastBlockID.Equals(r.state.LastBlockID) {
		return differentHistory(r.state.LastBlockHeight)
	}
	if err := checkFreeSpace(r.home.DataDir()); err != nil {
		return err
	}
	parts, err := b.MakePartSet(types.BlockPartSizeBytes)
	if err != nil {
		return fmt.Errorf("block %d: %w", b.Height, err)
	}
	id := types.BlockID{Hash: b.Hash(), PartSetHeader: parts.Header()}
	if err = r.state.Validators.VerifyCommit(r.state.ChainID, id, b.Height, b.Commit); err == nil {
		err = r.executor.ValidateBlock(r.state, b.Block)
	}
	if err != nil {
		return fmt.Errorf("block %d does not follow from what the node has: %w", b.Height, err)
	}
	r.env.BlockStore.SaveBlock(b.Block, parts, b.Commit)
	state, err := r.executor.ApplyVerifiedBlock(r.state, id, b.Block)
	if err != nil {
		return fmt.Errorf("run block %d: %w", b.Height, err)
	}
	r.state = state
	r.progress(ledger.Height(b.Height), r.last)
	return nil
}
