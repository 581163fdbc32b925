package recovery

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	cosmosdb "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/checkpoint"
	"github.com/tallystick/tallystick/node/storage/index"
)

// prepareCheckpoint adjusts a checkpoint so that a node can start from it, and returns the checkpoint's last
// block and first height. A running node commits blocks between the copies of its state and of its block store,
// so those blocks are left to the next backup. Opening each database also converts its write-ahead log, which can be large,
// into a compact table.
func prepareCheckpoint(home nodehome.Dir) (last *Block, base int64, err error) {
	open := map[string]*chaindb.DB{}
	defer func() {
		for _, db := range open {
			err = errors.Join(err, db.Close())
		}
	}()
	for _, dir := range databaseDirs(home) {
		at := filepath.Join(string(home), filepath.Dir(dir))
		db, err := pebbledb.OpenAtRest(strings.TrimSuffix(filepath.Base(dir), cosmosdb.DBFileSuffix), at)
		if pebbledb.IsCorrupt(err) && at == home.IndexDir() { // a restored node rebuilds its index
			if err := os.RemoveAll(at); err != nil {
				return nil, 0, err
			}
			continue
		}
		if err != nil {
			return nil, 0, fmt.Errorf("open %s: %w", dir, err)
		}
		open[dir] = chaindb.NewDB(dir, db)
		if db.MayLackKeys() && at == home.IndexDir() {
			if err := index.Doubt(at); err != nil {
				return nil, 0, err
			}
		}
	}
	blockDB, stateDB := open[chaindb.DBPath("data", chaindb.BlockDB)], open[chaindb.DBPath("data", chaindb.StateDB)]
	if blockDB == nil || stateDB == nil {
		return nil, 0, errNoBlocks
	}
	blocks := chaindb.NewChain(blockDB, stateDB)
	state, err := blocks.States.Load()
	if err != nil {
		return nil, 0, err
	}
	for !checkpoint.OfStoppedNode(home) && blocks.Height() > state.LastBlockHeight+1 {
		if err := blocks.DeleteLatestBlock(); err != nil {
			return nil, 0, err
		}
	}
	last, err = lastStored(blocks)
	return last, blocks.Base(), err
}

// databaseDirs returns the directories of all databases, relative to home.
func databaseDirs(home nodehome.Dir) (dirs []string) {
	files := os.DirFS(string(home))
	for _, pattern := range []string{"data/*" + cosmosdb.DBFileSuffix, "data/*/*" + cosmosdb.DBFileSuffix} {
		paths, _ := fs.Glob(files, pattern) // the pattern is valid
		for _, path := range paths {
			if info, err := fs.Stat(files, path); err == nil && info.IsDir() { // explorer.db is a file
				dirs = append(dirs, filepath.FromSlash(path))
			}
		}
	}
	return dirs
}

var errNoBlocks = errors.New("this node has no blocks, so there is nothing to back up: if it has lost its data, " +
	"recover it with `tally restore` or `tally join`")
