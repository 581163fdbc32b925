package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	cometdb "github.com/cometbft/cometbft-db"
	abci "github.com/cometbft/cometbft/abci/types"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/chainproof"
	"github.com/tallystick/tallystick/node/headers"
	"github.com/tallystick/tallystick/node/index"
	"github.com/tallystick/tallystick/node/nodehome"
	"github.com/tallystick/tallystick/node/snapshot"
)

// openSnapshots opens what newcomers begin with.
func (n *Node) openSnapshots() (err error) {
	n.snapshots, err = snapshot.NewKeeper(snapshot.Options{
		Dir: n.home.SnapshotsDir(), Interval: n.config.Snapshot.Interval, Network: n.app.Network(),
		Base: func() ledger.Height { return ledger.Height(n.env.BlockStore.Base()) }, Pruned: n.keep() != config.Keep{},
		Store: n.store, Prove: n.proveChain, CheckSpace: n.checkSnapshotDisk, Log: n.log.With("module", "snapshot"),
	})
	if err == nil {
		_ = atomicfile.RemoveTemporary(n.home.LinksDir()) // the directory may not exist yet
		err = n.remakeLinks()
	}
	return err
}

// remakeLinks rebuilds lost validator set links from the newest snapshot.
func (n *Node) remakeLinks() error {
	all := n.snapshots.All()
	if _, err := os.Stat(n.home.LinksDir()); !errors.Is(err, fs.ErrNotExist) || len(all) == 0 {
		return nil
	}
	newest := all[len(all)-1]
	s, err := prove(n.genesis, newest)
	if err != nil {
		n.log.Warn("a snapshot is no good", "directory", newest.Dir, "err", err)
		return nil // then the blocks must do
	}
	made := n.home.LinksDir() + ".new" // renamed once it is complete
	if err := errors.Join(os.RemoveAll(made), os.MkdirAll(made, 0o700)); err != nil {
		return err
	}
	if err := chainproof.Links(made).KeepAll(s.proof); err != nil {
		return err
	}
	return atomicfile.Rename(made, n.home.LinksDir())
}

func (n *Node) checkSnapshotDisk() error {
	return checkSpareSpace(n.home.DataDir(), "snapshots and backups", "make room")
}

// provable is the chain as proofs of it are made.
type provable struct {
	sm.BlockStore
	validators interface {
		LoadValidators(height int64) (*types.ValidatorSet, error)
	}
	states cometdb.DB
}

func (p provable) LoadValidators(height int64) (*types.ValidatorSet, error) {
	return p.validators.LoadValidators(height)
}

func (p provable) ValidatorsSince(height int64) (int64, error) {
	return chainproof.ValidatorsSince(p.states, height)
}

// proveChain proves the state after a block as soon as it can: the next block has its root,
// and the one after that the votes for it. What others would refuse, as where the links are lost,
// is not offered to them.
func (n *Node) proveChain(ctx context.Context, height ledger.Height) (*chainproof.Proof, error) {
	if err := n.index.WaitHeight(ctx, height+2); err != nil {
		return nil, err
	}
	proof, err := chainproof.Links(n.home.LinksDir()).Build(n.chainStores(), int64(height), n.headersBelow())
	if err == nil {
		_, err = verifyProof(n.genesis, proof)
	}
	return proof, err
}

// headersBelow is how many headers a snapshot has of what was before it.
func (n *Node) headersBelow() int64 {
	return chainproof.HeadersFor(n.genesis.Doc.ConsensusParams.Evidence)
}

// fetchHeaders fetches what of the time before this node's first block evidence may need, until
// ctx ends.
func (n *Node) fetchHeaders(ctx context.Context) {
	if n.env.BlockStore.Base() <= 1 {
		return
	}
	blocks, states := n.databases.named(blockDatabase), n.databases.named(stateDatabase)
	older, err := chainproof.Links(n.home.LinksDir()).Older(n.chainStores(), blocks, states)
	if err != nil {
		n.log.Error("older headers are not fetched", "err", err)
		return
	}
	n.headers.Fetch(ctx, headers.Options{
		State: n.env.StateStore.Load,
		Save: func(list []*types.SignedHeader) error {
			if err := checkSpareSpace(n.home.DataDir(), "old headers", "make room"); err != nil {
				return err
			}
			return older.Save(list)
		},
		Log: n.log.With("module", "headers"),
	})
}

// listSnapshots and snapshotChunk answer CometBFT, which asks for peers.
func (n *Node) listSnapshots() []*abci.Snapshot {
	var out []*abci.Snapshot
	for _, s := range n.snapshots.All() {
		out = append(out, &abci.Snapshot{Height: uint64(s.Height), Format: snapshot.Format, Chunks: uint32(s.Chunks()), Hash: s.Hash[:], Metadata: s.Text})
	}
	return out
}

func (n *Node) snapshotChunk(height uint64, chunk uint32) []byte {
	for _, s := range n.snapshots.All() {
		if uint64(s.Height) == height {
			packed, err := s.Chunk(int(chunk))
			if err != nil {
				n.log.Warn("a chunk of a snapshot cannot be read", "height", height, "err", err)
			}
			return packed // none: the peer asks another
		}
	}
	return nil
}

// Runs reports whether a node runs in a home.
func Runs(home nodehome.Dir) (bool, error) {
	unlock, err := store.Lock(home.LedgerDir())
	switch {
	case errors.Is(err, store.ErrLocked):
		return true, nil
	case err != nil:
		return false, err
	}
	return false, unlock()
}

// AskSnapshot requests a snapshot from the node that runs in home, which may run as another user.
func AskSnapshot(home nodehome.Dir) error {
	dir := home.SnapshotsDir()
	err := os.Mkdir(dir, 0o700)
	if err == nil {
		err = giveTo(dir, home.DataDir())
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return snapshot.Ask(dir)
}

// startIndex says where an index begins whose node has not all blocks: with the oldest snapshot
// above which it has them.
func (n *Node) startIndex() (*index.Start, error) {
	all, err := snapshot.List(n.home.SnapshotsDir())
	if err != nil {
		return nil, err
	}
	blocks := n.env.BlockStore
	s := n.firstWhole(all, func(s *snapshot.Snapshot) bool {
		return int64(s.Height)+1 >= blocks.Base() && blocks.LoadBlockMeta(int64(s.Height)) != nil
	})
	if s == nil {
		return nil, fmt.Errorf("there is no snapshot to begin with, and the oldest block that is kept is %d", blocks.Base())
	}
	at := index.BlockInfo{Height: s.Height, Time: s.Time, Root: s.Root}
	copy(at.Hash[:], blocks.LoadBlockMeta(int64(s.Height)).BlockID.Hash)
	return &index.Start{Block: at, State: s.State}, nil
}

// firstWhole is the first snapshot that fits and is not damaged, or nil.
func (n *Node) firstWhole(all []*snapshot.Snapshot, fits func(*snapshot.Snapshot) bool) *snapshot.Snapshot {
	for _, s := range all {
		if !fits(s) {
			continue
		}
		if s.Whole() {
			return s
		}
		n.log.Warn("a snapshot is damaged, and passed over", "directory", s.Dir)
	}
	return nil
}
