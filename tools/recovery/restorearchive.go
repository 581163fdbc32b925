package recovery

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/storage/snapshot"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// RestoreArchives appends the archived blocks that the node in home lacks. The node may be empty or already
// have blocks. Each block is verified, saved and executed as if a peer had sent it. Archives of a different
// history are rejected. RestoreArchives resumes after an interruption, calls `progress` for each height, and
// returns the node's last block. The node indexes the blocks at its next start, and a validator pauses voting.
func RestoreArchives(
	ctx context.Context, c config.Config, home string, archives []*archive.Archive, o Options,
	progress func(now, last ledger.Height),
) (*Block, error) {
	g, err := genesis.Read(nodehome.Dir(home).GenesisFile())
	if err != nil {
		return nil, err
	}
	r := &archiveRestore{archives: archives, progress: progress}
	for _, a := range archives { // before anything is written
		if err := a.Of(g); err != nil {
			return nil, err
		}
		if a.Last() > r.last {
			r.last, r.lastTime = a.Last(), a.Ranges[len(a.Ranges)-1].Time
		}
	}
	if err := withOffline(c, home, o, func(n *offline) error { return r.run(ctx, n) }); err != nil {
		return nil, err
	}
	return lastBlockOf(r.state), nil
}

type archiveRestore struct {
	archives []*archive.Archive
	last     ledger.Height // the highest archived block
	lastTime ledger.UnixTime
	progress func(now, last ledger.Height)

	dataDir  string
	batch    *datadir.Batch
	chain    chaindb.Chain
	executor *sm.BlockExecutor
	state    sm.State
	follower *archive.Follower
}

// run executes the archived blocks that follow the node's last block.
func (r *archiveRestore) run(ctx context.Context, n *offline) (err error) {
	defer func() { // CometBFT panics if it cannot write
		if p := recover(); p != nil {
			err = n.Damaged(fmt.Errorf("%v", p))
		}
	}()
	r.dataDir = n.Home.DataDir()
	r.batch = &n.Batch
	r.chain = n.engine.Chain
	r.executor = n.engine.Executor()
	if r.state, err = r.chain.States.Load(); err != nil {
		return err
	}
	if err := r.checkHistory(); err != nil {
		return err
	}
	if err := signer.PauseRestored(n.Home.ValidatorPauseFile()); err != nil {
		return err
	}
	snapshots, err := snapshot.NewReplay(n.snapshotOptions(), r.last, r.lastTime)
	if err != nil {
		return err
	}
	defer snapshots.Close()
	if err := snapshots.RestoreLinks(n.Genesis, n.Home.LinksDir()); err != nil {
		return err
	}
	r.follower = archive.FollowState(r.state)
	for b, err := range archive.Walk(r.archives, ledger.Height(r.state.LastBlockHeight)+1) {
		if err != nil {
			return err
		}
		if err := r.apply(ctx, b.Block); err != nil {
			return fmt.Errorf("archive %s: %w", b.Archive.Dir, err)
		}
		snapshots.Committed(ctx)
	}
	if err := r.batch.End(); err != nil {
		return err
	}
	if last := ledger.Height(r.state.LastBlockHeight); last < r.last {
		return fmt.Errorf("the node's last block is %d, and no archive has block %d: add an archive that has it, "+
			"or start from a snapshot (`tally join`, `tally snapshot import`)", last, last+1)
	}
	return r.checkHistory() // several archives may contradict each other
}

func (n *offline) snapshotOptions() snapshot.Options {
	return snapshot.Options{
		Dir: n.Home.SnapshotsDir(), Network: n.Genesis.Network, Store: n.Ledger, Log: n.Log,
		Base:      func() ledger.Height { return ledger.Height(n.engine.Chain.Base()) },
		Retention: snapshot.RetentionOf(n.Config.Storage, n.Genesis),
		Prove: func(_ context.Context, height ledger.Height) (*chainproof.Proof, error) {
			if err := n.Batch.End(); err != nil { // a snapshot must not outlive its blocks
				return nil, err
			}
			proof, _, err := snapshot.ProveHeight(n.Genesis, chainproof.Links(n.Home.LinksDir()), n.engine.Chain, int64(height))
			return proof, err
		},
		CheckSpace: func() error { return disk.CheckSpare(n.Home.DataDir(), "snapshots", "free some space") },
	}
}

// checkHistory checks that each archive has the same history as the node. It compares one block: the highest
// block that ends an archived range and that the node also has. The apply method checks later blocks.
func (r *archiveRestore) checkHistory() error {
	for _, a := range r.archives {
		for _, blocks := range slices.Backward(a.Ranges) {
			meta := r.chain.LoadBlockMeta(int64(blocks.Last))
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
	return fmt.Errorf("its block %d differs from the node's, so they belong to different histories: compare both blocks with another member's copy "+
		"(`tally block show %[1]d`); if the archive is right, restore it into a node without blocks", height)
}

// apply verifies and executes a block, as CometBFT does during block sync.
func (r *archiveRestore) apply(ctx context.Context, b *archive.Block) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if !b.LastBlockID.Equals(r.state.LastBlockID) {
		return differentHistory(r.state.LastBlockHeight)
	}
	if err := disk.CheckFree(r.dataDir); err != nil {
		return err
	}
	signed, err := r.verify(b)
	if err != nil {
		return err
	}
	block, parts, err := b.ToStore(signed, r.state.LastValidators)
	if err != nil {
		return err
	}
	if err := r.batch.Add(); err != nil {
		return err
	}
	r.chain.SaveBlock(block, parts, signed.Commit)
	state, err := r.executor.ApplyVerifiedBlock(r.state, signed.ID, block)
	if err != nil {
		return fmt.Errorf("execute block %d: %w", b.Height, err)
	}
	r.state = state
	r.progress(ledger.Height(b.Height), r.last)
	return nil
}

// verify checks that b is the node's next block.
func (r *archiveRestore) verify(b *archive.Block) (archive.Signed, error) {
	signed, err := r.follower.Take(b)
	if err != nil {
		return signed, err
	}
	if err := r.executor.ValidateBlockSkipLastCommit(r.state, b.Block); err != nil {
		return signed, fmt.Errorf("block %d does not continue the node's chain: %w", b.Height, err)
	}
	return signed, nil
}
