//go:build long

package network

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/rpc/wire"
)

// batchedChain is the length of the generated chain. A node batches until it is 1,000 blocks behind, and prunes once it has over
// 1,000 blocks, so a shorter chain could not show both at once.
var batchedChain = uint64(perLap(3200, 5200))

// These are the roles of the nodes. The source has a quorum, and never loses power.
const batchSource, batchValidator, batchReplica, batchRestored = 0, 1, 4, 5

// storeLog describes the write-ahead logs of a database, whose growth measures a node's progress on any machine.
type storeLog struct {
	files      string
	blockBytes int // approximate
}

var (
	blocksLog = storeLog{"data/blockstore.db/*.log", 2600}
	stateLog  = storeLog{"data/state.db/*.log", 1000}
	ledgerLog = storeLog{"data/ledger/state.db/*.log", 450}
	indexLog  = storeLog{"data/index/index.db/*.log", 700}
)

// Nodes lose power while they sync a long chain, restore it from an archive, and rebuild their ledger and receipt index. The
// chain changes its validators and protocol version. An audit loses power too. After each cut, no store may be ahead of its
// source, nothing that the node has released may be lost, and repeating the same command must be enough to continue.
func TestPowerCutsDuringBatchedSyncsAreRecoverable(t *testing.T) {
	t.Parallel()
	random, counts := Random(t), &cutCounts{of: map[string]int{}}
	NewDisk(t, t.TempDir(), random) // skips the test before it generates the chain
	n, archived := newBatchedNetwork(t)
	var lanes sync.WaitGroup
	// lane repeats a subtest, in parallel with the others, until its laps have counted enough cuts.
	lane := func(name string, wanted int, lap func(*Network, *rand.Rand) (cuts int)) {
		random := rand.New(rand.NewPCG(random.Uint64(), 0))
		lanes.Go(func() {
			for ran := true; wanted > 0 && ran && !t.Failed(); {
				ran = false // -run may exclude the subtest
				t.Run(name, func(t *testing.T) {
					ran, wanted = true, wanted-lap(n.reportingTo(t), random)
				})
			}
		})
	}
	nodeLane := func(name string, node int, run func(*catchUp)) {
		lane(name, Rounds(t, 1, 1, 70), func(n *Network, random *rand.Rand) int {
			c := newCatchUp(n, node, random, counts)
			run(c)
			c.restorePower(Discarded) // ends the node, and saves its last-sign state for the next lap
			return c.cuts
		})
	}
	nodeLane("validator", batchValidator, (*catchUp).syncAsValidator)
	nodeLane("replica", batchReplica, (*catchUp).syncWithServices)
	nodeLane("restore", batchRestored, func(c *catchUp) { c.restore(archived) })
	lane("audit", Rounds(t, 1, 1, 30), func(n *Network, random *rand.Rand) int { return cutAudit(n, archived, random, counts) })
	lanes.Wait()
	t.Log(counts)
	if full := Rounds(t, 0, 0, 100) >= 100; full && counts.of["pruned batch"] == 0 {
		t.Error("no power cut interrupted a batch after pruning")
	}
}

// perLap returns a number of cuts for one pass over the chain.
func perLap(usual, inCampaign int) int {
	if InCampaign() {
		return inCampaign
	}
	return usual
}

// newBatchedNetwork starts the source, and returns an archive of its chain.
func newBatchedNetwork(t *testing.T) (n *Network, archived string) {
	n = New(t, 6, Options{
		Power: func(i int) uint64 { return card.DefaultPower * []uint64{10, 1, 1, 1, 0, 0}[i] },
		Config: func(i int, c *config.Config) {
			c.P2P.Peers, c.State.BufferBytes = c.P2P.Peers[:min(i, 1)], 1<<20
			if i >= batchReplica {
				c.Storage.Keep = "1000 blocks"
			}
			if i == batchReplica {
				// The archive has its own volume, which keeps its power.
				c.Storage.Archive, c.Webhooks.File = filepath.Join(t.TempDir(), "archive"), "webhooks.toml"
				c.Explorer.Listen = devnettest.FreeAddress(t)
			}
		},
	})
	n.ShortenEvidenceAge()
	n.GenerateChain(int(batchedChain), "-change-validators", "150", "-upgrade", "1500")
	n.Start(batchSource)
	n.WaitHeight(batchSource, batchedChain+1)
	archived = filepath.Join(t.TempDir(), "archive")
	n.tally(0, "archive", "create", "--home", string(n.Home(batchSource)), archived)
	return n, archived
}

