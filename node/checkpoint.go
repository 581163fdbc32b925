package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	sm "github.com/cometbft/cometbft/state"
	cometstore "github.com/cometbft/cometbft/store"
	cosmosdb "github.com/cosmos/cosmos-db"
	"github.com/gofrs/flock"

	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/index"
	"github.com/tallystick/tallystick/node/nodehome"
	"github.com/tallystick/tallystick/node/snapshot"
)

// A checkpoint is what a backup is copied from: a home with what the node had at one moment, whose
// large files are links to the node's own. It takes moments, and the node goes on. In
// nodehome.CheckpointDir are
//
//	lock     held by the process that makes a backup; what is there without it is left over
//	wanted   asks the node that runs for a checkpoint
//	failed   why there is none
//	made     the checkpoint
//
// So the node needs no right to write where the backup goes, and the backup none of the network's.
const (
	checkpointLock   = "lock"
	checkpointWanted = "wanted"
	checkpointFailed = "failed"
	checkpointMade   = "made"
	checkpointBegun  = "begun" // becomes made
	// checkpointLook is how often the node looks whether one is wanted, or left over.
	checkpointLook = time.Second
	// checkpointWithin is how long the node may take to hear of it.
	checkpointWithin = time.Minute
)

// texts are the files that are copied whole besides the databases. Keys are not among them, nor
// what was signed last: both belong to one machine.
var texts = []string{
	"config.toml", "genesis.json", "member.json", "data/genesis.sha256", "data/peers.json", "data/links/*", "data/webhooks/*.json",
}

// lockCheckpoint keeps other backups of a node away until release is called, which removes what
// was made for this one.
func lockCheckpoint(ctx context.Context, home nodehome.Dir) (release func() error, err error) {
	dir := home.CheckpointDir()
	if err := errors.Join(os.MkdirAll(dir, 0o700), giveTo(dir, home.DataDir())); err != nil {
		return nil, err
	}
	lock := flock.New(filepath.Join(dir, checkpointLock))
	ctx, cancel := context.WithTimeout(ctx, 2*checkpointLook) // the node may be clearing up
	defer cancel()
	if locked, err := lock.TryLockContext(ctx, checkpointLook/10); errors.Is(err, context.DeadlineExceeded) {
		return nil, fmt.Errorf("another backup of the node in %s is being made: wait for its end", home)
	} else if !locked {
		return nil, fmt.Errorf("lock %s: %w", dir, err)
	}
	release = func() error { return errors.Join(clearCheckpoint(dir), lock.Unlock()) }
	return release, errors.Join(giveTo(lock.Path(), home.DataDir()), clearCheckpoint(dir))
}

func clearCheckpoint(dir string) (err error) {
	for _, name := range []string{checkpointWanted, checkpointFailed, checkpointBegun, checkpointMade} {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, name)))
	}
	return err
}

// getCheckpoint has the node in home make a checkpoint, or makes it where none runs.
func getCheckpoint(ctx context.Context, home nodehome.Dir) (made nodehome.Dir, err error) {
	dir := home.CheckpointDir()
	made = nodehome.Dir(filepath.Join(dir, checkpointMade))
	wanted := filepath.Join(dir, checkpointWanted)
	for asked := (time.Time{}); ; {
		if _, err := os.Stat(string(made)); err == nil {
			return made, nil
		}
		if why, err := os.ReadFile(filepath.Join(dir, checkpointFailed)); err == nil {
			return "", fmt.Errorf("the node can make no copy: %s", why)
		}
		unlock, err := store.Lock(home.LedgerDir())
		if err == nil {
			return made, errors.Join(checkpointAtRest(home, made), unlock())
		}
		if !errors.Is(err, store.ErrLocked) {
			return "", err
		}
		_, waits := os.Stat(wanted)
		switch {
		case asked.IsZero():
			asked = time.Now()
			if err := os.WriteFile(wanted, nil, 0o600); err != nil {
				return "", err
			}
		case waits == nil && time.Since(asked) > checkpointWithin:
			return "", fmt.Errorf("the node in %s does not answer: it is still starting, or of an earlier release; try again later, or stop it first", home)
		}
		if !pause(ctx, checkpointLook/2) {
			return "", ctx.Err()
		}
	}
}

// serveCheckpoints makes the checkpoints that are wanted, until ctx ends. One that an ended backup
// has left it removes: its links keep files on the disk that the node has done with.
func (n *Node) serveCheckpoints(ctx context.Context) {
	dir := n.home.CheckpointDir()
	if err := os.MkdirAll(dir, 0o700); err != nil { // whoever makes backups may be another user
		n.log.Warn("no backups can be made", "err", err)
	}
	for pause(ctx, checkpointLook) {
		entries, err := os.ReadDir(dir)
		if err != nil || len(entries) < 2 { // the lock stays
			continue
		}
		lock := flock.New(filepath.Join(dir, checkpointLock))
		if free, err := lock.TryLock(); err == nil && free {
			if err := errors.Join(clearCheckpoint(dir), lock.Unlock()); err != nil {
				n.log.Warn("what a backup has left cannot be removed", "dir", dir, "err", err)
			}
			continue
		}
		if os.Remove(filepath.Join(dir, checkpointWanted)) != nil {
			continue
		}
		began, begun := time.Now(), filepath.Join(dir, checkpointBegun)
		if err = n.checkpoint(nodehome.Dir(begun)); err == nil {
			err = os.Rename(begun, filepath.Join(dir, checkpointMade))
		}
		if err == nil {
			n.log.Info("a backup is being made", "height", n.store.Height(), "took", time.Since(began).Round(time.Millisecond))
			continue
		}
		n.log.Warn("no backup can be made", "err", err)
		if err := atomicfile.WriteFile(filepath.Join(dir, checkpointFailed), 0o600, []byte(err.Error())); err != nil {
			n.log.Warn("nobody is told of it", "err", err)
		}
	}
}

