//go:build long

package node

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/validator/signer"
	"github.com/tallystick/tallystick/tools/recovery"
)

// pausedByRestore reports whether a restore has paused the voting of the stopped validator i.
func (n *testnet) pausedByRestore(i int) bool {
	hold, err := signer.ReadHold(n.files.Home(i).ValidatorPauseFile())
	return err == nil && hold != nil && hold.Restored
}

// Every kind of restore must pause voting (double-sign protection) on disk before it writes any blocks.
func TestEveryRestorePausesVotingBeforeItWritesBlocks(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	net := newTestnet(t, 4)
	net.lively()
	net.startAll()
	last := net.commit(0, 0)
	for i := range 4 {
		net.snapshot(i, last)
	}
	const lost = 3
	snapshots := net.nodes[lost].snapshots
	net.stop(lost)
	home := net.files.Home(lost)
	settings := net.o.Configuration(lost, net.files.Identities)
	backup := t.TempDir()
	_, _, err := recovery.Backup(t.Context(), string(home), backup, quietly)
	check(err)
	archived := net.archived(lost, t.TempDir())
	exported, err := os.Create(filepath.Join(t.TempDir(), "snapshot"))
	check(err)
	check(errors.Join(snapshots.All()[0].Export(exported), exported.Close()))
	loseData := func(signState string) {
		check(errors.Join(os.RemoveAll(home.DataDir()), os.Mkdir(home.DataDir(), 0o700), os.WriteFile(home.ValidatorStateFile(), []byte(signState), 0o600)))
	}
	for name, restore := range map[string]func() (*recovery.Block, error){
		"archive": func() (*recovery.Block, error) { return net.rebuild(lost, archived) },
		"join":    func() (*recovery.Block, error) { return net.join(lost) },
		"snapshot": func() (*recovery.Block, error) {
			return recovery.ImportSnapshot(settings, string(home), exported.Name())
		},
		"backup": func() (*recovery.Block, error) {
			return recovery.RestoreBackup(t.Context(), backup, string(home), recovery.RestoreOptions{}, quietly)
		},
	} {
		loseData(`{"height": "2", "round": 0, "step": 3}`)
		check(os.Mkdir(home.ValidatorPauseFile(), 0o700))
		_, failure := restore()
		check(errors.Join(os.Remove(home.ValidatorPauseFile()), datadir.FinishRestore(home)))
		if _, top, err := datadir.BlockRange(home); failure == nil || err != nil || top > 0 {
			t.Errorf("%s: with an unwritable pause, it returned %v and left %d blocks (%v)", name, failure, top, err)
		}
		if _, err := restore(); err != nil || !net.pausedByRestore(lost) {
			t.Errorf("%s: voting is not paused: %v", name, err)
		}
	}
	loseData(`{"height": "0", "round": 0, "step": 0}`)
	if _, err := net.join(lost); err != nil || net.pausedByRestore(lost) {
		t.Errorf("a new key is paused after joining: %v", err)
	}
}
