package recovery

import (
	"context"
	"fmt"
	"log/slog"

	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/replay"
)

// ExplorerRollBack removes the blocks above a height from the index of the embedded explorer.
type ExplorerRollBack func(context.Context, config.Explorer, nodehome.Dir, ledger.Height, *slog.Logger) error

// RollBack undoes the execution of a stopped node's last block, and returns that block. The next start executes
// the block again, which can give different results if the binary has been replaced. The block, the WAL, the
// evidence and the last-sign state are kept. The `explorer` argument is explorerhost.RollBack, which this package
// does not import, to keep the explorer out of the consensus-critical code.
//
// Derived stores are rolled back first and the ledger last. After a crash, each derived store is
// therefore behind the data that it is built from, or the ledger is one block ahead of CometBFT's
// state. The node recovers from both cases, and RollBack can be run again.
func RollBack(ctx context.Context, c config.Config, home string, o Options, explorer ExplorerRollBack) (undone *Block, err error) {
	var before ledger.UnixTime
	err = withOffline(c, home, o, func(n *offline) error {
		if before, err = n.rollBackChain(ctx, explorer); err == nil {
			undone, err = lastStored(n.engine.Chain)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return undone, store.Rollback(nodehome.Dir(home).LedgerDir(), store.Options{BufferBytes: c.State.BufferBytes}, undone.Height-1, before)
}

// rollBackChain rolls back every store except the ledger, and returns the time of the previous block.
func (n *offline) rollBackChain(ctx context.Context, explorer ExplorerRollBack) (before ledger.UnixTime, err error) {
	height, chain := n.Ledger.Height(), n.engine.Chain
	previous := chain.LoadBlockMeta(int64(height) - 1)
	if _, err := n.Ledger.RootAt(height - 1); err != nil || previous == nil {
		return 0, fmt.Errorf("block %d cannot be rolled back: this node does not have the state before it", height)
	}
	if err := n.OpenIndex(chain, n.app.Network()); err != nil {
		return 0, err
	}
	if err := explorer(ctx, n.Config.Explorer, n.Home, height-1, n.Log); err != nil {
		return 0, err
	}
	if n.Index.Height() == height {
		source := replay.Source{Blocks: chain.BlockStore, Results: chain.States, Decode: n.app.Decode, Index: n.Index}
		block, err := source.Stored(height)
		if err != nil {
			return 0, err
		}
		if err := n.Index.Undo(block); err != nil {
			return 0, err
		}
	}
	if _, _, err := sm.Rollback(chain.BlockStore, chain.States, false); err != nil {
		return 0, fmt.Errorf("roll back CometBFT's state: %w", err)
	}
	return ledger.UnixTime(previous.Header.Time.Unix()), nil
}