// checkpoint copies the stores one after the other while blocks go on: first those that are made
// of others, and the blocks last, so that none is ahead of its source.
func (n *Node) checkpoint(to nodehome.Dir) error {
	if err := errors.Join(n.checkSnapshotDisk(), copyFiles(n.home, to, texts...), os.MkdirAll(to.IndexDir(), 0o700)); err != nil {
		return err
	}
	if err := n.index.Checkpoint(to.IndexDir()); err != nil {
		return err
	}
	if err := n.store.Checkpoint(to.LedgerDir()); err != nil {
		return err
	}
	for _, name := range []string{"evidence", stateDatabase, blockDatabase} {
		if err := n.databases.named(name).checkpoint(to.DataDir()); err != nil {
			return err
		}
	}
	return nil
}

// checkpoint makes a copy of the database in its own directory under dir.
func (d *database) checkpoint(dir string) error {
	return d.write(func() error {
		return d.db.(*pebbledb.DB).Checkpoint(filepath.Join(dir, d.name+cosmosdb.DBFileSuffix))
	})
}

// checkpointAtRest makes a checkpoint of a home in which no node runs, and changes nothing there:
// whoever makes backups may be another user than the node's.
func checkpointAtRest(home, to nodehome.Dir) error {
	return copyFiles(home, to, slices.Concat(texts, []string{"data/index/unchecked", "data/*.db/*", "data/*/*.db/*"})...)
}

// copyFiles puts the files of a home that match patterns into a checkpoint.
func copyFiles(from, to nodehome.Dir, patterns ...string) error {
	for _, pattern := range patterns {
		paths, err := fs.Glob(os.DirFS(string(from)), pattern)
		if err != nil {
			return err
		}
		for _, path := range paths {
			if err := copyFile(filepath.Join(string(from), path), filepath.Join(string(to), path)); err != nil {
				return err
			}
		}
	}
	return nil
}

// copyFile copies a file with its time, so that the next backup finds it unchanged. A file that
// never changes is linked, where the disk can.
func copyFile(from, to string) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	if kind := filepath.Ext(from); (kind == ".sst" || kind == ".gz") && os.Link(from, to) == nil {
		return nil
	}
	info, err := os.Stat(from)
	if err != nil {
		return err
	}
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return errors.Join(os.WriteFile(to, data, 0o600), os.Chtimes(to, info.ModTime(), info.ModTime()))
}

// copyBase adds the snapshot with which the blocks of a node begin that has not all. What is damaged
// there can be made anew from no other.
func copyBase(from, to nodehome.Dir, base int64) error {
	all, err := snapshot.List(from.SnapshotsDir())
	for _, s := range all {
		if base > 1 && int64(s.Height)+1 >= base {
			return copyFiles(from, to, "data/snapshots/"+snapshot.DirectoryName(s.Height)+"/*")
		}
	}
	return err
}

// databaseDirs are the directories of all databases within a home.
func databaseDirs(home nodehome.Dir) (dirs []string, err error) {
	files := os.DirFS(string(home))
	for _, pattern := range []string{"data/*" + cosmosdb.DBFileSuffix, "data/*/*" + cosmosdb.DBFileSuffix} {
		paths, err := fs.Glob(files, pattern)
		if err != nil {
			return nil, err
		}
		for _, path := range paths {
			if info, err := fs.Stat(files, path); err == nil && info.IsDir() { // the explorer's is a file
				dirs = append(dirs, filepath.FromSlash(path))
			}
		}
	}
	return dirs, nil
}

func openAtRest(dir string) (*pebbledb.DB, error) {
	return pebbledb.OpenAtRest(strings.TrimSuffix(filepath.Base(dir), cosmosdb.DBFileSuffix), filepath.Dir(dir))
}

// settle makes a checkpoint one that a node can begin with, and returns its last block and where its
// blocks begin. CometBFT takes one block above its state and no more: those that came while the
// checkpoint was made go. The databases' logs, which can be long, become files that are as long as
// their content.
func settle(made nodehome.Dir) (last *Joined, base int64, err error) {
	dirs, err := databaseDirs(made)
	if err != nil {
		return nil, 0, err
	}
	open := map[string]*database{}
	defer func() {
		for _, db := range open {
			err = errors.Join(err, db.Close())
		}
	}()
	for _, dir := range dirs {
		db, err := openAtRest(filepath.Join(string(made), dir))
		if err != nil {
			return nil, 0, fmt.Errorf("open %s: %w", dir, err)
		}
		open[dir] = &database{name: dir, db: db}
		if at := filepath.Join(string(made), filepath.Dir(dir)); db.Dropped() && at == made.IndexDir() {
			if err := index.Doubt(at); err != nil {
				return nil, 0, err
			}
		}
	}
	named := func(name string) *database { return open[filepath.Join("data", name+cosmosdb.DBFileSuffix)] }
	blockDB, stateDB := named(blockDatabase), named(stateDatabase)
	if blockDB == nil || stateDB == nil {
		return nil, 0, errNoBlocks
	}
	blocks := cometstore.NewBlockStore(blockDB)
	state, err := sm.NewStore(stateDB, sm.StoreOptions{}).Load()
	if err != nil {
		return nil, 0, err
	}
	for blocks.Height() > state.LastBlockHeight+1 {
		if err := blocks.DeleteLatestBlock(); err != nil {
			return nil, 0, err
		}
	}
	last, err = lastOf(blocks)
	return last, blocks.Base(), err
}

var errNoBlocks = errors.New("this node has no block yet: there is nothing to back up but its keys")
