//go:build long

package network

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// A validator that lost its disk recovers with `tally join`. The command is killed at each step, and every consensus key
// has been rotated since the genesis. Stopping another validator then proves that the recovered one votes.
func TestValidatorRejoinsFromASnapshotAfterLosingItsDisk(t *testing.T) {
	t.Parallel()
	const lost = 3
	n := New(t, 4, Options{Config: func(_ int, c *config.Config) { c.Snapshot.Interval = 2 * time.Second }})
	n.StartAll()
	load := n.StartLoad(LoadOptions{})
	load.WaitReceipts(50)
	var changed uint64
	for _, i := range n.All() {
		receipt, _ := n.rotateKey(i, n.consensusAddress(i), n.keysOf(i))
		changed = receipt.Height
	}
	for i := range lost {
		n.Until("there is a snapshot of other validators", func() error {
			if all, err := snapshot.List(n.Home(i).SnapshotsDir()); err != nil || len(all) == 0 || uint64(all[0].Height) <= changed {
				return errors.Join(errors.New("there is none"), err)
			}
			return nil
		})
	}
	n.Kill(lost)
	n.ReadVotes(lost)
	if err := os.RemoveAll(n.Home(lost).DataDir()); err != nil {
		t.Fatal(err)
	}
	n.Replace(lost, Build(t), "join")
	for _, step := range []string{"Asking 3 peers", "Snapshot of height", "Restoring the state", "Compare the hash", "node started"} {
		n.Start(lost)
		n.Until("the join reaches or skips: "+step, func() error {
			n.mustRun(lost, step)
			// Also accept "node started": this step is skipped if the previous, killed process had already restored the
			// snapshot.
			if log := n.Log(lost); !strings.Contains(log, step) && !strings.Contains(log, "node started") {
				return errors.New("it has not")
			}
			return nil
		})
		n.Kill(lost)
	}
	n.Start(lost)
	n.WaitCaughtUp(lost)
	if !strings.Contains(n.Log(lost), "Compare the hash") {
		t.Error("a repeated join shows no hash to compare")
	}
	load.WaitReceipts(50)
	n.saysInLog(lost, "voting has resumed")
	n.Stop(0)
	load.WaitReceipts(50)
	load.Stop()
	load.Verify(1, 2)
	n.VotedOnce()
	n.explorerOverJoined(lost, 0)
}

// explorerOverJoined runs an explorer against a node that joined from a snapshot. The explorer must report the
// missing blocks, and then fill them in from a stopped node's archive.
func (n *Network) explorerOverJoined(joined, other int) {
	n.t.Helper()
	archive := filepath.Join(n.t.TempDir(), "archive")
	n.tally(0, "archive", "create", "--home", string(n.Home(other)), archive)
	e := n.NewExplorer("")
	e.Start([]string{"http://" + n.validators[joined].rpc})
	if code, said := e.WaitExit(); code != 1 || !strings.Contains(said, "--archive") {
		n.t.Errorf("without an archive the explorer ends with exit code %d: %s", code, said)
	}
	e.Start([]string{"http://" + n.validators[joined].rpc}, "--archive", archive)
	height := n.Height()
	e.Until("the explorer has every block, and agrees with the node", func(s ExplorerStatus) bool {
		return s.Height >= height && s.Error == "" && s.Differences == 0 && s.Checked != nil && s.Checked.Compared > 0
	})
	e.Page("/block/1")
	e.Stop()
}
