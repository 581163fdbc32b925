//go:build long

package node

import (
	"os"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/api/explorerhost"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/tools/recovery"
)

// The block store syncs its pruning and the receipt index does not, so a power cut can leave an index that lists pruned blocks.
func TestEarliestBlockIsReadableAfterTheIndexHasLostItsPruning(t *testing.T) {
	t.Parallel()
	p := &prunedValidator{testnet: newTestnet(t, 1)}
	home, keep := p.files.Home(0), "all"
	p.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		c.Storage.Keep = keep
	}
	p.setEvidenceAge(3, time.Millisecond)
	p.startAll()
	var snapshots [2]ledger.Height // pruning stops at the second newest
	for i := range snapshots {
		p.pay()
		p.pay()
		s, err := recovery.CreateSnapshot(t.Context(), home, devnettest.Patience, control.Reporter{Progress: quietly, Notify: quietly})
		noErrors(t, err)
		snapshots[i] = ledger.Height(s.Height)
	}
	for p.pay() < snapshots[0]+10 {
	}
	archived, unpruned := p.archived(0, t.TempDir()), t.TempDir()
	p.stop()
	noErrors(t, os.CopyFS(unpruned, os.DirFS(home.IndexDir())))

	keep = "3 blocks"
	p.startAll()
	blocks := p.nodes[0].engine.Chain.BlockStore
	p.until("blocks and headers are pruned", func() bool { return chaindb.FirstHeader(blocks) >= int64(snapshots[0]) })
	if explorer := p.nodes[0].readers().Needs()["the explorer"]; explorer.SyncTo == nil {
		t.Error("the pruner cannot sync the explorer's database")
	}
	p.stop()
	noErrors(t, os.RemoveAll(home.IndexDir()))
	noErrors(t, os.CopyFS(home.IndexDir(), os.DirFS(unpruned)))

	keep = "all"
	p.startAll()
	node := p.nodes[0]
	source := explorerhost.WithArchives(node.explorerSource(), archived.Dir)
	defer source.Close()
	base := ledger.Height(node.engine.Chain.Base())
	for height := range base + 2 {
		if b, err := source.Block(t.Context(), height); err != nil || b == nil {
			t.Fatalf("the explorer cannot read block %d: %v", height, err)
		}
	}
	p.until("the status has the earliest block", func() bool {
		status, err := node.Backend().Status(t.Context())
		return err == nil && ledger.Height(status.EarliestHeight) == base+1
	})
}