// reportingTo returns a view of the network for a subtest. Concurrent subtests must control different nodes.
func (n *Network) reportingTo(t testing.TB) *Network {
	return &Network{Ledger: n.Ledger, t: t, validators: n.validators, votes: map[ballot][]byte{}}
}

// cutCounts counts the power cuts by phase, and by the state that they left.
type cutCounts struct {
	mu sync.Mutex
	of map[string]int
}

func (c *cutCounts) add(kind string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.of[kind]++
}

// String returns the line that scripts/campaign collects. It omits the cuts that came after a phase had finished.
func (c *cutCounts) String() string {
	of := c.of
	return fmt.Sprintf("%d power cuts (%d syncing, %d restoring, %d and %d rebuilding the ledger and index) and %d of audits; "+
		"%d left a batch unfinished, %d of them after pruning; %d hit the recovery from one",
		of["sync"]+of["restore"]+of["ledger"]+of["index"], of["sync"], of["restore"], of["ledger"], of["index"], of["audit"],
		of["batch"], of["pruned batch"], of["recovery"])
}

// catchUp is one node's way from an empty data directory to the end of the chain.
type catchUp struct {
	*Network
	node   int
	home   string
	disk   *Disk
	random *rand.Rand
	counts *cutCounts

	stored   storedHeights // after the latest cut
	cuts     int           // the number of cuts that interrupted a phase
	served   uint64        // the greatest height that the node has reported since it lost a store
	receiver *receiver     // of its webhook, or nil
	archives []string      // the directories to which it archives
}

// newCatchUp removes the data of an earlier lap, except for the last-sign state, and mounts the node's disk.
func newCatchUp(n *Network, node int, random *rand.Rand, counts *cutCounts) *catchUp {
	c := &catchUp{Network: n, node: node, home: string(n.Home(node)), random: random, counts: counts}
	old, _ := filepath.Glob(filepath.Join(n.Home(node).DataDir(), "*"))
	for _, name := range []string{"chain-started", "archives.json", "backups.json", "last-copy.json"} {
		old = append(old, filepath.Join(c.home, name))
	}
	for _, path := range old {
		if !strings.HasPrefix(filepath.Base(path), "priv_validator_") {
			c.must(os.RemoveAll(path))
		}
	}
	return c
}

func (c *catchUp) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *catchUp) mount() {
	c.disk = NewDisk(c.t, c.home, c.random)
	c.t.Cleanup(func() {
		if p := c.process(); p != nil {
			c.disk.cut(p)
		}
	})
}

func (c *catchUp) process() *process { return c.validators[c.node].process.Load() }

func (c *catchUp) syncAsValidator() {
	c.mount()
	c.cutAfterKill()
	c.cutBatches("sync")
	c.cutRebuilds()
	c.Until("the validator's vote is in a commit", c.signsCommit)
	c.ReadVotes(c.node)
}

// syncWithServices syncs a node that prunes, takes snapshots, archives, and has an explorer and a webhook.
func (c *catchUp) syncWithServices() {
	settings, err := config.Load(c.Home(c.node).ConfigFile())
	c.must(err)
	c.must(os.RemoveAll(settings.Storage.Archive))
	c.archives = []string{settings.Storage.Archive}
	c.receiver = newReceiver(c.t, c.home)
	c.mount()
	c.cutBatches("sync")
	c.cutRebuilds()
	c.waitServices(settings.Explorer.Listen)
	c.tally(0, "archive", "create", "--home", c.home, settings.Storage.Archive)
	c.tally(0, "archive", "verify", "--genesis", c.Home(batchSource).GenesisFile(), settings.Storage.Archive)
}

