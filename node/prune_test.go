//go:build long

package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/explorer/remote"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/api/explorerhost"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// forgetful configures the network to retain few blocks, and evidence to expire within seconds.
func (n *testnet) forgetful() {
	n.t.Helper()
	n.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		c.Snapshot.Interval, c.Storage.Keep = time.Second, "20 blocks"
		if i == 0 {
			c.Storage.Archive = "archive"
		}
	}
	n.setEvidenceAge(30, 2*time.Second)
}

// setEvidenceAge changes the genesis document of a network that has not started. Evidence expires once it is older than
// both limits.
func (n *testnet) setEvidenceAge(blocks int64, duration time.Duration) {
	n.t.Helper()
	for i := range n.nodes {
		file := n.files.Home(i).GenesisFile()
		document, err := os.ReadFile(file)
		if err != nil {
			n.t.Fatal(err)
		}
		document = regexp.MustCompile(`"max_age_num_blocks": "\d+"`).ReplaceAll(document, fmt.Appendf(nil, `"max_age_num_blocks": "%d"`, blocks))
		document = regexp.MustCompile(`"max_age_duration": "\d+"`).ReplaceAll(document, fmt.Appendf(nil, `"max_age_duration": "%d"`, duration))
		if err := atomicfile.WriteFile(file, 0o644, document); err != nil {
			n.t.Fatal(err)
		}
	}
}

// A pruned network keeps running, new nodes can join it, and each node can rebuild its data from the retained history.
func TestPrunedNetworkKeepsRunningAndAcceptsNewNodes(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 4)
	net.forgetful()
	fifth := net.stranger()
	for i := range fifth {
		net.start(i)
	}
	for i := range fifth {
		net.ready(i)
	}
	var nonce ledger.Nonce
	grow := func(until func() bool) {
		for ; !until(); nonce++ {
			net.commit(int(nonce%2), nonce)
		}
	}
	// Headers are pruned too, but later than their blocks.
	grow(func() bool {
		for _, node := range net.nodes[:fifth] {
			if base := node.engine.Chain.BlockStore.Base(); base < 60 || node.engine.Chain.BlockStore.LoadBlockMeta(10) != nil {
				return false
			}
		}
		return true
	})
	for i, node := range net.nodes[:fifth] {
		blocks := node.engine.Chain.BlockStore
		if blocks.LoadBlock(blocks.Base()-1) != nil || blocks.LoadBlock(blocks.Base()) == nil || node.data.Index.Base() < ledger.Height(blocks.Base()) {
			t.Errorf("validator %d has blocks from %d, and its index begins at %d", i, blocks.Base(), node.data.Index.Base())
		}
		net.notKept(i)
	}

	a, err := archive.Open(filepath.Join(string(net.files.Home(0)), "archive"))
	if err != nil {
		t.Fatal(err)
	}
	if err := a.Verify(net.nodes[0].data.Genesis, func(archive.Range) error { return nil }); err != nil ||
		int64(a.Last()) < net.nodes[0].engine.Chain.BlockStore.Base() {
		t.Errorf("the archive goes up to block %d, of which the node has those from %d: %v", a.Last(), net.nodes[0].engine.Chain.BlockStore.Base(), err)
	}
	if n, err := testutil.GatherAndCount(net.nodes[0].registry, "tallystick_archive_height", "tallystick_archive_failing"); n != 2 || err != nil {
		t.Errorf("%d archive metrics, %v", n, err)
	}
	// The first node's explorer has all blocks, as does a standalone explorer that reads the archive.
	sees := &faultnet{testnet: net}
	sees.follows()
	nodes, err := client.Dial(t.Context(), "http://"+net.o.Address(0, 0)) // this node prunes only archived blocks
	if err != nil {
		t.Fatal(err)
	}
	defer nodes.Close()
	apart := explorerhost.WithArchives(remote.New(nodes), a.Dir)
	defer apart.Close()
	checkExplorer(t, apart, net.nodes[0].Height())
	began := net.nodes[2].data.Index.Base()
	net.stop(2, 3)
	if err := errors.Join(os.RemoveAll(net.files.Home(2).IndexDir()), os.RemoveAll(net.files.Home(2).LedgerDir())); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(net.files.Home(3).DataDir()); err != nil {
		t.Fatal(err)
	}
	all, err := snapshot.List(net.files.Home(2).SnapshotsDir())
	if err != nil || len(all) < 2 {
		t.Fatalf("%d snapshots, %v", len(all), err)
	}
	chunk, away := filepath.Join(all[len(all)-1].Dir, "state-000000.gz"), filepath.Join(t.TempDir(), "chunk")
	if err := os.Rename(chunk, away); err != nil { // a damaged snapshot is skipped
		t.Fatal(err)
	}
	node := net.start(2)
	if base := node.data.Index.Base(); !slices.ContainsFunc(all, func(s *snapshot.Snapshot) bool { return s.Height == base }) || base < began {
		t.Errorf("the index began at %d, and begins at %d now that it was made anew; there are snapshots of %v", began, base, node.snapshots.Heights())
	}
	// Repair the snapshot. Further pruning may make it the oldest one, from which the final audit starts.
	if err := os.Rename(away, chunk); err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	net.ready(2)
	net.cannotCatchUp(3)
	if _, err := net.join(3); err != nil {
		t.Fatal(err)
	}
	net.start(3)
	net.ready(3)
	net.admit(fifth, 3)
	if _, err := net.join(fifth); err != nil {
		t.Fatal(err)
	}
	net.start(fifth)
	net.ready(fifth)
	top := net.commit(fifth, nonce)
	for i := range net.nodes {
		net.reach(i, top)
		if net.balance(i) != net.balance(0) {
			t.Errorf("validator %d has the balance %s, and validator 0 %s", i, net.balance(i), net.balance(0))
		}
	}
	net.sound(top)
}
