//go:build long

package node

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/archiver"
	"github.com/tallystick/tallystick/node/storage/checkpoint"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/validator"
	"github.com/tallystick/tallystick/tools/recovery"
)

// The only validator is given an old copy of its data, in which one store is current. It must not replace the blocks that
// this store shows, even after the store is gone, until its operator abandons them or a peer supplies them.
func TestValidatorSignsNothingAtHeightsThatAStoreShowsToBeLost(t *testing.T) {
	t.Parallel()
	const fetched = "a snapshot"
	for source, store := range map[string]string{
		"the receipt index": "index", "the ledger": "ledger", fetched: "snapshots", "the explorer's database": "explorer", "the backup in": "backup",
		"the archive in": "archive",
	} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			net := newTestnet(t, 1)
			net.o.Configure = func(i int, c *config.Config) {
				devnettest.Quick(i, c)
				c.Snapshot.Interval, c.P2P.Peers = 0, nil
				if i == 0 && store == "explorer" {
					c.Explorer.Listen, c.Explorer.Database = "127.0.0.1:0", "data/explorer/index.db"
				}
			}
			home, old, lost := net.files.Home(0), t.TempDir(), filepath.Join(t.TempDir(), "data")
			in := func(data string) string { return filepath.Join(data, store) }
			net.startAll()
			network := net.nodes[0].Network()
			net.commit(0, 0)
			net.stop()
			noErrors(t, os.CopyFS(old, os.DirFS(home.DataDir())))
			_, last, err := datadir.BlockRange(home)
			noErrors(t, err)
			next := ledger.Height(last + 1)

			net.startAll()
			paid := net.commit(0, 1)
			net.reach(0, paid+2)
			_, err = net.nodes[0].snapshots.TakeNow(t.Context(), quietly)
			noErrors(t, err)
			net.until("the explorer has the payment", func() bool {
				r, enabled := net.nodes[0].readers().Needs()["the explorer"]
				return !enabled || r.Above >= paid
			})
			net.stop()
			volume := t.TempDir()
			switch store {
			case "backup":
				_, _, err = recovery.Backup(t.Context(), string(home), volume, quietly)
			case "archive":
				err = archiver.Create(t.Context(), home, volume, archiver.Options{})
			}
			noErrors(t, err, os.RemoveAll(volume)) // it need not be mounted
			noErrors(t, os.Rename(home.DataDir(), lost), os.CopyFS(home.DataDir(), os.DirFS(old)))
			if store != "backup" && store != "archive" {
				noErrors(t, os.RemoveAll(in(home.DataDir())), os.CopyFS(in(home.DataDir()), os.DirFS(in(lost))))
			}

			open := func() (*Node, error) {
				return New(net.configuration(0), string(home), Options{BlockReaders: new(blockreaders.Services), Logger: net.log})
			}
			if store == "ledger" {
				_, err := open()
				errorContains(t, err, "corrupt or inconsistent")
				noErrors(t, os.RemoveAll(home.LedgerDir()))
			}
			for range 2 {
				n, err := open()
				noErrors(t, err)
				net.nodes[0] = n
				_ = n.Start(t.Context()) // the node may stop before or after Start returns
				net.until("the node stops, or commits a block", func() bool { return n.failureOr(nil) != nil || n.engine.Chain.Height() > last })
				errorContains(t, n.failureOr(nil), "committed blocks are missing: "+source)
				errorContains(t, n.failureOr(nil), "--abandon-blocks")
				if n.engine.Chain.Height() != last || len(n.snapshots.All()) > 0 {
					t.Fatalf("the node went from block %d to %d, and has %d snapshots", last, n.engine.Chain.Height(), len(n.snapshots.All()))
				}
				net.stop()
			}
			if kept, _ := filepath.Glob(filepath.Join(home.IndexDir(), "lost-*")); store == "index" && len(kept) != 1 {
				t.Errorf("the copies of the index are %v", kept)
			}
			errorContains(t, validator.Resume(net.configuration(0), home, next), "--abandon-blocks")

			if source == fetched {
				replica := net.stranger()
				data := net.files.Home(replica).DataDir()
				noErrors(t, os.RemoveAll(data), os.Rename(lost, data))
				net.o.Configure, net.peersWait = devnettest.Quick, devnettest.Patience
				net.start(replica)
				net.start(0)
				net.explains(0, "voting is paused") // the blocks have votes that it has forgotten
				net.resume(t, 0)
				net.start(0)
				net.commit(0, 2)
				return
			}
			errorContains(t, validator.AbandonBlocks(net.configuration(0), home, next+1), fmt.Sprint("the first lost block is ", next))
			noErrors(t, validator.AbandonBlocks(net.configuration(0), home, next))
			errorContains(t, validator.AbandonBlocks(net.configuration(0), home, next), "none to abandon")
			net.startAll()
			net.hasOnlyFirstReceipt(t, network)
			net.commit(0, 1)
		})
	}
}

