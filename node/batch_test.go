//go:build long

package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/comet/blocksync"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/archiver"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/snapshot"
	"github.com/tallystick/tallystick/tools/audit"
	"github.com/tallystick/tallystick/tools/recovery"
	"github.com/tallystick/tallystick/tools/successor"
)

// rewind leaves a stopped node's stores as a crash during a batch would: CometBFT's state and the ledger are at earlier heights
// than the blocks. It returns the height of the last block.
func rewind(t testing.TB, home nodehome.Dir, stateHeight, ledgerHeight int64) (top int64) {
	t.Helper()
	dbs := &chaindb.Databases{Dir: home.DataDir()}
	chain, err := dbs.Chain()
	state, loadErr := chain.States.Load()
	err = errors.Join(err, loadErr, os.RemoveAll(home.IndexDir()))
	for height := state.LastBlockHeight; height > stateHeight && err == nil; height-- {
		_, _, err = sm.Rollback(chain.UpTo(func() int64 { return height }), chain.States, false)
	}
	results, loadErr := chain.States.LoadFinalizeBlockResponse(max(stateHeight, ledgerHeight))
	if err = errors.Join(err, loadErr); err == nil {
		err = chain.States.SaveFinalizeBlockResponse(max(stateHeight, ledgerHeight), results)
	}
	if ledgerHeight == 0 {
		err = errors.Join(err, os.RemoveAll(home.LedgerDir()))
		empty, openErr := store.Open(home.LedgerDir(), store.Options{})
		err = errors.Join(err, openErr, empty.Close())
	} else {
		at := ledger.UnixTime(chain.LoadBlockMeta(ledgerHeight).Header.Time.Unix())
		err = errors.Join(err, store.Rollback(home.LedgerDir(), store.Options{}, ledger.Height(ledgerHeight), at))
	}
	top = chain.Height()
	if err := errors.Join(err, dbs.Close()); err != nil {
		t.Fatal(err)
	}
	return top
}

// afterKill returns the heights at which a kill would leave the stores of a running node. Pebble keeps small writes in memory
// until they are synced.
func afterKill(t *testing.T, home nodehome.Dir) (blocks, state, committed ledger.Height) {
	t.Helper()
	killed := nodehome.Dir(t.TempDir())
	for _, name := range []string{"ledger", "state.db", "blockstore.db"} {
		copyAtRest(t, filepath.Join(home.DataDir(), name), filepath.Join(killed.DataDir(), name))
	}
	left, err := store.Open(killed.LedgerDir(), store.Options{BufferBytes: 1 << 20})
	noErrors(t, err)
	defer left.Close()
	noErrors(t, datadir.ReadChain(killed, func(chain chaindb.Chain) error {
		s, err := chain.States.Load()
		blocks, state = ledger.Height(chain.Height()), ledger.Height(s.LastBlockHeight)
		return err
	}))
	return blocks, state, left.Height()
}

// copyAtRest copies a directory, and repeats that if a flush or compaction has changed it meanwhile.
func copyAtRest(t *testing.T, from, to string) {
	t.Helper()
	list := func() (files string) {
		_ = filepath.Walk(from, func(path string, info os.FileInfo, err error) error {
			if err == nil {
				files += fmt.Sprintln(path, info.Size(), info.ModTime())
			}
			return nil
		})
		return files
	}
	for {
		before := list()
		if err := errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(from))); list() == before {
			noErrors(t, err)
			return
		}
	}
}

// paidChain returns a stopped sole validator that has committed some payments.
func paidChain(t *testing.T, payments ledger.Nonce) *testnet {
	net := newTestnet(t, 1)
	net.calm()
	net.startAll()
	for nonce := range payments {
		net.commit(0, nonce)
	}
	net.stop()
	return net
}

