package checkpoint

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// plainFiles are backed up in addition to the databases. The keys and the last-sign state are
// omitted, because they must exist on one machine only.
var plainFiles = []string{
	"config.toml", "genesis.json", genesis.StateFileName, "member.json", "data/genesis.sha256", "data/peers.json", "data/links/*", "data/webhooks/*.json",
}

// databaseFiles are the files of a stopped node's databases.
var databaseFiles = []string{
	"data/blockstore.db/*", "data/state.db/*", "data/evidence.db/*", "data/ledger/*.db/*", "data/index/*.db/*", "data/index/unchecked",
}

// copyFiles puts the files of a home that match patterns into a checkpoint.
func copyFiles(from, to nodehome.Dir, patterns ...string) error {
	for _, pattern := range patterns {
		home := &listingFS{FS: os.DirFS(string(from))}
		paths, _ := fs.Glob(home, pattern) // the pattern is valid
		if home.exhausted != nil {
			return home.exhausted
		}
		for _, path := range paths {
			if err := copyFile(filepath.Join(string(from), path), filepath.Join(string(to), path)); err != nil {
				return err
			}
		}
	}
	return nil
}

// listingFS records a lack of file descriptors or memory, which fs.Glob would treat as an empty directory.
type listingFS struct {
	fs.FS
	exhausted error
}

func (l *listingFS) Stat(name string) (fs.FileInfo, error) { return fs.Stat(l.FS, name) }

func (l *listingFS) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(l.FS, name)
	if disk.Exhausted(err) {
		l.exhausted = err
	}
	return entries, err
}

// copyFile copies a file with its modification time, so that the next backup can tell that the file is unchanged.
// It hard-links immutable files if possible, and skips temporary files and anything that is not a regular file.
func copyFile(from, to string) error {
	info, err := os.Stat(from)
	if atomicfile.IsTemporary(filepath.Base(from)) || err == nil && !info.Mode().IsRegular() {
		return nil
	}
	if err := errors.Join(err, makeDirs(filepath.Dir(to))); err != nil {
		return err
	}
	if kind := filepath.Ext(from); (kind == ".sst" || kind == ".gz") && os.Link(from, to) == nil {
		return nil
	}
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Close(), os.Chtimes(to, info.ModTime(), info.ModTime()))
}

// AddBaseSnapshot adds the snapshot at which a pruned node's blocks start. A lost ledger or index can only
// be rebuilt from that snapshot.
func AddBaseSnapshot(from, to nodehome.Dir, base int64) error {
	all, err := snapshot.List(from.SnapshotsDir())
	for _, s := range all {
		if base > 1 && int64(s.Height)+1 >= base {
			return copyFiles(from, to, "data/snapshots/"+snapshot.DirectoryName(s.Height)+"/*")
		}
	}
	return err
}

// AddPruningSnapshots adds the snapshots through which pruning advances to a checkpoint of blocks `base` to `last`. Without
// them, a restored node could not prune for a whole retention period. The node can run without them, so any that is damaged,
// or that the node is removing, is omitted.
func AddPruningSnapshots(from, to nodehome.Dir, base, last ledger.Height) error {
	settings, err := config.Load(to.ConfigFile())
	if err != nil {
		return err
	}
	g, err := genesis.Read(to.GenesisFile())
	if err != nil {
		return err
	}
	all, err := snapshot.List(from.SnapshotsDir())
	for _, s := range snapshot.RetentionOf(settings.Storage, g).Steps(all, base) {
		name := snapshot.DirectoryName(s.Height)
		target := filepath.Join(to.SnapshotsDir(), name)
		// Copying the base snapshot again would truncate its hard-linked files. A proof needs two more blocks.
		if _, err := os.Lstat(target); !errors.Is(err, fs.ErrNotExist) || s.Height+2 > last {
			continue
		}
		if copyFiles(from, to, "data/snapshots/"+name+"/*") != nil || !intactSnapshot(target, g) {
			err = errors.Join(err, os.RemoveAll(target))
		}
	}
	return err
}

func intactSnapshot(dir string, g *genesis.Document) bool {
	s, err := snapshot.Open(dir)
	if err != nil || !s.Intact() {
		return false
	}
	_, err = s.Prove(g)
	return err == nil
}

// makeDirs is os.MkdirAll, except that directories created by root get their parent's owner. The node
// can then remove the checkpoint of a killed backup.
func makeDirs(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeDirs(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return disk.ChownLike(dir, filepath.Dir(dir))
}
