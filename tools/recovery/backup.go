package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/backup"
	"github.com/tallystick/tallystick/node/storage/backupcheck"
	"github.com/tallystick/tallystick/node/storage/checkpoint"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// Backup copies the data of the node in home into dir, and returns the number of bytes that it had to copy. The
// node may be running. Backup omits the keys and the last-sign state. It refuses to replace an existing backup with
// data that is corrupt or does not continue that backup's history. If the node has lost its latest blocks, Backup saves the
// others, and returns the backup together with an error. It does the same if it cannot record the backup in the home directory.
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
		err = disk.Advise(err, home)
	}()
	if err := datadir.CheckOutside(from, dir); err != nil {
		return nil, 0, err
	}
	next, err := newManifest(from)
	if err != nil {
		return nil, 0, err
	}
	release, err := checkpoint.Lock(ctx, from)
	if err != nil {
		return nil, 0, err
	}
	defer func() { err = errors.Join(err, release()) }()
	w, err := backup.NewWriter(dir)
	if err != nil {
		return nil, 0, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if w.Current != nil {
		// A recovered node has lost the time of its last backup. Without it, no alert would report that this run and all
		// later ones fail. An error here must not prevent the backup, and recurs below.
		_ = checkpoint.LastBackup(from).RecordIfUnknown(w.Current.Time)
	}
	if b, copied, err = writeGeneration(ctx, from, w, next, progress); err != nil {
		return b, copied, err
	}
	if err := checkpoint.LastBackup(from).Record(b.Time); err != nil {
		return nil, copied, fmt.Errorf("the backup is complete, but its time could not be recorded for monitoring: %w", err)
	}
	return b, copied, nil
}

// newManifest identifies the node in home.
func newManifest(home nodehome.Dir) (*backup.Manifest, error) {
	g, err := datadir.ReadGenesis(home)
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
	source, err := checkpoint.Create(ctx, home, checkpoint.DefaultTimeouts, progress)
	if err != nil {
		return nil, 0, err
	}
	next.Time = time.Now().UTC()
	last, base, err := prepareCheckpoint(source)
	if err != nil {
		return nil, 0, sourceDamaged(ctx, home, err)
	}
	if err := datadir.ReadChain(source, func(chain chaindb.Chain) error { return datadir.CheckExecuted(source, chain) }); err != nil {
		return nil, 0, fmt.Errorf("%s was not backed up: %w", home, err)
	}
	next.Base = ledger.Height(base)
	next.Height = last.Height
	next.Hash = last.Hash
	if err := checkpoint.AddBaseSnapshot(home, source, base); err != nil {
		return nil, 0, err
	}
	if err := checkReplaces(home, source, w.Current); err != nil {
		return nil, 0, err
	}
	if err := checkpoint.AddPruningSnapshots(home, source, next.Base, next.Height); err != nil {
		return nil, 0, err
	}
	// The backup's files have the same hashes as the checkpoint's, so verifying the checkpoint also
	// verifies the backup.
	verify := func() error {
		if _, err := verifyCopy(ctx, source, next, progress); !errors.Is(err, errTooFewBlocks) {
			return sourceDamaged(ctx, home, err)
		}
		return nil
	}
	b, copied, err := w.Write(ctx, string(source), *next, verify, progress)
	if err != nil {
		return nil, copied, err
	}
	listErr := backup.KnownIn(string(home)).Add(b.Dir) // also if the backup is incomplete
	return b, copied, datadir.ReadChain(source, func(chain chaindb.Chain) error {
		if err := checkComplete(home, source, chain, b.NetworkHash); err != nil {
			return fmt.Errorf("the backup ends at block %d, and is incomplete because %w", b.Height, err)
		}
		at := ledger.UnixTime(chain.LoadBlockMeta(int64(b.Height)).Header.Time.Unix())
		last := datadir.CopiedBlock{Network: b.NetworkHash, Height: b.Height, Time: at, Source: "the backup in " + b.Dir}
		if err := cmp.Or(datadir.RecordCopy(home, last), listErr); err != nil {
			return fmt.Errorf("the backup was saved up to block %d, but could not be recorded: %w", b.Height, err)
		}
		return nil
	})
}

// checkComplete returns an error if the node has evidence of committed blocks that the chain in source, its checkpoint, lacks.
func checkComplete(home, source nodehome.Dir, chain chaindb.Chain, network crypto.Hash) error {
	if checkpoint.OfStoppedNode(source) {
		return datadir.CheckNoLostBlocks(home, source, chain)
	}
	lost, err := datadir.ReadLostBlocks(home, network) // a running node recorded any loss when it started
	return cmp.Or(err, lost.Check(ledger.Height(chain.Height())))
}

// checkReplaces checks that source, a checkpoint of home, may replace the existing backup.
func checkReplaces(home, source nodehome.Dir, existing *backup.Manifest) error {
	settings, err := config.Load(source.ConfigFile())
	if err != nil {
		return err
	}
	snapshots, err := snapshot.List(source.SnapshotsDir())
	if err != nil {
		return err
	}
	keep, _ := config.ParseKeep(settings.Storage.Keep) // validated by Load
	return datadir.ReadChain(source, func(chain chaindb.Chain) error {
		candidate := backupcheck.Source{Chain: chain, HasSnapshot: len(snapshots) > 0, Keep: keep, Archive: config.In(string(home), settings.Storage.Archive)}
		return candidate.MayReplace(existing)
	})
}

// sourceDamaged reports an error from reading a checkpoint as damage to the node's data, unless the cause is
// cancellation, a disk or permission problem, or a node without blocks. It returns nil if err is nil.
func sourceDamaged(ctx context.Context, home nodehome.Dir, err error) error {
	if err == nil || ctx.Err() != nil || errors.Is(err, errNoBlocks) || disk.Advice(err, string(home)) != "" {
		return err
	}
	remedy := "stop the node and recover it with `tally restore` or `tally join` " + datadir.OnlyCopyAdvice
	if errors.Is(err, errLedgerBehind) {
		remedy = "move " + home.LedgerDir() + " aside and start the node, which rebuilds it from a snapshot"
	} else if errors.Is(err, errLedgerEmpty) {
		remedy = "start the node, which executes its blocks, and run the command again"
	}
	return fmt.Errorf("the data of the node in %s failed verification and was not backed up: %w; %s", home, err, remedy)
}

// NotInBackup lists the node's files that a backup omits: secrets, and files at configurable paths.
func NotInBackup(c config.Config, home string) []string {
	files := []string{nodehome.Dir(home).KeysDir()}
	if c.Closed(home, config.ServiceArchive) {
		c.Storage.Archive = "" // it may be a URL with a password
	}
	for _, file := range []string{c.RPC.TLSCert, c.RPC.TLSKey, c.RPC.KeysFile, c.Explorer.KeysFile, c.Webhooks.File, c.Storage.Archive} {
		if file != "" && !slices.Contains(files, config.In(home, file)) {
			files = append(files, config.In(home, file))
		}
	}
	return files
}
