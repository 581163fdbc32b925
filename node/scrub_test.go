//go:build long

package node

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p/mock"
	"github.com/cometbft/cometbft/types"

	cosmosdb "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/storage/scrub"
	"github.com/tallystick/tallystick/tools/doctor"
	"github.com/tallystick/tallystick/tools/recovery"
)

func TestScrubReportsCorruptFilesUntilRepaired(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.startAll()
	home := net.files.Home(0)
	name, err := net.nodes[0].snapshots.TakeNow(t.Context(), quietly)
	noErrors(t, err)
	_, err = net.nodes[0].snapshots.TakeNow(t.Context(), quietly) // a second snapshot, which is not corrupted
	net.stop()
	snapshot := filepath.Join(home.SnapshotsDir(), name)
	chunks, _ := filepath.Glob(snapshot + "/state-*")
	noErrors(t, err, os.Truncate(chunks[0], 30))
	remedies := map[string]string{snapshot: "delete " + snapshot}
	for database, remedy := range map[string]string{
		"blockstore":   "`tally join`",
		"state":        "`tally join`",
		"evidence":     "evidence.db aside",
		"ledger/state": "ledger aside",
		"index/index":  "index aside",
	} {
		remedies[corruptUnreadTable(t, filepath.Join(home.DataDir(), database), 1)] = remedy
	}
	net.startAll()
	net.exports(0, "tallystick_storage_damaged_files 6\n")
	net.commit(0, 0)
	report, err := doctor.Examine(t.Context(), home, doctor.Options{})
	noErrors(t, err)
	for file, remedy := range remedies {
		if !slices.ContainsFunc(report.Findings, func(f doctor.Finding) bool {
			return strings.Contains(f.Problem, file) && strings.Contains(f.Remedy, remedy)
		}) {
			t.Errorf("no finding names %s and %q:\n%s", file, remedy, report.Text())
		}
	}

	net.stop()
	for _, dir := range []string{snapshot, home.LedgerDir(), home.IndexDir(), chaindb.DBPath(home.DataDir(), chaindb.EvidenceDB)} {
		noErrors(t, os.RemoveAll(dir))
	}
	net.startAll()
	net.until("only the unrepaired files are reported", func() bool { return len(scrub.Load(home).Damaged) <= 2 })
}

// CometBFT's gossip goroutines read old blocks for a lagging peer. A corrupt block must stop the node with an error, not
// a panic.
func TestNodeStopsWithoutAPanicIfItReadsACorruptBlockForAPeer(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.startAll()
	net.reach(0, 4)
	net.stop()
	table := corruptBlockTwo(t, net.files.Home(0).DataDir())
	n, peer := net.start(0), mock.NewPeer(nil)
	defer peer.Stop()
	reactor := n.engine.Reactor.Reactor
	state := reactor.InitPeer(peer).Get(types.PeerStateKey).(*consensus.PeerState)
	state.ApplyNewRoundStepMessage(&consensus.NewRoundStepMessage{Height: 2, Step: cstypes.RoundStepPropose})
	reactor.AddPeer(peer)
	net.until("the node fails", func() bool { return n.failureOr(nil) != nil })
	errorContains(t, n.Wait(), table+" is corrupt")
}

// corruptBlockTwo corrupts the stored body of block 2, and returns the path of the damaged SST file. It adds an intact
// key on each side, so that lookups of other keys do not reach the damage.
func corruptBlockTwo(t *testing.T, dir string) (table string) {
	db, err := pebbledb.OpenAtRest(chaindb.BlockDB, dir)
	noErrors(t, err)
	value := make([]byte, 8<<10)
	rand.Read(value)
	noErrors(t, db.Set([]byte("P:2:"), value), db.Set([]byte("P:2:0"), value), db.Set([]byte("P:2:z"), value),
		db.Checkpoint(filepath.Join(t.TempDir(), "flushed")))
	table = slices.Max(pebbledb.Tables(db))
	data, err := os.ReadFile(table)
	noErrors(t, err, db.Close())
	data[len(data)/2] ^= 1
	noErrors(t, os.WriteFile(table, data, 0o600))
	return table
}

func TestScrubReportsALostBlockUntilABackupIsRestored(t *testing.T) {
	t.Parallel()
	net, dir := newTestnet(t, 1), filepath.Join(t.TempDir(), "backup")
	net.startAll()
	net.reach(0, 6)
	net.stop()
	home := net.files.Home(0)
	_, _, err := recovery.Backup(t.Context(), string(home), dir, quietly)
	noErrors(t, err)
	db, err := cosmosdb.NewPebbleDB(chaindb.BlockDB, home.DataDir(), nil) // Pebble v1, as after a downgrade
	noErrors(t, err)
	noErrors(t, db.DeleteSync([]byte("P:2:0")), db.Close(), os.WriteFile(home.ScrubFile(), []byte(`{"history":{"done":true}}`), 0o600))
	net.startAll()
	net.exports(0, "tallystick_storage_damaged_files 1\n")
	net.commit(0, 0)
	report, err := doctor.Examine(t.Context(), home, doctor.Options{})
	noErrors(t, err)
	if !strings.Contains(report.Text(), "blockstore.db is damaged: block 2: it is missing") {
		t.Error(report.Text())
	}

	net.stop()
	entries, err := os.ReadDir(home.DataDir())
	noErrors(t, err)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), "priv_validator_") {
			noErrors(t, os.RemoveAll(filepath.Join(home.DataDir(), e.Name())))
		}
	}
	_, err = recovery.RestoreBackup(t.Context(), dir, string(home), recovery.RestoreOptions{}, quietly)
	noErrors(t, err)
	net.start(0)
	net.until("the history is verified", func() bool { return scrub.Load(home).History.Done })
	net.exports(0, "tallystick_storage_damaged_files 0\n")
}
