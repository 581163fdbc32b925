//go:build long

package network

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// backUp backs up validator i, and returns the backup's total size and the number of bytes copied.
func (n *Network) backUp(i int, dir string) (all, copied int64) {
	n.t.Helper()
	var made struct{ Bytes, Copied int64 }
	if err := json.Unmarshal([]byte(n.tally(0, "backup", "--json", "--home", string(n.Home(i)), dir)), &made); err != nil {
		n.t.Fatal(err)
	}
	return made.Bytes, made.Copied
}

// killBackup starts a backup of the running validator i, and kills it once it has data to copy.
func (n *Network) killBackup(i int, dir string) {
	n.t.Helper()
	v := n.validators[i]
	p, err := launch(v.host, v.log+"-backup", []string{Build(n.t), "backup", "--home", string(v.home), dir}, nil)
	if err != nil {
		n.t.Fatal(err)
	}
	checkpoint := v.home.CheckpointDir()
	n.Until("the backup has begun", func() error {
		if _, err := os.Stat(filepath.Join(checkpoint, "live")); err != nil && !p.ended() {
			return err
		}
		return nil
	})
	_ = p.cmd.Process.Kill() // it may have finished already
	<-p.done
	n.Until("the node has removed what the backup left", func() error {
		if left, err := os.ReadDir(checkpoint); err != nil || len(left) > 1 {
			return fmt.Errorf("there is %v, %v", left, err)
		}
		return nil
	})
}

// A validator is backed up repeatedly under load, and some backup commands are killed. The validator then loses its
// data and is restored. Stopping another validator proves that the restored one votes. Finally, all validators roll
// back one block and continue.
func TestValidatorRestoredFromABackupTakenUnderLoadVotesAgain(t *testing.T) {
	t.Parallel()
	const lost = 3
	n, dir := New(t, 4, Options{}), filepath.Join(t.TempDir(), "backup")
	n.StartAll()
	load := n.StartLoad(LoadOptions{})
	load.WaitReceipts(50)
	n.tallyWith(nil, 0, "check that its volume is mounted", "backup", "--home", string(n.Home(lost)), dir)
	for range 2 {
		load.WaitReceipts(50)
		n.backUp(lost, dir)
		n.killBackup(lost, dir)
		n.tallyWith(nil, 0, "The backup is intact", "restore", "--check", dir)
	}
	n.Kill(lost)
	n.backUp(lost, dir)
	// Even if nothing has changed, a backup converts the databases' write-ahead logs into new tables and copies them. On
	// such a small node, those can be much of the data, so the limit is loose. The tests of node/storage/backup check
	// the exact number of bytes.
	if all, copied := n.backUp(lost, dir); copied > all*3/4 {
		t.Errorf("nothing has changed, and %d of %d bytes are copied", copied, all)
	}
	n.Start(lost)
	n.WaitCaughtUp(lost)
	load.WaitReceipts(50)
	n.Kill(lost)
	n.ReadVotes(lost)
	home := n.Home(lost)
	for _, path := range []string{home.DataDir(), home.ConfigFile(), home.GenesisFile()} {
		if err := os.RemoveAll(path); err != nil {
			t.Fatal(err)
		}
	}
	advice, _ := n.tallyWith(nil, 0, "waiting does not help", "restore", "--home", string(home), dir)
	if !strings.Contains(advice, "tally config check --home") {
		t.Errorf("the restored settings can be those of an earlier release, but the next steps omit their check:\n%s", advice)
	}
	n.tallyWith(nil, 3, "already has a chain", "restore", "--home", string(home), dir)
	n.Start(lost)
	n.saysInLog(lost, "voting is paused until")
	n.WaitCaughtUp(lost)
	n.saysInLog(lost, "voting has resumed")
	n.Stop(0)
	load.WaitReceipts(50)

	n.Start(0)
	n.WaitCaughtUp(n.All()...)
	n.Kill(n.All()...)
	for i := range n.All() {
		n.tallyWith(nil, 0, "executed again at the next start", "rollback", "--home", string(n.Home(i)))
	}
	n.StartAll()
	load.WaitReceipts(50)
	load.Stop()
	load.Verify(n.All()...)
	n.VotedOnce()
}