// restore restores an archive into a node that prunes.
func (c *catchUp) restore(archived string) {
	c.mount()
	c.cutReplayAfterBackup(archived)
	c.Replace(c.node, Build(c.t), "archive", "restore", archived)
	c.cutBatches("restore")
	c.Start(c.node)
	if code, log := c.WaitExit(c.node); code != 0 {
		c.t.Fatalf("the restore exited with code %d:\n%s", code, log)
	}
	c.restorePower(Discarded)
	last, err := archive.LastHeight(archived)
	c.must(err)
	if c.stored.ledger != uint64(last) || c.stored.state != uint64(last) {
		c.t.Fatalf("the restore of %d blocks succeeded, but left %+v", last, c.stored)
	}
	c.Replace(c.node, Build(c.t), "start")
	c.Start(c.node)
	c.waitPruned()
	c.restorePower(Torn)
	c.cutRebuilds()
}

// cutReplayAfterBackup backs up the data that a cut has left, and cuts the power while `tally restore` replays the archive on top of
// that backup. The manual says to continue with `tally archive restore`.
func (c *catchUp) cutReplayAfterBackup(archived string) {
	backup := filepath.Join(c.t.TempDir(), "backup")
	c.Replace(c.node, Build(c.t), "archive", "restore", archived)
	c.cutAt(blocksLog, 150)
	c.runUntilCut("restore")
	c.tally(0, "rollback", "--home", c.home) // like a start, it first executes the interrupted batch, but it fetches no blocks
	c.tally(0, "backup", "--new", "--home", c.home, backup)
	c.remove(c.Home(c.node).DataDir())
	backedUp := c.stored.blocks
	c.Replace(c.node, "env", "TALLY_STORAGE_ARCHIVE="+archived, Build(c.t), "restore", backup)
	c.cutAt(blocksLog, int(backedUp)+200) // the backup may contain a log
	c.runUntilCut("restore")
	if c.stored.blocks <= backedUp || c.stored.blocks >= batchedChain {
		c.t.Fatalf("the cut did not interrupt the replay after block %d: %+v", backedUp, c.stored)
	}
}

// remove durably deletes a directory of the stopped node.
func (c *catchUp) remove(dir string) {
	c.must(os.RemoveAll(dir))
	c.must(atomicfile.SyncDir(filepath.Dir(dir)))
}

// cutBatches cuts the power at random heights, and sometimes again during the recovery. It first makes sure that the node batches.
func (c *catchUp) cutBatches(phase string) {
	for !c.stored.inBatch() || c.stored.ledger < 3 { // a backup needs a signed state root
		if c.stored.blocks >= batchedChain {
			c.t.Fatal("no power cut interrupted a batch")
		}
		c.cutAt(blocksLog, 1+c.random.IntN(100))
		c.runUntilCut(phase)
	}
	c.checkOfflineTools()
	c.cutRecovery(phase)
	for left := perLap(3, 15); left > 0 && c.stored.blocks < batchedChain; left-- {
		if c.node == batchReplica && c.stored.blocks > 1200 && (c.stored.base == 1 || c.random.IntN(3) == 0) {
			c.cutPruning(phase)
		} else {
			stride := max(100, (int(batchedChain)-1000-int(c.stored.blocks))/left) // the last 1,000 blocks are not batched
			c.cutAt(blocksLog, stride/2+c.random.IntN(stride/2))
			c.runUntilCut(phase)
		}
		if InCampaign() && c.random.IntN(6) == 0 {
			c.checkOfflineTools()
		}
		if c.stored.inBatch() && c.random.IntN(2) == 0 {
			c.cutRecovery(phase)
		}
	}
}

// cutPruning cuts the power soon after the syncing node has started to prune more blocks.
func (c *catchUp) cutPruning(phase string) {
	c.Start(c.node)
	stop := c.requestCopies()
	earliest := c.WaitHeight(c.node, 1).EarliestHeight
	c.waitStatus(c.node, batchedChain, "the node prunes, or has the chain", func(s wire.Status) error {
		if s.EarliestHeight <= earliest && s.Height < batchedChain {
			return fmt.Errorf("it has blocks %d to %d", s.EarliestHeight, s.Height)
		}
		return nil
	})
	c.disk.cutAfter(c.random.IntN(blockOperations))
	c.finishRun(phase, stop)
}

