//go:build long

package node

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/api/explorerhost"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/tools/audit"
	"github.com/tallystick/tallystick/tools/recovery"
)

// prunedValidator is a sole validator that has pruned the first blocks in its databases' newest logs.
type prunedValidator struct {
	*testnet
	home     nodehome.Dir
	payments ledger.Nonce
}

func newPrunedValidator(t *testing.T) *prunedValidator {
	net := newTestnet(t, 1)
	net.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		c.Storage.Keep = "3 blocks"
	}
	net.setEvidenceAge(3, time.Millisecond)
	p := &prunedValidator{testnet: net, home: net.files.Home(0)}
	p.startAll()
	p.pay()
	p.stop()
	p.startAll() // begins new logs
	p.pay()
	var snapshots [2]int64 // pruning stops at the second newest
	for i := range snapshots {
		p.pay()
		s, err := recovery.CreateSnapshot(t.Context(), p.home, devnettest.Patience, control.Reporter{Progress: quietly, Notify: quietly})
		noErrors(t, err)
		snapshots[i] = int64(s.Height)
	}
	blocks := p.nodes[0].engine.Chain.BlockStore
	p.until("blocks and headers are pruned", func() bool {
		return blocks.Base() >= snapshots[0] && chaindb.FirstHeader(blocks) == blocks.Base()
	})
	return p
}

func (p *prunedValidator) pay() ledger.Height {
	p.payments++
	return p.commit(0, p.payments-1)
}

// damageNewestLog flips a bit in the first record of a database's newest log, which loses every write since the node last started.
func damageNewestLog(t *testing.T, database string) {
	t.Helper()
	logs, err := filepath.Glob(filepath.Join(database, "*.log"))
	noErrors(t, err)
	content, err := os.ReadFile(slices.Max(logs))
	noErrors(t, err)
	content[20] ^= 1
	noErrors(t, os.WriteFile(slices.Max(logs), content, 0o600))
}

// failedStart starts the node, and returns the error with which it stops.
func (p *prunedValidator) failedStart() error {
	p.t.Helper()
	n, err := New(p.configuration(0), string(p.home), Options{BlockReaders: new(blockreaders.Services), Logger: p.log})
	if err != nil {
		return err
	}
	defer n.Stop(context.Background())
	if err := n.Start(p.t.Context()); err != nil {
		return err
	}
	p.until("the node fails", func() bool { return n.failureOr(nil) != nil }) // Start waits only briefly for the index
	return n.Wait()
}

var moveAsideAdvice = regexp.MustCompile(`move (\S+) aside and start the node`)

// followAdvice moves aside the directory that err names, which must be `want`.
func (p *prunedValidator) followAdvice(err error, want string) {
	p.t.Helper()
	named := moveAsideAdvice.FindStringSubmatch(err.Error())
	if named == nil || named[1] != want {
		p.t.Fatalf("the error does not advise moving %s aside: %v", want, err)
	}
	if err := os.Rename(want, filepath.Join(p.t.TempDir(), "aside")); err != nil {
		p.t.Fatal(err)
	}
}

var rebuiltDatabases = map[string]struct {
	dir      func(nodehome.Dir) string
	database string
}{"ledger": {nodehome.Dir.LedgerDir, "state.db"}, "index": {nodehome.Dir.IndexDir, "index.db"}}

func TestLedgerOrIndexBehindThePrunedBlocksIsRepairedByMovingItAside(t *testing.T) {
	t.Parallel()
	for name, c := range rebuiltDatabases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPrunedValidator(t)
			last := p.pay()
			balance, paid := p.balance(0), p.transfer(p.nodes[0].Network(), p.payments-1)
			p.stop()
			damageNewestLog(t, filepath.Join(c.dir(p.home), c.database))
			p.followAdvice(p.failedStart(), c.dir(p.home))

			p.startAll()
			p.reach(0, last)
			if got := p.balance(0); got != balance {
				t.Errorf("the balance is %s, want %s", got, balance)
			}
			if r, err := p.nodes[0].Backend().Receipt(paid.Hash); err != nil || r == nil || ledger.Height(r.Height) != last {
				t.Errorf("the receipt of block %d is %+v, %v", last, r, err)
			}
			p.sound(p.pay())
		})
	}
}

// The ledger lacks no pruned block, but replaying the oldest block needs the pruned validator set before it.
func TestLedgerOneBlockBehindThePrunedBlocksIsRepairedByMovingItAside(t *testing.T) {
	t.Parallel()
	p := newPrunedValidator(t)
	base := ledger.Height(p.nodes[0].engine.Chain.Base())
	p.stop()
	noErrors(t, store.Rollback(p.home.LedgerDir(), store.Options{}, base-1, 0))
	_, offline := recovery.RollBack(t.Context(), p.configuration(0), string(p.home), recovery.Options{Log: p.log}, explorerhost.RollBack)
	errorContains(t, offline, "move "+p.home.LedgerDir()+" aside")
	_, _, offline = recovery.Backup(t.Context(), string(p.home), t.TempDir(), quietly)
	errorContains(t, offline, "move "+p.home.LedgerDir()+" aside")
	p.followAdvice(p.failedStart(), p.home.LedgerDir())
	p.startAll()
	p.sound(p.pay())
}

func TestBackupAndAuditAdviseRebuildingALedgerBehindThePrunedBlocks(t *testing.T) {
	t.Parallel()
	p := newPrunedValidator(t)
	p.stop()
	damageNewestLog(t, filepath.Join(p.home.LedgerDir(), "state.db"))
	_, _, err := recovery.Backup(t.Context(), string(p.home), t.TempDir(), quietly)
	errorContains(t, err, "move "+p.home.LedgerDir()+" aside")
	_, err = audit.OfHome(t.Context(), p.home, auditOptions(t))
	errorContains(t, err, "move data/ledger aside")
}

func TestRebuildWithoutASnapshotAdvisesJoiningOrRestoring(t *testing.T) {
	t.Parallel()
	for name, c := range rebuiltDatabases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPrunedValidator(t)
			p.stop()
			damageNewestLog(t, filepath.Join(c.dir(p.home), c.database))
			noErrors(t, os.RemoveAll(p.home.SnapshotsDir()))
			p.followAdvice(p.failedStart(), c.dir(p.home))
			err := p.failedStart()
			errorContains(t, err, "there is no snapshot")
			errorContains(t, err, "`tally restore`")
		})
	}
}

// Such a ledger shows that blocks have been lost, and may be the only record of their payments.
func TestLedgerAheadOfThePrunedBlocksGetsNoAdviceToRebuildIt(t *testing.T) {
	t.Parallel()
	p := newPrunedValidator(t)
	p.stop()
	p.startAll() // the new logs do not include the pruning
	p.pay()
	p.stop()
	damageNewestLog(t, chaindb.DBPath(p.home.DataDir(), chaindb.BlockDB))
	damageNewestLog(t, chaindb.DBPath(p.home.DataDir(), chaindb.StateDB))
	err := p.failedStart()
	errorContains(t, err, "is higher than core")
	errorContains(t, err, "`tally restore`")
	if moveAsideAdvice.MatchString(err.Error()) {
		t.Errorf("the error advises a rebuild: %v", err)
	}
}
