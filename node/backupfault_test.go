//go:build long

package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archiver"
	"github.com/tallystick/tallystick/node/storage/backup"
	"github.com/tallystick/tallystick/node/storage/backupcheck"
	"github.com/tallystick/tallystick/node/storage/checkpoint"
	"github.com/tallystick/tallystick/tools/recovery"
)

// backupFixture is a stopped sole validator with a backup, and an archive that has later blocks.
type backupFixture struct {
	home    nodehome.Dir
	backup  *backup.Backup
	archive string
	options recovery.RestoreOptions
}

func copyOfDir(t *testing.T, dir string) string {
	t.Helper()
	to := t.TempDir()
	noErrors(t, os.CopyFS(to, os.DirFS(dir)))
	return to
}

func TestBackupHandlesCorruptStaleAndPrunedSources(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	f := &backupFixture{home: nodehome.Dir(net.files.Home(0)), archive: t.TempDir(), options: recovery.RestoreOptions{Options: recovery.Options{Log: net.log}}}
	net.startAll()
	var err error
	for nonce := range ledger.Nonce(8) {
		if net.commit(0, nonce); nonce == 3 {
			f.backup, _, err = recovery.Backup(t.Context(), string(f.home), t.TempDir(), quietly)
			noErrors(t, err)
		}
	}
	families, err := net.nodes[0].registry.Gather()
	if err != nil || !strings.Contains(fmt.Sprint(families), "tallystick_backup_last_success_timestamp_seconds") {
		t.Errorf("the time of the backup is not exported: %v", err)
	}
	net.stop(0)
	databaseFiles := filepath.Join(f.home.DataDir(), "*.db", "*")
	before, _ := filepath.Glob(databaseFiles)
	noErrors(t, archiver.Create(t.Context(), f.home, f.archive, archiver.Options{}))
	if after, _ := filepath.Glob(databaseFiles); fmt.Sprint(after) != fmt.Sprint(before) {
		t.Errorf("archiving a stopped node changed its database files from %v to %v", before, after)
	}
	t.Run("corrupt source", f.corruptSource)
	t.Run("source behind", f.sourceBehind)
	t.Run("later blocks in the archive", f.laterBlocks)
	t.Run("pruned into the archive", f.prunedIntoArchive)
	t.Run("unresponsive node", f.unresponsiveNode)
}

// flipBit corrupts the first data block of every table of a database.
func flipBit(home nodehome.Dir, database string) error {
	tables, err := filepath.Glob(filepath.Join(home.DataDir(), database, "*.sst"))
	for _, table := range tables {
		data, readErr := os.ReadFile(table)
		if readErr != nil {
			return readErr
		}
		data[20] ^= 1
		err = errors.Join(err, os.WriteFile(table, data, 0o600))
	}
	return err
}

func deleteBlockRecord(key string) func(nodehome.Dir) error {
	return func(home nodehome.Dir) error {
		db, err := (&chaindb.Databases{Dir: home.DataDir()}).Open(chaindb.BlockDB)
		if err != nil {
			return err
		}
		return errors.Join(db.DeleteSync([]byte(key)), db.Close())
	}
}

// corruptSource checks that Backup refuses a corrupt database. It also checks that CheckBackup detects such corruption in
// a backup whose file checksums are correct.
func (f *backupFixture) corruptSource(t *testing.T) {
	for want, damage := range map[string]func(nodehome.Dir) error{
		"blockstore.db":              func(home nodehome.Dir) error { return flipBit(home, "blockstore.db") },
		"data/index":                 func(home nodehome.Dir) error { return flipBit(home, "index/*.db") },
		"block 1: it is missing":     deleteBlockRecord("P:1:0"),
		"block 1: its stored commit": deleteBlockRecord("C:1"),
	} {
		source := nodehome.Dir(t.TempDir())
		noErrors(t, f.backup.Extract(t.Context(), string(source), func(string) backup.Method { return backup.Copy }, quietly), damage(source))
		unverified := t.TempDir()
		w, err := backup.NewWriter(unverified)
		noErrors(t, err)
		_, _, err = w.Write(t.Context(), string(source), *f.backup.Manifest, func() error { return nil }, quietly)
		noErrors(t, err, w.Close())
		_, err = recovery.CheckBackup(t.Context(), unverified, false, quietly)
		errorContains(t, err, want)

		noErrors(t, os.CopyFS(source.KeysDir(), os.DirFS(f.home.KeysDir())))
		dir := copyOfDir(t, f.backup.Dir)
		_, _, err = recovery.Backup(t.Context(), string(source), dir, quietly)
		errorContains(t, err, "failed verification")
		_, err = recovery.CheckBackup(t.Context(), dir, false, quietly)
		noErrors(t, err)
	}
}

// lostHome returns a copy of the node's home without data/.
func (f *backupFixture) lostHome(t *testing.T) nodehome.Dir {
	home := nodehome.Dir(copyOfDir(t, string(f.home)))
	noErrors(t, os.RemoveAll(home.DataDir()))
	return home
}

