//go:build long

package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/rpc/wire"
)

// reports waits until node i's /readyz and status both contain all the words.
func (n *testnet) reports(i int, words ...string) {
	n.t.Helper()
	n.until(fmt.Sprintf("readiness and status contain %q", words), func() bool {
		ready := strings.Join(healthOf(n.t, n.nodes[i], "/readyz").Reasons, "; ")
		status, err := n.nodes[i].Backend().Status(n.t.Context())
		return err == nil && !slices.ContainsFunc(words, func(w string) bool {
			return !strings.Contains(ready, w) || !strings.Contains(status.Reason, w)
		})
	})
}

// cannotCatchUp starts the empty node i, checks that it reports that its peers have pruned block 1, and stops it.
func (n *testnet) cannotCatchUp(i int) {
	n.t.Helper()
	log, logged := n.log, new(atomic.Bool)
	n.log = slog.New(messageSpy{log.Handler(), "this node cannot catch up", logged})
	n.start(i)
	n.log = log
	n.reports(i, "no peer retains block 1 ", "`tally join`", "`tally archive restore`")
	n.until("the node logs that it cannot catch up", logged.Load)
	n.stop(i)
}

func TestStuckCommitShowsInReadinessAndMetrics(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	logged := new(atomic.Bool)
	log := slog.New(messageSpy{net.log.Handler(), "this node is not committing blocks", logged})
	n, err := New(net.o.Configuration(0, net.files.Identities), string(net.files.Home(0)), Options{BlockReaders: new(blockreaders.Services), Logger: log})
	if err != nil {
		t.Fatal(err)
	}
	net.nodes[0], n.monitor.StuckAfter = n, time.Second
	if err := n.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	net.isReady(0)
	lock := (*sync.RWMutex)(reflect.ValueOf(n.engine.Chain.BlockDB).Elem().FieldByName("mu").Addr().UnsafePointer())
	lock.Lock() // all reads and writes now hang, as on a disk that has stopped responding
	release := sync.OnceFunc(lock.Unlock)
	defer release()
	net.until("readiness reports the stuck commit", func() bool {
		return healthOf(t, n, "/readyz").Causes.Has(wire.CauseCommitStuck)
	})
	net.until("the node logs the stuck commit", logged.Load)
	_, body := get(t, "http://"+n.MetricsAddress()+"/metrics")
	if !strings.Contains(body, "tallystick_node_ready 0\n") || strings.Contains(body, "tallystick_node_commit_blocked_seconds 0\n") {
		t.Errorf("the metrics do not show the stuck commit:\n%s", body)
	}
	release()
	net.isReady(0)
}

func TestCorruptDatabaseStopsTheNode(t *testing.T) {
	t.Parallel()
	for database, advice := range map[string]string{
		"blockstore":   "`tally join`",
		"ledger/state": "ledger aside",
		"index/index":  "index aside",
	} {
		t.Run(database, func(t *testing.T) {
			t.Parallel()
			net := newTestnet(t, 1)
			net.o.Configure = func(i int, c *config.Config) {
				devnettest.Quick(i, c)
				c.State.BufferBytes = 1 << 20
			}
			net.startAll()
			net.stop()
			// 12 SST files trigger a compaction.
			table := corruptUnreadTable(t, filepath.Join(net.files.Home(0).DataDir(), database), 12)
			ctx, cancel := context.WithTimeout(t.Context(), devnettest.Patience)
			defer cancel()
			err := Run(ctx, net.o.Configuration(0, net.files.Identities), string(net.files.Home(0)), Options{
				BlockReaders: new(blockreaders.Services),
				Logger:       net.log,
			})
			if err == nil || !strings.Contains(err.Error(), table+" is corrupt") || !strings.Contains(err.Error(), advice) {
				t.Errorf("got %v, want the file %s and the advice %q", err, table, advice)
			}
		})
	}
}

// A database write that fails during block sync must not cause a panic, whose stack trace would hide the real error.
func TestCorruptionDuringBlockSyncDoesNotPanic(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 4)
	net.startAll()
	net.stop(3)
	net.reach(0, net.nodes[0].Height()+5)
	home := net.files.Home(3)
	corruptUnreadTable(t, filepath.Join(home.DataDir(), chaindb.BlockDB), 1)
	n, err := New(net.o.Configuration(3, net.files.Identities), string(home), Options{BlockReaders: new(blockreaders.Services), Logger: net.log})
	if err != nil {
		t.Fatal(err)
	}
	net.nodes[3] = n
	before := n.engine.Chain.BlockStore.Height()
	if _, err := n.engine.Chain.BlockDB.Get([]byte(unreadKey)); err == nil {
		t.Fatal("the corrupt table was read")
	}
	if err := n.Start(t.Context()); err == nil || !strings.Contains(err.Error(), "is corrupt") {
		t.Errorf("Start: %v", err)
	}
	net.until("the node tries to store a block", func() bool { return n.engine.Chain.BlockStore.Height() > before || n.engine.Panic() != "" })
}

const unreadKey = "\xff\xffunread"

// corruptUnreadTable adds count SST files that contain only unreadKey to a Pebble database. It corrupts the first one and
// returns its path. An intact file with a lower key is added too, so that lookups of other keys never reach the corrupt
// file.
func corruptUnreadTable(t *testing.T, path string, count int) (table string) {
	t.Helper()
	keys := append([]string{"\xff\xffintact"}, slices.Repeat([]string{unreadKey}, count)...)
	for i := range len(keys) + 1 {
		db, err := pebbledb.OpenAtRest(filepath.Base(path), filepath.Dir(path)) // flushes the previous write to an SST file
		if err != nil {
			t.Fatal(err)
		}
		if i < len(keys) {
			err = db.SetSync([]byte(keys[i]), []byte("value"))
		}
		if err := errors.Join(err, db.Close()); err != nil {
			t.Fatal(err)
		}
		if tables, _ := filepath.Glob(path + ".db/*.sst"); i == 2 {
			table = slices.Max(tables)
		}
	}
	data, err := os.ReadFile(table)
	if err != nil {
		t.Fatal(err)
	}
	data[4] ^= 1
	if err := os.WriteFile(table, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return table
}
