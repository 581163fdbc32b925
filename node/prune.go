package node

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/archive"
	"github.com/tallystick/tallystick/node/nodehome"
	"github.com/tallystick/tallystick/node/prune"
)

// keep is how much of the chain stays here.
func (n *Node) keep() config.Keep {
	keep, _ := config.ParseKeep(n.config.Storage.Keep) // which is checked
	return keep
}

// removeOldBlocks prunes a node without an archive until ctx ends. See extendArchive otherwise.
func (n *Node) removeOldBlocks(ctx context.Context) {
	if n.config.Storage.Archive == "" {
		n.prune(ctx, nil)
	}
}

// prune removes the blocks that need not be kept and are in archived, if not nil, until ctx ends.
func (n *Node) prune(ctx context.Context, archived prune.Archive) {
	if n.keep() == (config.Keep{}) && n.env.BlockStore.Base() <= 1 {
		return
	}
	o := prune.Options{
		Keep: n.keep(), Blocks: n.env.BlockStore, States: n.env.StateStore,
		BlockDB: n.databases.named(blockDatabase), StateDB: n.databases.named(stateDatabase),
		Index: n.index, Snapshots: n.snapshotHeights, Headers: n.headersBelow(), Readers: n.blockReaders,
		Archive: archived, Log: n.log.With("module", "prune"),
	}
	prune.New(o).Run(ctx)
}

// extendArchive writes complete ranges of blocks to the configured archive, and prunes behind it,
// until ctx ends.
func (n *Node) extendArchive(ctx context.Context) {
	if n.config.Storage.Archive == "" {
		return
	}
	dir, log := config.In(string(n.home), n.config.Storage.Archive), n.log.With("module", "archive")
	mayStart := mayStartArchive(n.home, dir, n.env.BlockStore.Height())
	w, err := archiveWriter(ctx, n.home, n.chainStores(), dir, archiveRest)
	if err != nil {
		log.Error("nothing is archived or pruned until storage.archive is corrected and the node is restarted", "err", err)
		n.registry.MustRegister(archive.FailedMetrics())
		return
	}
	w.MayStart = mayStart
	keeper := archive.NewKeeper(w, archive.KnownIn(string(n.home)), log)
	n.registry.MustRegister(keeper)
	n.spawn(func() { n.prune(ctx, keeper) })
	keeper.Run(ctx, n.env.BlockStore.Height)
}

// mayStartArchive reports whether a node that starts at height may create its archive unprompted.
// A node with blocks may have been restored or upgraded while the archive's volume was not mounted,
// unless dir is yet to be created in the home itself.
func mayStartArchive(home nodehome.Dir, dir string, height int64) bool {
	_, err := os.Lstat(dir)
	return height == 0 || errors.Is(err, fs.ErrNotExist) && filepath.Dir(filepath.Clean(dir)) == string(home)
}

func (n *Node) snapshotHeights() (heights []ledger.Height) {
	for _, s := range n.snapshots.All() {
		heights = append(heights, s.Height)
	}
	return heights
}

// blockReaders are those in this process who read each block, at their own speed. The explorer is
// none where it lacks blocks already.
func (n *Node) blockReaders() map[string]prune.Reader {
	readers := map[string]prune.Reader{}
	if n.config.Explorer.Listen != "" && !n.unexplored.Load() {
		// An archive has what is removed. Without one that would be lost to the explorer for ever,
		// so that it stays while there is room.
		explorer := prune.Reader{Always: n.config.Storage.Archive == "" && checkSpareSpace(n.home.DataDir(), "", "") == nil}
		if db := n.explored.Load(); db != nil { // else it needs all, until its database is open
			explorer.Above, _ = db.Height()
		}
		readers["the explorer"] = explorer
	}
	if n.webhooks != nil {
		for name, height := range n.webhooks.Needs() {
			readers["webhook "+name] = prune.Reader{Above: ledger.Height(height)}
		}
	}
	return readers
}

// logKept is for how long a part of consensus's log stays after a later block is committed. A
// restart needs what came after the last block, and CometBFT keeps a gigabyte.
const logKept = 10 * time.Minute

// removeOldLogs removes old parts of consensus's log until ctx ends.
func (n *Node) removeOldLogs(ctx context.Context) {
	began := n.store.Height()
	for pause(ctx, time.Minute) {
		if err := n.removeLogsFrom(began); err != nil {
			n.log.Warn("old parts of the log of consensus stay", "err", err)
		}
	}
}

// removeLogsFrom removes the old parts once there is a block above the one with which this process
// began. Until then they may have what this validator has precommitted since, however long ago:
// without that the next start would let it vote for another block.
func (n *Node) removeLogsFrom(began ledger.Height) error {
	if n.store.Height() <= began {
		return nil
	}
	return removeOld(n.home.ConsensusLogFile(), n.lastBlock().Add(-logKept))
}

// rotatedLogSuffix is what CometBFT appends to the name of a rotated log file.
var rotatedLogSuffix = regexp.MustCompile(`^\.[0-9]{3,}$`)

// removeOld removes the rotated files of the log at head that were last written before a time.
func removeOld(head string, before time.Time) error {
	entries, err := os.ReadDir(filepath.Dir(head))
	for _, entry := range entries {
		suffix, ok := strings.CutPrefix(entry.Name(), filepath.Base(head))
		if !ok || !rotatedLogSuffix.MatchString(suffix) || !entry.Type().IsRegular() {
			continue
		}
		info, statErr := entry.Info()
		if err = errors.Join(err, statErr); statErr == nil && info.ModTime().Before(before) {
			err = errors.Join(err, os.Remove(head+suffix))
		}
	}
	return err
}
