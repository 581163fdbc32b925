//go:build long

package network

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/api/webhook/webhooktest"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/storage/snapshot"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/tools/doctor"
)

// storedHeights are the heights in the data directory of a stopped node.
type storedHeights struct{ base, blocks, state, ledger, index, snapshot uint64 }

// readHeights opens the stores read-only, so that the node still has to recover them. A store that cannot be opened has height
// 0, because a cut can interrupt its creation. Any other cause fails a comparison of the heights, or the next start.
func readHeights(home nodehome.Dir) (h storedHeights) {
	_ = datadir.ReadChain(home, func(chain chaindb.Chain) error {
		state, err := chain.States.Load()
		h.base, h.blocks, h.state = uint64(chain.Base()), uint64(chain.Height()), uint64(state.LastBlockHeight)
		return err
	})
	if ledger, err := store.OpenCopy(home.LedgerDir()); err == nil {
		h.ledger = uint64(ledger.Height())
		_ = ledger.Close() // it was only read
	}
	_ = pebbledb.Inspect("index", home.IndexDir(), func(db *pebbledb.DB) error {
		var cursor struct { // see node/storage/index/record.go
			Format, Network rlp.RawValue
			Height          uint64
			Rest            []rlp.RawValue `rlp:"tail"`
		}
		value, err := db.Get([]byte("m"))
		err = errors.Join(err, rlp.DecodeBytes(value, &cursor))
		h.index = cursor.Height
		return err
	})
	if all, _ := snapshot.List(home.SnapshotsDir()); len(all) > 0 {
		h.snapshot = uint64(all[len(all)-1].Height)
	}
	return h
}

// inBatch reports whether the cut interrupted a batch. Otherwise a block is stored only after the previous state is durable.
func (h storedHeights) inBatch() bool { return h.blocks > h.state+1 }

// checkOrder checks that no store is ahead of its source. The ledger commits a block before CometBFT saves its state.
func (h storedHeights) checkOrder() error {
	if h.state > h.blocks || h.ledger > min(h.state+1, h.blocks) || max(h.index, h.snapshot) > min(h.state+1, h.blocks) {
		return fmt.Errorf("a store is ahead of its source: %+v", h)
	}
	return nil
}

// observe returns the height that the node serves, or 0 if it does not answer.
func (c *catchUp) observe() uint64 {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second/4) // a node without power may never answer
	defer cancel()
	status, _ := c.RPC(c.node).Status(ctx)
	c.served = max(c.served, status.Height)
	return status.Height
}

// checkReleased checks that every block that has left the node survived the cut. Fetching it again would hide its loss.
func (c *catchUp) checkReleased() {
	c.t.Helper()
	if c.served > c.stored.ledger {
		c.t.Fatalf("the node served height %d, but has %+v", c.served, c.stored)
	}
	if c.receiver != nil && c.receiver.height.Load() > c.stored.blocks {
		c.t.Fatalf("the webhook delivered block %d, but the node has %+v", c.receiver.height.Load(), c.stored)
	}
	for _, dir := range c.archives {
		last, err := archive.LastHeight(dir)
		if err != nil && !errors.Is(err, archive.ErrNone) || uint64(last) > c.stored.blocks {
			c.t.Fatalf("the archive has block %d (%v), but the node has %+v", last, err, c.stored)
		}
	}
}

// requestCopies asks the running node for snapshots, and sometimes to extend its archive, until `stop` is called. These are the
// requests of `tally snapshot create` and `tally archive create`. A node takes no snapshots of old blocks on its own.
func (c *catchUp) requestCopies() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	client := control.Client{DataDir: c.Home(c.node).DataDir(), Timeout: stallTimeout}
	client.Progress, client.Notify = func(string) {}, func(string) {}
	requests := []control.Request{
		{Command: control.Snapshot},
		{Command: control.Archive, Dir: c.archives[0], ExtendOnly: true, Seen: control.SeenDir(disk.Identify(c.archives[0]))},
	}
	var running sync.WaitGroup
	for _, request := range requests[:1+c.random.IntN(2)] {
		running.Go(func() {
			for ; ctx.Err() == nil; pause(ctx, 5*pollInterval) {
				_, _ = client.Call(ctx, request) // it fails while the node starts
			}
		})
	}
	c.t.Cleanup(cancel)
	return func() {
		cancel()
		running.Wait()
	}
}

// checkOfflineTools checks that the commands for a stopped node use every block that a cut has left, or advise a start.
func (c *catchUp) checkOfflineTools() {
	c.t.Helper()
	dir := c.t.TempDir()
	defer os.RemoveAll(dir)
	genesis, archived, backup := c.Home(batchSource).GenesisFile(), filepath.Join(dir, "archive"), filepath.Join(dir, "backup")
	c.checkDoctor()
	if c.succeedsOrAdvisesStart("archive", "create", "--home", c.home, archived) {
		c.wantArchiveEnd(archived, c.stored.blocks-1)
		if c.succeedsOrAdvisesStart("archive", "create", "--home", c.home, "--final", archived) {
			c.wantArchiveEnd(archived, c.stored.blocks)
		}
		if c.stored.base == 1 { // otherwise the archive cannot be verified from the genesis
			c.tally(0, "archive", "verify", "--genesis", genesis, archived)
		}
	}
	if c.succeedsOrAdvisesStart("backup", "--new", "--home", c.home, backup) {
		c.tallyWith(nil, 0, fmt.Sprintf("It ends at block %d.", c.stored.blocks), "restore", "--check", backup)
	}
	c.succeedsOrAdvisesStart("audit", "--home", c.home, "--work", filepath.Join(dir, "audit"))
	if c.stored.snapshot > 0 {
		c.tally(0, "snapshot", "export", "--home", c.home, filepath.Join(dir, "snapshot"))
	}
}