func TestNodeExecutesTheBlocksOfAnInterruptedBatch(t *testing.T) {
	t.Parallel()
	net := paidChain(t, 8)
	for i, ledgerHeight := range []int64{0, 2, 4, 5} {
		top := rewind(t, net.files.Home(0), 4, ledgerHeight)
		node, err := New(net.configuration(0), string(net.files.Home(0)), Options{BlockReaders: new(blockreaders.Services), Logger: net.log})
		noErrors(t, err)
		if blocks, executed := node.engine.Chain.Height(), node.data.Ledger.Height(); blocks != top || int64(executed) != top {
			t.Errorf("with the ledger at block %d, the node opens with %d blocks and has executed %d, want %d", ledgerHeight, blocks, executed, top)
		}
		noErrors(t, node.Stop(t.Context()))
		net.startAll()
		net.commit(0, ledger.Nonce(8+i))
		net.stop()
	}
	_, err := audit.OfHome(t.Context(), net.files.Home(0), auditOptions(t))
	noErrors(t, err)
}

func TestLedgerThatIsAheadOfAnInterruptedBatchCountsAsDamage(t *testing.T) {
	t.Parallel()
	net := paidChain(t, 8)
	top := rewind(t, net.files.Home(0), 4, 6)
	_, err := New(net.configuration(0), string(net.files.Home(0)), Options{BlockReaders: new(blockreaders.Services), Logger: net.log})
	errorContains(t, err, "corrupt or inconsistent")
	_, err = audit.OfHome(t.Context(), net.files.Home(0), auditOptions(t))
	errorContains(t, err, "so data is missing")
	if _, last, err := datadir.BlockRange(net.files.Home(0)); err != nil || last != top {
		t.Errorf("the blocks end at %d, want %d: %v", last, top, err)
	}
}

// CometBFT's handshake would reject the faulty block's last commit at every start.
func TestInterruptedBatchMayContainAFaultyBlock(t *testing.T) {
	f := newFaultyPeer(t)
	f.commitTransferBeforeTwoTurns()
	faulty := int64(f.commitFaultyBlock(false, func(c *types.Commit) { c.Round++ }).Height)
	f.commitValidBlock()
	f.stop(0)
	top := rewind(t, f.files.Home(0), faulty-1, faulty-1)
	if executed := f.start(0).data.Ledger.Height(); int64(executed) != top {
		t.Errorf("the node has executed %d blocks, want %d", executed, top)
	}
}

// The ledger is either where a crash leaves it, or so far ahead that CometBFT's state must be damaged.
func TestOfflineToolsOmitNoBlocksBeyondTheState(t *testing.T) {
	t.Parallel()
	net := paidChain(t, 8)
	home := net.files.Home(0)
	for _, ledgerHeight := range []int64{3, 7} {
		top, damaged := rewind(t, home, 4, ledgerHeight), ledgerHeight > 5
		if report, err := audit.OfHome(t.Context(), home, auditOptions(t)); damaged {
			errorContains(t, err, "so data is missing")
		} else if err != nil || int64(report.Last) != top {
			t.Errorf("the audit of %d blocks: %+v, %v", top, report, err)
		}
		if last := net.archived(0, t.TempDir()).Last(); int64(last) != top-1 {
			t.Errorf("the archive ends at block %d, want %d", last, top-1)
		}
		backup, final := t.TempDir(), t.TempDir()
		noErrors(t, archiver.Create(t.Context(), home, final, archiver.Options{Final: true}))
		if a, err := archive.Open(final); err != nil || int64(a.Last()) != top {
			t.Errorf("the final archive does not end at block %d: %+v, %v", top, a, err)
		}

		_, _, backupErr := recovery.Backup(t.Context(), string(home), backup, quietly)
		_, exportErr := successor.Export(t.Context(), successor.Options{Sources: []string{string(home)}, LastBlock: ledger.Height(top)},
			genesis.Succession{}, filepath.Join(t.TempDir(), "successor"))
		advice := "catching up: start and stop it once"
		if damaged {
			advice = "move data/ledger and any snapshots above block 4 aside, start and stop it once"
			noErrors(t, os.RemoveAll(home.LedgerDir()))
		}
		errorContains(t, backupErr, advice)
		errorContains(t, exportErr, advice)
		net.startAll()
		net.stop()
		if b, _, err := recovery.Backup(t.Context(), string(home), backup, quietly); err != nil || int64(b.Height) < top {
			t.Errorf("the backup of %d blocks: %+v, %v", top, b, err)
		}
	}
}

