//go:build long

package doctor

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archiver"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/validator"
	"github.com/tallystick/tallystick/node/validator/fork"
	"github.com/tallystick/tallystick/node/validator/signer"
	"github.com/tallystick/tallystick/rpc/wire"
)

// rotate submits a transaction that rotates validator i to a new consensus key, and returns the path of the new key file.
func (n *network) rotate(i int) (keyFile string) {
	n.t.Helper()
	next := nodehome.Dir(n.t.TempDir())
	identity, err := nodehome.Init(next, config.Default())
	if err != nil {
		n.t.Fatal(err)
	}
	admin, err := mnemonic.Derive(layout.Mnemonic, "", layout.FirstAdmin+uint32(i))
	if err != nil {
		n.t.Fatal(err)
	}
	backend := n.nodes[i].Backend()
	op := &ledger.RotateValidatorKey{ConsensusKey: ledger.ConsensusKey(identity.ConsensusKey)}
	tx, _ := ledger.Sign(backend.Network(), ledger.Body{Sender: admin.Address(), Op: op}, ledger.SchemeBodyHash, admin)
	if verdict, err := backend.Submit(n.t.Context(), tx.Raw); err != nil || verdict.Code != ledger.Applied {
		n.t.Fatalf("rotate the key: %v, %v", verdict.Code, err)
	}
	return next.ValidatorKeyFile()
}

func TestDoctorReportsAnOutdatedConsensusKeyAfterARotation(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, 1)
	home := n.Home(0)
	n.start(0)
	until(t, home, "a healthy node", func(r *Report) bool { return healthy(r) && r.Height > 0 })
	current := n.rotate(0)
	diagnosed := func(r *Report) bool {
		return r.finds("votes", "consensus key was rotated", "Devnet 1 now uses", "priv_validator_key.json") && r.Findings[0].Severity == Failure
	}
	until(t, home, "the running node is not ready because of its key", func(r *Report) bool {
		e := &evidence{}
		err := e.queryMetrics(t.Context(), "http://"+n.nodes[0].MetricsAddress())
		return err == nil && diagnosed(r) && e.ready.Causes.Has(wire.CauseKeyRotated)
	})
	n.stop(0)
	if r := examine(t, home); !diagnosed(r) || len(r.Findings) != 1 {
		t.Errorf("the stopped node:\n%s", r.Text())
	}
	if err := os.Rename(current, home.ValidatorKeyFile()); err != nil {
		t.Fatal(err)
	}
	n.start(0)
	until(t, home, "the rotation is complete", func(r *Report) bool { return healthy(r) && r.Height > 0 })
}

func TestDoctorFindsLostDataAndForks(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, 1)
	home := n.Home(0)
	dir, aside := filepath.Join(string(home), "archive"), filepath.Join(t.TempDir(), "aside")
	move := func(from, to string) {
		t.Helper()
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(what, check string, words ...string) {
		t.Helper()
		if r := examine(t, home); check == "" && !healthy(r) || check != "" && !r.finds(check, words...) {
			t.Errorf("%s:\n%s", what, r.Text())
		}
	}
	setting(t, home, func(c *config.Config) { c.Storage.Archive = "archive" })
	expect("before the first start", "")
	n.start(0)
	until(t, home, "three blocks", func(r *Report) bool { return r.Height >= 3 })
	n.stop(0)
	if err := archiver.Create(t.Context(), home, dir, archiver.Options{}); err != nil {
		t.Fatal(err)
	}
	expect("the archive is up to date", "")

	move(dir, aside)
	expect("the archive is not mounted", "archive", dir, "cannot be read")
	if text := examine(t, home).Text(); strings.Contains(text, cannotStart) {
		t.Errorf("the node does start without its archive:\n%s", text)
	}
	move(aside, dir)

	if err := fork.SaveConflict(home.ConflictsDir(), fork.Conflict{
		Peer:      "0123456789012345678901234567890123456789",
		Height:    2,
		LocalHash: []byte{1},
		PeerHash:  []byte{2},
	}); err != nil {
		t.Fatal(err)
	}
	expect("a conflict is stored", "history", "0123456789012345678901234567890123456789")

	move(home.DataDir(), aside)
	expect("the data is lost", "history", "has stored blocks before")
	expect("the data is lost", "archive", "this node only up to 0", "`tally archive restore", "do not run `tally resume-votes`")
}

