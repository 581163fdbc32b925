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
	"github.com/tallystick/tallystick/node/backup"
	"github.com/tallystick/tallystick/node/index"
	"github.com/tallystick/tallystick/node/nodehome"
	"github.com/tallystick/tallystick/node/snapshot"
)

// A checkpoint is the source of a backup: a copy of a home at one moment, whose large files are
// hard links to the node's. The node creates it quickly and without pausing. nodehome.CheckpointDir
// contains:
//
//	lock     held by the backup process; if it is free, the other entries are leftovers
//	wanted   asks the running node for a checkpoint; the node removes it when it starts work
//	failed   the reason why the node could not create one
//	begun    the checkpoint, while the node creates it
//	made     the finished checkpoint
//
// The node therefore needs no access to the backup directory, and the backup needs no network
// access. Release 0.2.0 uses the same files.
const (
	checkpointLock   = "lock"
	checkpointWanted = "wanted"
	checkpointFailed = "failed"
	checkpointBegun  = "begun"
	checkpointMade   = "made"
	// checkpointPoll is how often the node checks for requests and leftovers.
	checkpointPoll = time.Second
)

// checkpointTimeouts limit the wait for a running node to accept a request, and to complete it.
type checkpointTimeouts struct{ accept, complete time.Duration }

var checkpointLimits = checkpointTimeouts{accept: 30 * time.Second, complete: 10 * time.Minute}

// plainFiles are backed up in addition to the databases. The keys and the last-sign state are
// omitted, because they must exist on one machine only.
var plainFiles = []string{
	"config.toml", "genesis.json", "member.json", "data/genesis.sha256", "data/peers.json", "data/links/*", "data/webhooks/*.json",
}

// databaseFiles are the files of a stopped node's databases.
var databaseFiles = []string{
	"data/blockstore.db/*", "data/state.db/*", "data/evidence.db/*", "data/ledger/*.db/*", "data/index/*.db/*", "data/index/unchecked",
}

// lockCheckpoint excludes other backups of the node in home. release removes the checkpoint and
// unlocks.
func lockCheckpoint(ctx context.Context, home nodehome.Dir) (release func() error, err error) {
	dir := home.CheckpointDir()
	if err := errors.Join(refuseLink(dir), refuseLink(filepath.Join(dir, checkpointLock))); err != nil {
		return nil, err
	}
	if err := errors.Join(os.MkdirAll(dir, 0o700), giveTo(dir, home.DataDir())); err != nil {
		return nil, err
	}
	lock := flock.New(filepath.Join(dir, checkpointLock))
	ctx, cancel := context.WithTimeout(ctx, 2*checkpointPoll) // the node may be removing leftovers
	defer cancel()
	if locked, err := lock.TryLockContext(ctx, checkpointPoll/10); errors.Is(err, context.DeadlineExceeded) {
		return nil, fmt.Errorf("another backup of the node in %s is running: wait for it to finish", home)
	} else if !locked {
		return nil, fmt.Errorf("lock %s: %w", dir, err)
	}
	if err := errors.Join(giveTo(lock.Path(), home.DataDir()), clearCheckpoint(dir)); err != nil {
		return nil, errors.Join(err, lock.Unlock())
	}
	return func() error { return errors.Join(clearCheckpoint(dir), lock.Unlock()) }, nil
}

// clearCheckpoint removes a checkpoint and its request. The caller holds the lock.
func clearCheckpoint(dir string) (err error) {
	if err := refuseLink(dir); err != nil {
		return err
	}
	for _, name := range []string{checkpointWanted, checkpointFailed, checkpointBegun, checkpointMade} {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, name)))
	}
	return err
}

// getCheckpoint asks the node in home for a checkpoint, or creates one if the node is stopped.
func getCheckpoint(ctx context.Context, home nodehome.Dir, limits checkpointTimeouts, progress backup.Progress) (nodehome.Dir, error) {
	dir := home.CheckpointDir()
	made, wanted := nodehome.Dir(filepath.Join(dir, checkpointMade)), filepath.Join(dir, checkpointWanted)
	for asked := (time.Time{}); ; {
		if _, err := os.Stat(string(made)); err == nil {
			return made, nil
		}
		if why, err := os.ReadFile(filepath.Join(dir, checkpointFailed)); err == nil {
			return "", fmt.Errorf("the node could not create a checkpoint: %s", why)
		}
		unlock, err := store.Lock(home.LedgerDir())
		if err == nil {
			return made, errors.Join(checkpointAtRest(home, made), unlock())
		}
		if !errors.Is(err, store.ErrLocked) {
			return "", err
		}
		if asked.IsZero() {
			asked = time.Now()
			if err := os.WriteFile(wanted, nil, 0o600); err != nil {
				return "", err
			}
		}
		_, err = os.Stat(wanted)
		if err := limits.check(home, err != nil, time.Since(asked), progress); err != nil {
			return "", err
		}
		if !pause(ctx, checkpointPoll/2) {
			return "", ctx.Err()
		}
	}
}