func TestArchiveOfANodeThatHasLostBlocksIsNotReportedAsComplete(t *testing.T) {
	t.Parallel()
	home, dbs, chain := stopped(t)
	top, dir := chain.Height(), t.TempDir()
	noErrors(t, chain.DeleteLatestBlock(), dbs.Close())
	errorContains(t, archiver.Create(t.Context(), home, dir, archiver.Options{}), fmt.Sprintf("the node has lost blocks %d to %[1]d", top))
	if last, err := archive.LastHeight(dir); err != nil || int64(last) != top-2 {
		t.Errorf("the archive ends at block %d, want %d: %v", last, top-2, err)
	}
}

func TestBackupExplainsAnInterruptedFirstBatch(t *testing.T) {
	t.Parallel()
	net := paidChain(t, 8)
	home, dir := string(net.files.Home(0)), t.TempDir()
	rewind(t, net.files.Home(0), 4, 0)
	_, _, err := recovery.Backup(t.Context(), home, dir, quietly)
	errorContains(t, err, "start and stop it once")
	net.startAll()
	_, _, err = recovery.Backup(t.Context(), home, dir, quietly)
	noErrors(t, err)
}

func TestBlocksOfAnOpenBatchAreNotReleased(t *testing.T) {
	t.Parallel()
	net := paidChain(t, 8)
	home, a := net.files.Home(0), net.archived(0, t.TempDir())
	net.forget(0)
	noErrors(t, os.Remove(home.StartedFile()))
	n, err := New(net.configuration(0), string(home), Options{BlockReaders: new(blockreaders.Services), Logger: net.log})
	noErrors(t, err)
	net.nodes[0] = n
	n.spawn(func(ctx context.Context) { n.validator.Run(ctx, n.sync) })
	n.spawnFallible(n.runIndex)
	n.startControl()

	batch, state := &n.data.Batch, n.engine.Consensus.GetState()
	executeUpTo := func(last int64) {
		for b, err := range archive.Walk([]*archive.Archive{a}, ledger.Height(state.LastBlockHeight)+1) {
			noErrors(t, err)
			signed, err := b.VerifyCommit(state.ChainID, state.Validators)
			noErrors(t, err, batch.Add())
			n.engine.Chain.SaveBlock(b.Block.Block, signed.Parts, b.Commit)
			state, err = n.engine.Executor().ApplyVerifiedBlock(state, signed.ID, b.Block.Block)
			if noErrors(t, err); b.Height == last {
				return
			}
		}
	}
	wantReleased := func(height ledger.Height) {
		t.Helper()
		net.reach(0, height)
		next, err := n.source().Block(height + 1)
		settled, _ := n.settledHead()
		if next != nil || err != nil || n.Height() != height || settled != height || n.durableChain().Height() != int64(height) {
			t.Errorf("the node serves block %d, has settled %d and archives up to %d, want %d: %v",
				n.Height(), settled, n.durableChain().Height(), height, err)
		}
	}
	marked := func() bool {
		_, err := os.Stat(home.StartedFile())
		return err == nil
	}
	executeUpTo(4)
	if wantReleased(0); marked() {
		t.Error("the node has recorded that it has blocks, although a crash can lose them all")
	}
	noErrors(t, batch.End())
	wantReleased(4)
	net.until("the node records that it has blocks", marked)
	executeUpTo(7)
	wantReleased(4)
	if last := net.archived(0, t.TempDir()).Last(); last != 3 {
		t.Errorf("an archive of the running node ends at block %d", last)
	}
	noErrors(t, n.data.Ledger.Checkpoint(t.TempDir())) // makes the ledger write its log
	if blocks, state, committed := afterKill(t, home); blocks != 7 || state != 7 || committed != 7 {
		t.Errorf("the ledger's write of block %d has left the blocks at %d, and CometBFT's state at %d", committed, blocks, state)
	}
	noErrors(t, batch.End())
	wantReleased(7)
}