// hasOnlyFirstReceipt checks that the payer of the second payment, which was in a lost block, does not get its receipt.
func (n *testnet) hasOnlyFirstReceipt(t *testing.T, network *ledger.Network) {
	t.Helper()
	n.reach(0, n.nodes[0].data.Ledger.Height())
	for nonce, want := range []bool{true, false} {
		receipt, err := n.nodes[0].data.Index.Receipt(n.transfer(network, ledger.Nonce(nonce)).Hash)
		if found := receipt != nil; err != nil || found != want {
			t.Fatalf("payment %d has a receipt: %t, want %t; error: %v", nonce, found, want, err)
		}
	}
}

// A chain that has already continued without some blocks must not be halted by their remains, whether or not it has
// reached their heights again.
func TestStoresOfAnAbandonedHistoryAreSetAsideWithoutAPause(t *testing.T) {
	t.Parallel()
	for name, passed := range map[string]bool{"the chain is shorter": false, "the chain has other blocks": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			net := paidChain(t, 1)
			home, before, lost := net.files.Home(0), nodehome.Dir(t.TempDir()), nodehome.Dir(t.TempDir())
			noErrors(t, os.CopyFS(before.DataDir(), os.DirFS(home.DataDir())))
			net.o.Configure = devnettest.Quick
			net.startAll()
			network := net.nodes[0].Network()
			net.reach(0, net.commit(0, 1)+4)
			_, err := net.nodes[0].snapshots.TakeNow(t.Context(), quietly)
			noErrors(t, err)
			net.stop()
			lostHeight, lostAt := heightOfOpenedIndex(t, net), time.Now()
			if lostHeight == 0 {
				t.Fatal("an intact index is rebuilt")
			}

			noErrors(t, os.Rename(home.DataDir(), lost.DataDir()), os.Rename(before.DataDir(), home.DataDir()))
			net.until("the clock has passed the lost blocks", func() bool { return time.Now().Unix() > lostAt.Unix() })
			n := net.start(0)
			net.until("the chain continues", func() bool { return int64(n.data.Ledger.Time()) > lostAt.Unix() })
			if passed {
				net.reach(0, lostHeight)
			}
			net.stop()
			for _, dir := range []func(nodehome.Dir) string{nodehome.Dir.IndexDir, nodehome.Dir.SnapshotsDir} {
				noErrors(t, os.RemoveAll(dir(home)), os.Rename(dir(lost), dir(home)))
			}

			net.calm()
			if trusted := net.start(0).snapshots.All(); len(trusted) > 0 {
				t.Errorf("the node keeps the snapshot of the lost block %d", trusted[0].Height)
			}
			net.hasOnlyFirstReceipt(t, network)
			net.commit(0, 1)
		})
	}
}

// heightOfOpenedIndex opens the first validator without starting it, so that nothing is indexed.
func heightOfOpenedIndex(t *testing.T, net *testnet) ledger.Height {
	t.Helper()
	node, err := New(net.configuration(0), string(net.files.Home(0)), Options{BlockReaders: new(blockreaders.Services), Logger: net.log})
	noErrors(t, err)
	height := node.data.Index.Height()
	noErrors(t, node.Stop(t.Context()))
	return height
}

func TestUnreadableLastIndexedBlockIsReportedWithoutAPanic(t *testing.T) {
	t.Parallel()
	net := paidChain(t, 1)
	home, behind, indexed := net.files.Home(0), t.TempDir(), heightOfOpenedIndex(t, net)
	noErrors(t, os.CopyFS(behind, os.DirFS(home.IndexDir())))
	net.startAll()
	for nonce := range ledger.Nonce(3) { // CometBFT reads the newest blocks before the index is opened
		net.commit(0, 1+nonce)
	}
	net.stop()
	noErrors(t, os.RemoveAll(home.IndexDir()), os.Rename(behind, home.IndexDir()))
	dbs := &chaindb.Databases{Dir: home.DataDir()}
	chain, err := dbs.Chain()
	noErrors(t, err)
	noErrors(t, chain.BlockDB.SetSync(fmt.Appendf(nil, "H:%d", indexed), []byte("junk")), dbs.Close())

	_, err = New(net.configuration(0), string(home), Options{BlockReaders: new(blockreaders.Services), Logger: net.log})
	errorContains(t, err, "read the stored blocks for the receipt index")
}

