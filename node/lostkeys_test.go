//go:build long

package node

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/archiver"
	"github.com/tallystick/tallystick/tools/recovery"
)

func TestLostIndexKeysFailNoBackupAndAreRebuiltAfterARestore(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(t *testing.T, index string){"receipt": deleteFirstReceipt, "manifest": damageIndexManifest} {
		t.Run(name, func(t *testing.T) {
			net, backup := newTestnet(t, 1), t.TempDir()
			net.startAll()
			var last ledger.Height
			for nonce := range ledger.Nonce(4) {
				last = net.commit(0, nonce)
			}
			net.stop()
			home := net.files.Home(0)
			damage(t, home.IndexDir())
			_, _, err := recovery.Backup(t.Context(), string(home), backup, quietly)
			noErrors(t, err)
			_, err = recovery.CheckBackup(t.Context(), backup, false, quietly)
			noErrors(t, err, os.RemoveAll(home.DataDir()))
			_, err = recovery.RestoreBackup(t.Context(), backup, string(home), recovery.RestoreOptions{Options: recovery.Options{Log: net.log}}, quietly)
			noErrors(t, err)
			net.start(0)
			net.reach(0, last)
			n := net.nodes[0]
			if receipt, err := n.Backend().Receipt(net.transfer(n.Network(), 0).Hash); receipt == nil {
				t.Errorf("the first receipt is missing: %v", err)
			}
		})
	}
}

func deleteFirstReceipt(t *testing.T, index string) {
	db, err := pebbledb.OpenAtRest("index", index)
	noErrors(t, err)
	receipts, err := db.Iterator([]byte("r"), []byte("s"))
	noErrors(t, err)
	noErrors(t, db.DeleteSync(receipts.Key()), receipts.Close(), db.Close())
}

func TestBlocksAreArchivedAlthoughTheStateDatabaseCannotBeOpened(t *testing.T) {
	t.Parallel()
	net, dir := newTestnet(t, 1), t.TempDir()
	net.startAll()
	paid := net.commit(0, 0)
	net.stop()
	home := net.files.Home(0)
	damageManifest(t, filepath.Join(home.DataDir(), "state.db"))
	noErrors(t, archiver.Create(t.Context(), home, dir, archiver.Options{Final: true}))
	if last, err := archive.LastHeight(dir); err != nil || last < paid {
		t.Errorf("the archive ends at block %d, before block %d: %v", last, paid, err)
	}
}

func damageIndexManifest(t *testing.T, index string) {
	damageManifest(t, filepath.Join(index, "index.db"))
}

func damageManifest(t *testing.T, database string) {
	manifests, err := filepath.Glob(filepath.Join(database, "MANIFEST-*"))
	noErrors(t, err)
	content, err := os.ReadFile(slices.Max(manifests))
	noErrors(t, err)
	content[0] ^= 1
	noErrors(t, os.WriteFile(slices.Max(manifests), content, 0o600))
}