// check reports what the backup is waiting for, or fails if it has waited too long.
func (l checkpointTimeouts) check(home nodehome.Dir, accepted bool, waited time.Duration, progress backup.Progress) error {
	switch {
	case !accepted && waited > l.accept:
		return fmt.Errorf("the node in %s did not respond within %s: if it is still starting, try again later; "+
			"if it runs release 0.1.0, which cannot be backed up while running, stop it first", home, l.accept)
	case !accepted:
		progress(fmt.Sprintf("Waiting up to %s for the running node to respond. A 0.1.0 node must be stopped first.", l.accept))
	case waited > l.complete:
		return fmt.Errorf("the node in %s did not finish its checkpoint within %s: check its log and its disk", home, l.complete)
	default:
		progress(fmt.Sprintf("Waiting up to %s for the node to finish its checkpoint.", l.complete))
	}
	return nil
}

// serveCheckpoints exports the time of the last backup and creates requested checkpoints until ctx
// ends. It removes the checkpoint of a killed backup, whose links would keep obsolete files on disk.
func (n *Node) serveCheckpoints(ctx context.Context) {
	n.registry.MustRegister(lastBackup(n.home))
	dir := n.home.CheckpointDir()
	if err := os.MkdirAll(dir, 0o700); err != nil { // the backup may run as another user
		n.log.Warn("cannot create the checkpoint directory; backups will fail", "err", err)
	}
	for pause(ctx, checkpointPoll) {
		entries, err := os.ReadDir(dir)
		if err != nil || len(entries) < 2 { // the lock file is permanent
			continue
		}
		lock := flock.New(filepath.Join(dir, checkpointLock))
		if free, err := lock.TryLock(); err == nil && free {
			if err := errors.Join(clearCheckpoint(dir), lock.Unlock()); err != nil {
				n.log.Warn("cannot remove the checkpoint of an interrupted backup", "dir", dir, "err", err)
			}
		} else if os.Remove(filepath.Join(dir, checkpointWanted)) == nil {
			n.answerCheckpointRequest(dir)
		}
	}
}

// answerCheckpointRequest creates a checkpoint in dir, or reports there why it failed.
func (n *Node) answerCheckpointRequest(dir string) {
	began, begun := time.Now(), filepath.Join(dir, checkpointBegun)
	err := n.checkpoint(nodehome.Dir(begun))
	if err == nil {
		err = os.Rename(begun, filepath.Join(dir, checkpointMade))
	}
	if err == nil {
		n.log.Info("created a checkpoint for a backup", "height", n.store.Height(), "took", time.Since(began).Round(time.Millisecond))
		return
	}
	n.log.Warn("cannot create a checkpoint for a backup", "err", err)
	if err := atomicfile.WriteFile(filepath.Join(dir, checkpointFailed), 0o600, []byte(err.Error())); err != nil {
		n.log.Warn("cannot report the failure to the backup command", "err", err)
	}
}

// checkpoint copies the stores one at a time while consensus continues. Derived stores come first
// and the blocks last, so that no store is ahead of its source.
func (n *Node) checkpoint(to nodehome.Dir) error {
	if err := errors.Join(n.checkSnapshotDisk(), copyFiles(n.home, to, plainFiles...), os.MkdirAll(to.IndexDir(), 0o700)); err != nil {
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

// checkpointAtRest creates a checkpoint of a stopped node. It does not open the node's databases,
// because the backup may run as another user.
func checkpointAtRest(home, to nodehome.Dir) error {
	return copyFiles(home, to, slices.Concat(plainFiles, databaseFiles)...)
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

// copyFile copies a file with its modification time, so that the next backup finds it unchanged.
// It links immutable files if possible, and skips anything that is not a finished regular file.
func copyFile(from, to string) error {
	info, err := os.Stat(from)
	if atomicfile.IsTemporary(filepath.Base(from)) || err == nil && !info.Mode().IsRegular() {
		return nil
	}
	if err := errors.Join(err, os.MkdirAll(filepath.Dir(to), 0o700)); err != nil {
		return err
	}
	if kind := filepath.Ext(from); (kind == ".sst" || kind == ".gz") && os.Link(from, to) == nil {
		return nil
	}
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return errors.Join(os.WriteFile(to, data, 0o600), os.Chtimes(to, info.ModTime(), info.ModTime()))
}

// copyBase adds the snapshot at which a pruned node's blocks start. A lost ledger or index can only
// be rebuilt from that snapshot.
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

// settle makes a checkpoint ready for a node to start from, and returns its last block and the height
// of its first. CometBFT accepts at most one block above its state, so later blocks are dropped.
// Opening each database also converts its write-ahead log, which can be large, into a compact table.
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

var errNoBlocks = errors.New("this node has no blocks, so there is nothing to back up: if it has lost its data, recover it with `tally restore` or `tally join`")