// The node has not started since the loss, so only the store itself shows it.
func TestCopiesOfANodeThatHasLostBlocksAreNotReportedAsComplete(t *testing.T) {
	t.Parallel()
	for source, store := range map[string]func(nodehome.Dir) string{
		"the receipt index": nodehome.Dir.IndexDir, "a snapshot": nodehome.Dir.SnapshotsDir, "the backup in": nil,
	} {
		t.Run(source, func(t *testing.T) {
			t.Parallel()
			net := paidChain(t, 1)
			home, old, dir := net.files.Home(0), nodehome.Dir(t.TempDir()), t.TempDir()
			noErrors(t, os.CopyFS(old.DataDir(), os.DirFS(home.DataDir())))
			_, last, err := datadir.BlockRange(home)
			noErrors(t, err)
			net.o.Configure = devnettest.Quick
			net.startAll()
			net.reach(0, net.commit(0, 1)+2)
			_, err = net.nodes[0].snapshots.TakeNow(t.Context(), quietly)
			noErrors(t, err)
			net.stop()
			if store == nil {
				_, _, err := recovery.Backup(t.Context(), string(home), t.TempDir(), quietly)
				noErrors(t, err)
			} else {
				noErrors(t, os.RemoveAll(store(old)), os.Rename(store(home), store(old)))
			}
			noErrors(t, os.RemoveAll(home.DataDir()), os.Rename(old.DataDir(), home.DataDir()))

			for range 2 { // the second time, only the node's record shows the loss
				problem := "is incomplete because " + source
				errorContains(t, archiver.Create(t.Context(), home, t.TempDir(), archiver.Options{}), problem)
				b, _, err := recovery.Backup(t.Context(), string(home), dir, quietly)
				errorContains(t, err, problem)
				if _, err := os.Stat(string(checkpoint.LastBackup(home))); b == nil || int64(b.Height) != last || b.Previous == nil && err == nil {
					t.Fatalf("the backup of %d blocks is %+v; its recorded time: %v", last, b, err)
				}
				final := t.TempDir()
				noErrors(t, archiver.Create(t.Context(), home, final, archiver.Options{Final: true}))
				if _, err := os.Stat(archive.FinalFile(final, ledger.Height(last))); err == nil {
					t.Error("the archive is marked as final")
				}
				heightOfOpenedIndex(t, net)
			}
			noErrors(t, validator.AbandonBlocks(net.configuration(0), home, ledger.Height(last+1)))
			_, _, err = recovery.Backup(t.Context(), string(home), dir, quietly)
			noErrors(t, err)
		})
	}
}

// A snapshot's proof is made from the two blocks after it, so it shows a loss although the chain has the snapshot's own block.
func TestSnapshotProofShowsTheLossOfTheTwoBlocksAfterIt(t *testing.T) {
	t.Parallel()
	net := paidChain(t, 6)
	home := net.files.Home(0)
	net.startAll()
	_, err := net.nodes[0].snapshots.TakeNow(t.Context(), quietly)
	noErrors(t, err)
	all := net.nodes[0].snapshots.All()
	height, network := int64(all[len(all)-1].Height), net.nodes[0].Network()
	net.stop()
	rewind(t, home, height, height)
	dbs := &chaindb.Databases{Dir: home.DataDir()}
	chain, err := dbs.Chain()
	noErrors(t, err)
	for chain.Height() > height+1 {
		noErrors(t, chain.DeleteLatestBlock())
	}
	noErrors(t, dbs.Close(), os.RemoveAll(home.IndexDir()))

	heightOfOpenedIndex(t, net)
	if lost, err := datadir.ReadLostBlocks(home, network.Hash); err != nil || int64(lost.Height) != height+2 || lost.Source != "a snapshot" {
		t.Errorf("with a snapshot of block %d, the record is %+v: %v", height, lost, err)
	}
}

func TestDamagedRecordOfTheLastCopyIsNeitherIgnoredNorReplaced(t *testing.T) {
	t.Parallel()
	net := paidChain(t, 1)
	home, backupDir, archiveDir := net.files.Home(0), t.TempDir(), t.TempDir()
	record := filepath.Join(string(home), "last-copy.json")
	copies := func() [2]error {
		_, _, err := recovery.Backup(t.Context(), string(home), backupDir, quietly)
		return [2]error{err, archiver.Create(t.Context(), home, archiveDir, archiver.Options{})}
	}
	net.startAll()
	noErrors(t, os.WriteFile(record, []byte(`{"network":`), 0o600))
	for range 2 { // with a running and a stopped node
		for _, err := range copies() {
			errorContains(t, err, record)
			errorContains(t, err, "move the file aside")
		}
		net.stop()
	}
	_, err := New(net.configuration(0), string(home), Options{BlockReaders: new(blockreaders.Services), Logger: net.log})
	errorContains(t, err, record)
	errorContains(t, err, "move the file aside")

	noErrors(t, os.Rename(record, record+".damaged"))
	net.startAll()
	net.commit(0, 1)
	again := copies()
	noErrors(t, again[:]...)
}

func TestStartingOverIsNotBlockedByAnEarlierBackup(t *testing.T) {
	t.Parallel()
	net := paidChain(t, 3)
	home := net.files.Home(0)
	_, _, err := recovery.Backup(t.Context(), string(home), t.TempDir(), quietly)
	noErrors(t, err, os.RemoveAll(home.DataDir()))
	errorContains(t, validator.AbandonBlocks(net.configuration(0), home, 1), "start and stop it once")
	heightOfOpenedIndex(t, net)
	errorContains(t, validator.AbandonBlocks(net.configuration(0), home, 1), "to start over instead")

	noErrors(t, os.RemoveAll(home.DataDir()), os.Remove(home.StartedFile()))
	net.start(0)
	net.explains(0, "second history")
	if _, err := os.Stat(filepath.Join(string(home), "last-copy.json")); err == nil {
		t.Error("the earlier backup would show a loss in the new chain")
	}
	net.resume(t, 0)
	net.start(0)
	net.commit(0, 0)
}