// cutAfterKill kills the syncing node, and cuts the power during its restart, when it can read data that was never synced.
func (c *catchUp) cutAfterKill() {
	c.Start(c.node)
	c.served = c.WaitHeight(c.node, 1).Height
	c.Kill(c.node)
	c.disk.cutAfter(c.random.IntN(startupOperations))
	c.runUntilCut("sync")
}

// cutRecovery cuts the power while the node opens its databases, or executes the blocks of an unfinished batch.
func (c *catchUp) cutRecovery(phase string) {
	if c.random.IntN(2) == 0 {
		c.disk.cutAfter(c.random.IntN(startupOperations / 2))
	} else {
		c.cutAt(stateLog, 1+c.random.IntN(int(c.stored.blocks-c.stored.state)))
	}
	c.runUntilCut(phase)
	c.counts.add("recovery")
}

// cutRebuilds lets the node catch up, and then has it rebuild its ledger and its index, with power cuts. The node is running
// afterwards.
func (c *catchUp) cutRebuilds() {
	c.catchUpAndCompare()
	c.cutRebuild("ledger", c.Home(c.node).LedgerDir(), ledgerLog, &c.stored.ledger)
	c.cutRebuild("index", c.Home(c.node).IndexDir(), indexLog, &c.stored.index)
	c.catchUpAndCompare()
}

// cutRebuild removes a store, as the remedy for its corruption does, and cuts the power while the node rebuilds it. `height` is
// that store's field of c.stored.
func (c *catchUp) cutRebuild(phase, dir string, log storeLog, height *uint64) {
	c.restorePower(Discarded)
	c.remove(dir)
	c.served, *height = 0, 0
	for range perLap(1, 5) {
		if left := int(batchedChain) - int(max(*height, c.stored.base)); left > 0 {
			c.cutAt(log, 1+c.random.IntN(1+left/2))
			c.runUntilCut(phase)
		}
	}
	c.Start(c.node)
	c.served = c.WaitHeight(c.node, batchedChain).Height
}

// cutAt arms the disk to lose power within a few operations after a store has written about this many blocks.
func (c *catchUp) cutAt(log storeLog, blocks int) {
	c.disk.cutAfterWriting(log.files, blocks*log.blockBytes, c.random.IntN(12))
}

// runUntilCut runs the node's command on the armed disk.
func (c *catchUp) runUntilCut(phase string) {
	c.t.Helper()
	c.Start(c.node)
	if c.node == batchReplica && phase == "sync" {
		c.finishRun(phase, c.requestCopies())
	} else {
		c.finishRun(phase, func() {})
	}
}

// finishRun waits until the disk loses power, or the node has the whole chain. It then calls `stop`, and restores the power.
func (c *catchUp) finishRun(phase string, stop func()) {
	c.t.Helper()
	c.reach("the power is cut", func() (uint64, error) {
		if c.disk.isOff() || !c.Running(c.node) || c.observe() >= batchedChain {
			return 0, nil
		}
		return c.served, errors.New("it is on")
	})
	if c.observe(); c.disk.isOff() && c.served < batchedChain { // the node still answers from memory
		c.cuts++
		c.counts.add(phase)
	}
	if log := c.Log(c.node); !c.Running(c.node) && c.process().code != 0 || strings.Contains(log, "level=ERROR") {
		c.t.Fatalf("after a power cut left %+v, the node failed:\n%s", c.stored, lastLines(log, shownLines))
	}
	stop()
	// A torn log has the best chance of showing a write that reached the disk too early.
	c.restorePower([]Loss{Discarded, Torn, Torn, Reordered}[c.random.IntN(4)])
	if c.stored.inBatch() {
		c.counts.add("batch")
	}
	if c.stored.inBatch() && c.stored.base > 1 {
		c.counts.add("pruned batch")
	}
}

// restorePower cuts the power if it is on, and checks the data that survives.
func (c *catchUp) restorePower(loss Loss) {
	c.t.Helper()
	c.disk.restorePower(loss, c.process())
	c.stored = readHeights(c.Home(c.node))
	c.t.Logf("%s: %+v, served %d", loss, c.stored, c.served)
	c.must(c.stored.checkOrder())
	c.checkReleased()
}