func TestEmptyPeerListIsReportedOnlyIfTheNodeFoundedTheNetworkAlone(t *testing.T) {
	t.Parallel()
	other := ledger.NodeID{1}
	running := evidence{responses: responses{members: []wire.Member{{Status: "active", NodeIDs: ledger.NodeIDs{other}}}}}
	stopped := evidence{stored: storedChain{nodes: []ledger.NodeID{other}}}
	for founders := 1; founders <= 2; founders++ {
		home := newNetwork(t, founders).Home(0)
		for _, e := range []evidence{running, stopped} {
			for _, peers := range [][]string{nil, {other.String() + "@a:1"}} {
				e.home, e.settings.P2P.Peers = home, peers
				if found := noListedPeer(&e); (len(found) > 0) != (founders == 1 && peers == nil) {
					t.Errorf("%d founders, peers %v: %+v", founders, peers, found)
				}
			}
		}
	}
}

// After a restore, the doctor must not advise removing an unreachable peer, even if the restored state does not know it.
// The peer may have joined after the backup, and may have the only copy of later blocks.
func TestDoctorDoesNotAdviseRemovingAnOfflinePeerAfterARestore(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, 1)
	home := n.Home(0)
	n.start(0)
	until(t, home, "a block", func(r *Report) bool { return r.Height > 0 })
	n.stop(0)
	if err := config.AddPeers(home.ConfigFile(), []string{strings.Repeat("a", 40) + "@" + devnettest.FreeAddress(t)}); err != nil {
		t.Fatal(err)
	}
	if err := signer.PauseRestored(home.ValidatorPauseFile()); err != nil {
		t.Fatal(err)
	}
	n.start(0)
	until(t, home, "the silent peer matters", func(r *Report) bool {
		return strings.Contains(r.Text(), "the peer may have blocks") && !strings.Contains(r.Text(), "remove the peer")
	})
}

func TestDoctorNamesTheWayOutOfEachPauseOfASoleValidator(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, 1)
	home := n.Home(0)
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(os.Remove(home.ValidatorStateFile()))
	n.start(0)
	until(t, home, "the founder needs consent", func(r *Report) bool {
		return r.finds("votes", "second history", "--new-chain-until", "resume-votes --height 1")
	})
	if r := examine(t, home); strings.Contains(r.Text(), "behind the network") {
		t.Errorf("the report advises waiting:\n%s", r.Text())
	}
	n.stop(0)
	check(validator.Resume(config.Default(), home, 1))
	n.start(0)
	until(t, home, "a block", func(r *Report) bool { return r.Height > 0 })
	network := n.nodes[0].Network().Hash
	n.stop(0)

	check(signer.PauseRestored(home.ValidatorPauseFile()))
	if r := examine(t, home); !r.finds("votes", "waiting does not end the pause", "resume-votes") {
		t.Errorf("after a restore:\n%s", r.Text())
	}
	lastCopy := filepath.Join(string(home), "last-copy.json")
	check(os.WriteFile(lastCopy, nil, 0o600))
	if r := examine(t, home); !r.finds("history", "last-copy.json", "move the file aside") {
		t.Errorf("with a damaged record of the last copy:\n%s", r.Text())
	}
	check(os.Remove(lastCopy))
	check(datadir.RecordCopy(home, datadir.CopiedBlock{Network: network, Height: 500, Time: ledger.UnixTime(time.Now().Unix() + 60), Source: "a backup"}))
	if r := examine(t, home); !r.finds("history", "a backup showed that block 500") {
		t.Errorf("before the first start on old data:\n%s", r.Text())
	}
	check(datadir.LostBlocks{Network: network, Height: 1000, Source: "the receipt index"}.Write(home))
	if r := examine(t, home); !r.finds("history", "the receipt index showed that block 1000", "--abandon-blocks") {
		t.Errorf("after a loss:\n%s", r.Text())
	}
}