// succeedsOrAdvisesStart reports whether a command succeeds. It may fail only by asking the operator to finish an interrupted batch.
func (c *catchUp) succeedsOrAdvisesStart(arguments ...string) bool {
	c.t.Helper()
	out, err := c.command(arguments...).CombinedOutput()
	if err != nil && !bytes.Contains(out, []byte("catching up: start and stop it once")) {
		c.t.Fatalf("after a power cut left %+v, tally %v failed: %v\n%s", c.stored, arguments, err, out)
	}
	return err == nil
}

func (c *catchUp) wantArchiveEnd(dir string, want uint64) {
	c.t.Helper()
	if last, err := archive.LastHeight(dir); err != nil || uint64(last) != want {
		c.t.Fatalf("the archive ends at block %d (%v), but the node has %+v", last, err, c.stored)
	}
}

// command prepares a tally command that may fail.
func (c *catchUp) command(arguments ...string) *exec.Cmd {
	cmd := exec.Command(Build(c.t), arguments...)
	cmd.Env = cleanEnvironment()
	return cmd
}

func (c *catchUp) checkDoctor() {
	c.t.Helper()
	out, _ := c.command("doctor", "--json", "--home", c.home).Output() // the findings determine the exit code
	var report doctor.Report
	if err := json.Unmarshal(out, &report); err != nil || !bytes.Contains(out, []byte(`"findings"`)) {
		c.t.Fatalf("tally doctor printed %s (%v)", out, err)
	}
	for _, finding := range report.Findings {
		if finding.Check != "votes" { // a node that has lost its data pauses voting
			c.t.Fatalf("after a power cut left %+v, tally doctor reports %+v", c.stored, finding)
		}
	}
}

// catchUpAndCompare starts the node if necessary, and compares its blocks, receipts and balances with the source's. Each block
// includes the state root.
func (c *catchUp) catchUpAndCompare() {
	c.t.Helper()
	if !c.Running(c.node) {
		c.Start(c.node)
	}
	top := c.WaitHeight(c.node, batchedChain).Height
	c.served = top
	c.WaitHeight(batchSource, top)
	first := uint64(1)
	if c.node >= batchReplica {
		first = top - 900 // the node keeps 1,000 blocks
	}
	questions := []Question{Ask("ledger_getAccount", address(payerAccounts), top)}
	for height := top; height >= first; height -= min(height, 1+c.random.Uint64N(16)) {
		questions = append(questions, Ask("ledger_getBlock", height), Ask("ledger_getAccount", address(payerAccounts), height))
		if height <= batchedChain {
			questions = append(questions, Ask("ledger_getReceiptByNonce", address(payerAccounts), height-1))
		}
	}
	want := c.Answers(batchSource, questions...)
	for i, got := range c.Answers(c.node, questions...) {
		if !bytes.Equal(got, want[i]) || string(got) == "null" {
			c.t.Fatalf("%s is\n%s\nbut on the source\n%s", questions[i], got, want[i])
		}
	}
}

// signsCommit returns nil if the validator has signed a block that was not generated.
func (c *catchUp) signsCommit() error {
	c.mustRun(c.node, "its vote")
	c.ReadVotes(c.node)
	top := c.observe()
	for vote := range c.votes {
		if vote.validator == c.Identity(c.node).ValidatorAddress && vote.height >= int64(max(top, batchedChain)) {
			return nil
		}
	}
	return fmt.Errorf("it has not voted at height %d", top)
}

// waitPruned waits until the running node has finished a few steps of pruning.
func (c *catchUp) waitPruned() {
	c.t.Helper()
	c.waitStatus(c.node, batchedChain, "blocks are pruned", func(s wire.Status) error {
		if s.EarliestHeight < 300 {
			return fmt.Errorf("the node has block %d", s.EarliestHeight)
		}
		return nil
	})
}

// waitServices waits until the explorer and the webhook have the whole chain.
func (c *catchUp) waitServices(explorer string) {
	c.t.Helper()
	e := &Explorer{n: c.Network, address: explorer, process: c.process(), log: c.process().log}
	e.Until("the explorer has the chain", func(s ExplorerStatus) bool { return s.Height >= batchedChain && s.Error == "" && s.Differences == 0 })
	c.reach("the webhook has the chain", func() (uint64, error) {
		if height := c.receiver.height.Load(); height < batchedChain {
			return height, fmt.Errorf("it has block %d", height)
		}
		return 0, nil
	})
}

// receiver receives a node's blocks through a webhook, and fails the test if one is skipped.
type receiver struct{ height atomic.Uint64 }

func newReceiver(t testing.TB, home string) *receiver {
	r := &receiver{}
	var mu sync.Mutex
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		var d webhooktest.Delivery
		if json.NewDecoder(request.Body).Decode(&d) != nil {
			return // the node was killed during the delivery
		}
		mu.Lock()
		defer mu.Unlock()
		for _, notice := range d.Notices {
			if last := r.height.Load(); notice.Cursor.Height > last+1 {
				t.Errorf("the webhook delivered block %d after block %d", notice.Cursor.Height, last)
			}
			r.height.Store(max(r.height.Load(), notice.Cursor.Height))
		}
	}))
	t.Cleanup(server.Close)
	write(t, filepath.Join(home, "webhook.secret"), strings.Repeat("s", 32))
	write(t, filepath.Join(home, "webhooks.toml"),
		fmt.Sprintf("[[webhook]]\nname = \"test\"\nurl = %q\nsecret_file = \"webhook.secret\"\nkind = \"newBlocks\"\nfrom = 1\n", server.URL))
	return r
}
