//go:build long

package node

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/api/explorerhost"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/snapshot"
	"github.com/tallystick/tallystick/tools/audit"
	"github.com/tallystick/tallystick/tools/recovery"
)

// After a rollback, CometBFT records a different height for the last change of its consensus parameters. The audit must
// not report that as a difference.
func TestAuditPassesAfterABlockIsRolledBack(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 1)
	n.calm()
	n.startAll()
	upgrade := n.commit(0, 0) + 10
	n.pass(1, &ledger.ScheduleUpgradeAction{Version: 1000, Height: uint64(upgrade), Name: "never"})
	for nonce := ledger.Nonce(1); n.nodes[0].Height() < upgrade-1; nonce++ { // block upgrade-1 changes CometBFT's parameters
		n.commit(0, nonce)
	}
	n.stop()
	n.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		c.Consensus.SkipUpgrades = []uint64{uint64(upgrade)}
	}
	undone, err := recovery.RollBack(t.Context(), n.o.Configuration(0, n.files.Identities), string(n.files.Home(0)),
		recovery.Options{Log: n.log}, explorerhost.RollBack)
	if err != nil || undone.Height != upgrade-1 {
		t.Fatalf("block %v is undone, and not %d: %v", undone, upgrade-1, err)
	}
	if report, err := audit.OfHome(t.Context(), n.files.Home(0), auditOptions(t)); err != nil || report.Last != undone.Height {
		t.Errorf("%+v, %v", report, err)
	}
}

// sound stops all nodes, and checks that each node's data passes an audit up to at least height top.
func (n *testnet) sound(top ledger.Height) {
	n.t.Helper()
	n.stop()
	for i := range n.nodes {
		if report, err := audit.OfHome(n.t.Context(), n.files.Home(i), auditOptions(n.t)); err != nil || report.Last < top {
			n.t.Errorf("validator %d: %+v, %v", i, report, err)
		}
	}
}

// A running node can be audited over JSON-RPC. A stopped node can also be audited from a snapshot, and its archive
// gives the same result.
func TestAuditPassesOverRPCAndFromASnapshotOrArchive(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.lively()
	net.startAll()
	for nonce := range ledger.Nonce(3) {
		net.commit(0, nonce)
	}
	net.snapshot(0, net.commit(0, 3))
	last := net.commit(0, 4)
	home := net.files.Home(0)
	if _, err := audit.OfHome(t.Context(), home, auditOptions(t)); err == nil || !strings.Contains(err.Error(), "a node is running in "+string(home)) {
		t.Errorf("a home in use: %v", err)
	}
	nodes, err := client.DialWith(t.Context(), client.Options{}, "http://"+net.nodes[0].RPCAddress())
	if err != nil {
		t.Fatal(err)
	}
	defer nodes.Close()
	o := auditOptions(t)
	if o.Genesis, err = genesis.Read(home.GenesisFile()); err != nil {
		t.Fatal(err)
	}
	remote, err := audit.OfNodes(t.Context(), nodes, o)
	if err != nil || remote.Last < last || remote.Transactions != 5 {
		t.Fatalf("by JSON-RPC: %+v, %v", remote, err)
	}
	net.stop()

	snapshots, err := snapshot.List(home.SnapshotsDir())
	if err != nil {
		t.Fatal(err)
	}
	o.From, o.To = snapshots[0].Height+1, 0
	report, err := audit.OfHome(t.Context(), home, o)
	if err != nil || report.First != o.From || report.Last < last {
		t.Errorf("from a snapshot of height %d: %+v, %v", snapshots[0].Height, report, err)
	}
	o.From, o.To = 2, last-1
	if report, err = audit.OfHome(t.Context(), home, o); err == nil || !strings.Contains(err.Error(), "there is no suitable snapshot") {
		t.Errorf("from block 2 without a snapshot: %+v, %v", report, err)
	}
	a := net.archived(0, filepath.Join(t.TempDir(), "archive"))
	o.From, o.To = 0, a.Last()
	report, err = audit.OfHome(t.Context(), home, o)
	if err != nil || report.Last != o.To {
		t.Fatalf("to block %d: %+v, %v", o.To, report, err)
	}
	o.To = 0
	if archived, err := audit.OfArchives(t.Context(), []*archive.Archive{a}, o); err != nil || archived.Root != report.Root || archived.Hash != report.Hash {
		t.Errorf("the archive: %+v, %v; want %+v", archived, err, report)
	}
	if o.Genesis, err = genesis.Read("../test/compat/testdata/b3fdabc/homes/genesis.json"); err != nil {
		t.Fatal(err)
	}
	for name, audit := range map[string]func() (*audit.Report, error){
		"home":    func() (*audit.Report, error) { return audit.OfHome(t.Context(), home, o) },
		"archive": func() (*audit.Report, error) { return audit.OfArchives(t.Context(), []*archive.Archive{a}, o) },
		"nodes":   func() (*audit.Report, error) { return audit.OfNodes(t.Context(), nodes, o) },
	} {
		if _, err := audit(); err == nil || !strings.Contains(err.Error(), `"released-b3fdabc"`) {
			t.Errorf("%s, with the genesis of another network: %v", name, err)
		}
	}
}
