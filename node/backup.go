package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/backup"
	"github.com/tallystick/tallystick/node/backupcheck"
	"github.com/tallystick/tallystick/node/nodehome"
	"github.com/tallystick/tallystick/node/snapshot"
)

// Backup copies the node in home, which may be running, into dir, and returns the number of bytes
// that it had to copy. It omits the keys and the last-sign state. It refuses to replace an existing
// backup with data that is corrupt or does not continue that backup's history.
func Backup(ctx context.Context, home, dir string, progress backup.Progress) (b *backup.Backup, copied int64, err error) {
	home, err1 := filepath.Abs(home)
	dir, err2 := filepath.Abs(dir)
	if err := errors.Join(err1, err2); err != nil {
		return nil, 0, err
	}
	from := nodehome.Dir(home)
	defer func() {
		if r := recover(); r != nil { // pebble and CometBFT panic on corrupt data
			err = sourceDamaged(ctx, from, fmt.Errorf("%v", r))
		}
		if named, is := errors.AsType[*fs.PathError](err); is && strings.HasPrefix(named.Path, dir) {
			home = dir
		}
		err = Advised(err, home)
	}()
	if err := apartFrom(from, dir); err != nil {
		return nil, 0, err
	}
	next, err := newManifest(from)
	if err != nil {
		return nil, 0, err
	}
	release, err := lockCheckpoint(ctx, from)
	if err != nil {
		return nil, 0, err
	}
	defer func() { err = errors.Join(err, release()) }()
	w, err := backup.NewWriter(dir)
	if err != nil {
		return nil, 0, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if b, copied, err = writeGeneration(ctx, from, w, next, progress); err != nil {
		return nil, copied, err
	}
	if err := lastBackup(from).Record(b.Time); err != nil {
		return nil, copied, fmt.Errorf("the backup is complete, but its time could not be recorded for monitoring: %w", err)
	}
	return b, copied, nil
}

// newManifest identifies the node in home.
func newManifest(home nodehome.Dir) (*backup.Manifest, error) {
	g, err := chainGenesis(home)
	if err != nil {
		return nil, err
	}
	key, err := nodehome.ReadNodeKey(home)
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(home.LedgerDir()); errors.Is(err, fs.ErrNotExist) {
		return nil, errNoBlocks
	}
	return &backup.Manifest{Network: g.Network.ID, NetworkHash: g.Network.Hash, NodeID: string(key.ID())}, nil
}

// writeGeneration takes a checkpoint of home and stores it. The caller holds the checkpoint lock.
func writeGeneration(ctx context.Context, home nodehome.Dir, w *backup.Writer, next *backup.Manifest, progress backup.Progress) (*backup.Backup, int64, error) {
	if err := backupcheck.SameNode(w.Current, next); err != nil {
		return nil, 0, err
	}
	made, err := getCheckpoint(ctx, home, checkpointLimits, progress)
	if err != nil {
		return nil, 0, err
	}
	next.Time = time.Now().UTC()
	last, base, err := settle(made)
	if err != nil {
		return nil, 0, sourceDamaged(ctx, home, err)
	}
	next.Base, next.Height, next.Hash = ledger.Height(base), last.Height, last.Hash
	if err := copyBase(home, made, base); err != nil {
		return nil, 0, err
	}
	if err := checkReplaces(home, made, w.Current); err != nil {
		return nil, 0, err
	}
	// The stored files have the same hashes as the checkpoint's, so this verifies them too.
	verify := func() error {
		if _, err := verifyCopy(ctx, made, next, progress); !errors.Is(err, errTooYoung) {
			return sourceDamaged(ctx, home, err)
		}
		return nil
	}
	return w.Write(ctx, string(made), *next, verify, progress)
}

// checkReplaces checks that the checkpoint made of home may replace the existing backup.
func checkReplaces(home, made nodehome.Dir, existing *backup.Manifest) (err error) {
	settings, err := config.Load(made.ConfigFile())
	if err != nil {
		return err
	}
	snapshots, err := snapshot.List(made.SnapshotsDir())
	if err != nil {
		return err
	}
	dbs := &databases{dir: made.DataDir(), readOnly: true}
	defer func() { err = errors.Join(err, dbs.Close()) }()
	chain, err := dbs.chain()
	if err != nil {
		return err
	}
	keep, _ := config.ParseKeep(settings.Storage.Keep) // validated by Load
	source := backupcheck.Source{Chain: chain, HasSnapshot: len(snapshots) > 0, Keep: keep, Archive: config.In(string(home), settings.Storage.Archive)}
	return source.MayReplace(existing)
}

// sourceDamaged attributes a failure to read a checkpoint to the node's data, unless it has
// another known cause. It returns nil if err is nil.
func sourceDamaged(ctx context.Context, home nodehome.Dir, err error) error {
	if err == nil || ctx.Err() != nil || errors.Is(err, errNoBlocks) || diskAdvice(err, string(home)) != "" {
		return err
	}
	return fmt.Errorf("the data of the node in %s failed verification and was not backed up: %w; "+
		"stop the node and recover it with `tally restore` or `tally join`", home, err)
}

// lastBackup is the record of the last successful backup of the node in home.
func lastBackup(home nodehome.Dir) backup.LastSuccess {
	return backup.LastSuccess(filepath.Join(home.DataDir(), "last-backup"))
}

// lastOf returns the last block of a chain.
func lastOf(blocks sm.BlockStore) (*Joined, error) {
	meta := blocks.LoadBlockMeta(blocks.Height())
	if meta == nil {
		return nil, errNoBlocks
	}
	return joinedAt(meta.Header.Height, meta.BlockID.Hash), nil
}
