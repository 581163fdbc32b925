//go:build long

package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/checkpoint"
	"github.com/tallystick/tallystick/node/validator/signer"
	"github.com/tallystick/tallystick/tools/recovery"
)

// A validator that lost its home can be restored from a backup taken while it was running or stopped.
func TestValidatorIsRestoredFromAnOnlineOrOfflineBackup(t *testing.T) {
	t.Parallel()
	const lost = 3
	net, dir := newTestnetAt(t, 4, ledger.Protocol), filepath.Join(t.TempDir(), "backup")
	home := nodehome.Dir(net.files.Home(lost))
	if _, _, err := recovery.Backup(t.Context(), string(home), dir, quietly); err == nil || !strings.Contains(err.Error(), "nothing to back up") {
		t.Errorf("a backup of a node without blocks: %v", err)
	}
	net.startAll()
	cursor := filepath.Join(home.WebhooksDir(), "erp.json")
	noErrors(t, os.MkdirAll(home.WebhooksDir(), 0o700), os.WriteFile(cursor, []byte(`{"cursor":{"height":1,"index":-2}}`), 0o600))
	release, err := checkpoint.Lock(t.Context(), home)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := recovery.Backup(t.Context(), string(home), dir, quietly); err == nil || !strings.Contains(err.Error(), "another backup") {
		t.Errorf("two backups at a time: %v", err)
	}
	if err := release(); err != nil {
		t.Fatal(err)
	}
	nonce, last := ledger.Nonce(0), ledger.Height(0)
	pay := func(times int) {
		for range times {
			last = net.commit(0, nonce)
			nonce++
		}
		net.reach(lost, last)
	}
	for _, stopped := range []bool{false, true} {
		pay(10)
		if stopped {
			net.stop(lost)
		}
		b, _, err := recovery.Backup(t.Context(), string(home), dir, quietly)
		if err != nil || b.Height < last {
			t.Fatalf("the backup is %v, and the node has block %d: %v", b, last, err)
		}
		for _, f := range b.Files {
			if strings.Contains(f.Path, "key") || strings.Contains(f.Path, "priv_validator") || strings.Contains(f.Path, "wal") {
				t.Errorf("the backup has %s", f.Path)
			}
		}
		if left, err := os.ReadDir(home.CheckpointDir()); err != nil || len(left) != 1 {
			t.Errorf("the backup leaves %v, %v", left, err)
		}
		checked, err := recovery.CheckBackup(t.Context(), dir, false, quietly)
		if err != nil {
			t.Fatal(err)
		}
		if checked.Height+3 < b.Height || checked.LastBlock != b.Height {
			t.Errorf("checked %+v of a backup that ends at block %d", checked, b.Height)
		}
		if block, err := net.nodes[0].backend.Block(checked.Height); err != nil || block.Hash != checked.Hash {
			t.Errorf("block %d is not the one of the network: %v", checked.Height, err)
		}
		if net.nodes[lost] != nil {
			if _, err := recovery.RestoreBackup(t.Context(), dir, string(home),
				recovery.RestoreOptions{Options: recovery.Options{Log: net.log}}, quietly); !errors.Is(err, store.ErrLocked) {
				t.Errorf("over a node that runs: %v", err)
			}
			net.stop(lost)
		}
		if _, err := recovery.RestoreBackup(t.Context(), dir, string(home),
			recovery.RestoreOptions{Options: recovery.Options{Log: net.log}}, quietly); !errors.Is(err, recovery.ErrHasChain) {
			t.Errorf("over a node that has a chain: %v", err)
		}
		without := net.commit(0, nonce) // the other validators continue
		nonce++
		net.loseHome(lost)
		restored, err := recovery.RestoreBackup(t.Context(), dir, string(home), recovery.RestoreOptions{Options: recovery.Options{Log: net.log}}, quietly)
		if err != nil || restored.Height != b.Height || restored.Hash != b.Hash {
			t.Fatalf("restored %v of %v: %v", restored, b.Height, err)
		}
		if info, err := os.Stat(home.ValidatorStateFile()); err == nil {
			t.Errorf("it has a record of votes: %v", info)
		}
		if text, err := os.ReadFile(cursor); b.NodeID == "" || !strings.Contains(string(text), b.NodeID) {
			t.Errorf("the restored cursor %s does not name the node %q: %v", text, b.NodeID, err)
		}
		net.start(lost)
		net.ready(lost)
		net.reach(lost, without)
		if base := net.nodes[lost].data.Index.Base(); base != 0 {
			t.Errorf("its index begins at %d", base)
		}
		if net.balance(lost) != net.balance(0) {
			t.Errorf("the balance is %s, and elsewhere %s", net.balance(lost), net.balance(0))
		}
		net.until("it votes again", func() bool {
			pay(1)
			blocks, address := net.nodes[0].engine.Chain.BlockStore, net.nodes[lost].engine.PubKey.Address()
			return last > without && signer.VoteIn(blocks.LoadBlockCommit(int64(last)-1), address) != nil
		})
	}
	net.stop(0)
	net.commit(1, nonce) // without the restored validator there would be no block
}

// loseHome deletes everything in stopped validator i's home directory except its keys.
func (n *testnet) loseHome(i int) {
	n.t.Helper()
	home := nodehome.Dir(n.files.Home(i))
	entries, err := os.ReadDir(string(home))
	if err != nil {
		n.t.Fatal(err)
	}
	for _, e := range entries {
		if path := filepath.Join(string(home), e.Name()); path != home.KeysDir() {
			if err := os.RemoveAll(path); err != nil {
				n.t.Fatal(err)
			}
		}
	}
}