func TestArchiveRestoreSyncsInBatchesAndBeforeEachSnapshot(t *testing.T) {
	t.Parallel()
	n := newReplicated(t)
	n.grow(chaindb.BatchBlocks + 30)
	home, archives := n.files.Home(n.replica), []*archive.Archive{n.archived(0, t.TempDir())}
	var unsynced, snapshotsSeen int
	check := func(now, _ ledger.Height) {
		_, _, durable := afterKill(t, home)
		if unsynced = max(unsynced, int(now-durable)); unsynced > chaindb.BatchBlocks {
			t.Fatalf("at block %d, a kill would leave the ledger at block %d", now, durable)
		}
		all, err := snapshot.List(home.SnapshotsDir())
		noErrors(t, err)
		for _, s := range all {
			if snapshotsSeen++; s.Height+2 > durable {
				t.Fatalf("a kill would leave the ledger at block %d, and the snapshot of block %d", durable, s.Height)
			}
		}
	}
	_, err := recovery.RestoreArchives(t.Context(), n.configuration(n.replica), string(home), archives, recovery.Options{Log: n.log}, check)
	if noErrors(t, err); unsynced < 2 || snapshotsSeen == 0 {
		t.Errorf("at most %d blocks shared a sync, and snapshots were checked %d times", unsynced, snapshotsSeen)
	}
}

func TestNodeThatHasCaughtUpSyncsEachBlock(t *testing.T) {
	t.Parallel()
	net := paidChain(t, 1)
	net.startAll()
	paid := net.commit(0, 1)
	if blocks, _, committed := afterKill(t, net.files.Home(0)); blocks < paid || committed < paid {
		t.Errorf("after the receipt in block %d, a kill would leave %d blocks, and the ledger at block %d", paid, blocks, committed)
	}
}

func TestToolsThatNeedTheLastBlockExplainAnInterruptedBatch(t *testing.T) {
	t.Parallel()
	net := paidChain(t, 3)
	home, earlier := net.files.Home(0), t.TempDir()
	copyDerived := func(from, to string) {
		for _, name := range []string{"state.db", "ledger", "index"} {
			noErrors(t, os.RemoveAll(filepath.Join(to, name)), os.CopyFS(filepath.Join(to, name), os.DirFS(filepath.Join(from, name))))
		}
	}
	copyDerived(home.DataDir(), earlier)
	net.startAll()
	net.pass(1, &ledger.SetPowerAction{Member: net.admin(0).Address(), Power: 2 * ledger.MinFoundingPower})
	for nonce := range ledger.Nonce(4) {
		net.commit(0, 3+nonce)
	}
	net.stop()
	copyDerived(earlier, home.DataDir())

	const advice = "start and stop it once"
	final := t.TempDir()
	errorContains(t, archiver.Create(t.Context(), home, final, archiver.Options{Final: true}), advice)
	errorContains(t, archiver.Create(t.Context(), home, final, archiver.Options{}), advice)
	_, err := audit.OfHome(t.Context(), home, auditOptions(t))
	errorContains(t, err, advice)
	_, err = successor.Export(t.Context(), successor.Options{Sources: []string{string(home)}}, genesis.Succession{}, filepath.Join(t.TempDir(), "successor"))
	errorContains(t, err, advice)
	net.startAll()
	net.stop()
	noErrors(t, archiver.Create(t.Context(), home, final, archiver.Options{Final: true}))
}

func TestOpenBatchIsNotReportedAsALaggingIndex(t *testing.T) {
	f := newFaultyPeer(t)
	const height = 12
	for range height {
		f.commitValidBlock()
	}
	blocks := f.takeChain()
	f.serve = func(_ int, h int64) proto.Message {
		if blocks[h] == nil {
			return nil
		}
		return &blocksync.Block{Encoded: blocks[h]}
	}
	node := f.start(0)
	f.claim(1, 1e6)
	f.until("the node serves the synced blocks", func() bool {
		if reasons := strings.Join(node.monitor.Unready(), "; "); strings.Contains(reasons, "receipt index") {
			t.Fatalf("the node is not ready: %s", reasons)
		}
		return node.Height() >= height-1
	})
}

func TestRebuildOfTheLedgerIsLogged(t *testing.T) {
	t.Parallel()
	net := paidChain(t, 1)
	home, log := net.files.Home(0), filepath.Join(t.TempDir(), "log")
	file, err := os.Create(log)
	noErrors(t, err, os.RemoveAll(home.LedgerDir()))
	defer file.Close()
	net.log = slog.New(slog.NewTextHandler(file, nil))
	net.start(0)
	net.stop()
	if text, err := os.ReadFile(log); err != nil || !strings.Contains(string(text), "executing stored blocks") {
		t.Errorf("the log is %q: %v", text, err)
	}
}