func (f *backupFixture) sourceBehind(t *testing.T) {
	dir, home := copyOfDir(t, f.backup.Dir), f.lostHome(t)
	latest, _, err := recovery.Backup(t.Context(), string(f.home), dir, quietly)
	noErrors(t, err)
	_, err = recovery.CheckBackup(t.Context(), dir, true, quietly)
	noErrors(t, err)
	previous := f.options
	previous.Previous = true
	restored, err := recovery.RestoreBackup(t.Context(), dir, string(home), previous, quietly)
	if err != nil || restored.Height != f.backup.Height {
		t.Fatalf("restored %v, want block %d: %v", restored, f.backup.Height, err)
	}
	_, _, err = recovery.Backup(t.Context(), string(home), dir, quietly)
	errorContains(t, err, "behind the existing backup")
	recorded, err := os.ReadFile(string(checkpoint.LastBackup(home)))
	if want := latest.Time.Format(time.RFC3339) + "\n"; string(recorded) != want {
		t.Errorf("after a refusal, the alert counts from %q, want %q: %v", recorded, want, err)
	}
}

func (f *backupFixture) laterBlocks(t *testing.T) {
	mount := filepath.Join(t.TempDir(), "archive")
	restore := func(o recovery.RestoreOptions) (*recovery.Block, error) {
		home := f.lostHome(t)
		noErrors(t, os.WriteFile(home.ConfigFile(), fmt.Appendf(nil, "[storage]\narchive = %q\n", mount), 0o600))
		restored, err := recovery.RestoreBackup(t.Context(), f.backup.Dir, string(home), o, quietly)
		if _, err := os.Stat(home.ValidatorStateFile()); err == nil {
			t.Error("the restore wrote a last-sign state")
		}
		return restored, err
	}
	if _, err := restore(f.options); !errors.Is(err, recovery.ErrArchiveUnusable) {
		t.Errorf("with the archive unmounted: %v", err)
	}
	ignore := f.options
	ignore.IgnoreArchive = true
	if restored, err := restore(ignore); err != nil || restored.Height != f.backup.Height {
		t.Errorf("ignoring the archive: %v, %v", restored, err)
	}
	noErrors(t, os.CopyFS(mount, os.DirFS(f.archive)))
	if restored, err := restore(f.options); err != nil || restored.Height <= f.backup.Height {
		t.Errorf("restored %v from a backup of block %d: %v", restored, f.backup.Height, err)
	}
	mount = "s3://bank:geheim@bucket/x"
	if _, err := restore(f.options); !errors.Is(err, recovery.ErrArchiveUnusable) || strings.Contains(err.Error(), "geheim") {
		t.Errorf("with a URL as the archive: %v", err)
	}
}

// prunedChain is a chain that appears to start at block 3.
type prunedChain struct{ sm.BlockStore }

func (prunedChain) Base() int64 { return 3 }

// prunedIntoArchive checks when a pruned node may replace an older backup: only if the archive has intact copies of the
// pruned blocks.
func (f *backupFixture) prunedIntoArchive(t *testing.T) {
	dbs := &chaindb.Databases{Dir: f.home.DataDir(), ReadOnly: true}
	chain, err := dbs.Chain()
	noErrors(t, err)
	source := backupcheck.Source{Chain: prunedChain{chain}, Keep: config.Keep{Blocks: 1}, Archive: copyOfDir(t, f.archive)}
	files, err := filepath.Glob(filepath.Join(source.Archive, "blocks-*"))
	noErrors(t, err, source.MayReplace(f.backup.Manifest))

	manifest := filepath.Join(source.Archive, "manifest.json")
	text, err := os.ReadFile(manifest)
	forked := regexp.MustCompile(`"block":"0x[0-9a-f]{8}`).ReplaceAll(text, []byte(`"block":"0x00000000`))
	noErrors(t, err, os.WriteFile(manifest, forked, 0o600))
	errorContains(t, source.MayReplace(f.backup.Manifest), "is not the node's")

	noErrors(t, os.WriteFile(manifest, text, 0o600), os.Remove(files[0]))
	errorContains(t, source.MayReplace(f.backup.Manifest), "not confirmed to be in its archive")
	onlyBlock2 := *f.backup.Manifest
	onlyBlock2.Base, onlyBlock2.Previous = 2, nil
	errorContains(t, source.MayReplace(&onlyBlock2), "not confirmed to be in its archive")
	noErrors(t, dbs.Close())
}

// unresponsiveNode simulates a node without a control socket, which only holds the store's file lock.
func (f *backupFixture) unresponsiveNode(t *testing.T) {
	unlock, err := store.Lock(f.home.LedgerDir())
	noErrors(t, err)
	_, err = checkpoint.Create(t.Context(), f.home, checkpoint.Timeouts{}, quietly)
	errorContains(t, err, "if it has no control socket, stop it first")
	noErrors(t, unlock())
}
