//go:build long

package network

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// A pruning validator is killed at random points of a snapshot, an archive, a backup, a join and a restore. It must
// recover each time, never double sign, and finally vote again.
func TestValidatorRecoversFromKillsDuringBackupAndRestore(t *testing.T) {
	t.Parallel()
	const who = 3
	n := New(t, 4, Options{Config: func(i int, c *config.Config) {
		c.Snapshot.Interval = 2 * time.Second
		if i == who {
			c.Storage.Keep = "20 blocks"
		}
	}})
	for _, i := range n.All() {
		forgetEarly(t, n.Home(i).GenesisFile())
	}
	n.StartAll()
	load := n.StartLoad(LoadOptions{})
	backup, archive := filepath.Join(t.TempDir(), "backup"), t.TempDir()
	n.backUp(who, backup)
	n.Until("there is a snapshot", func() error {
		if all, err := snapshot.List(n.Home(0).SnapshotsDir()); err != nil || len(all) == 0 {
			return errors.Join(errors.New("there is none"), err)
		}
		return nil
	})
	random := Random(t)
	home, start := string(n.Home(who)), n.validators[who].program
	deeds := []func(){
		func() { n.interrupted(random, who, "snapshot", "create", "--home", home) },
		func() {
			n.interrupted(random, who, "archive", "create", "--home", home, filepath.Join(archive, time.Now().Format("150405.000")))
		},
		func() { n.interrupted(random, who, "backup", "--home", home, backup) },
		func() {
			n.loseDisk(who)
			n.Replace(who, Build(t), "join")
			n.Start(who)
		},
		func() {
			n.loseDisk(who)
			n.interrupted(random, who, "restore", "--home", home, backup)
			if _, err := os.Stat(filepath.Join(n.Home(who).DataDir(), "blockstore.db")); err != nil {
				n.tally(0, "restore", "--home", home, backup)
			}
			n.Start(who)
		},
	}
	const few, kills = 5, 200
	// Run whole cycles, so that the last operation is a restore. The check below expects the voting pause
	// that a restore causes.
	rounds := Rounds(t, few, few, kills) / len(deeds) * len(deeds)
	for round := range rounds {
		deeds[round%len(deeds)]()
		time.Sleep(time.Duration(random.IntN(1000)) * time.Millisecond) // picks a random point in the operation
		n.Kill(who)
		n.Start(who)
		n.WaitCaughtUp(who)
		n.Replace(who, start...)
		load.WaitReceipts(10)
	}
	n.saysInLog(who, "voting has resumed")
	n.Stop(0) // the chain now needs the recovered validator's vote
	load.WaitReceipts(50)
	load.Stop()
	load.Verify(1, 2)
	n.VotedOnce()
	t.Logf("%d kills in %d blocks", rounds, n.Height())
}

// interrupted runs a command and kills it at a random moment, unless it has ended.
func (n *Network) interrupted(random *rand.Rand, i int, arguments ...string) {
	n.t.Helper()
	v := n.validators[i]
	p, err := launch(v.host, v.log+"-command", append([]string{Build(n.t)}, arguments...), nil)
	if err != nil {
		n.t.Fatal(err)
	}
	select {
	case <-p.done:
	case <-time.After(time.Duration(random.IntN(1500)) * time.Millisecond):
		_ = p.cmd.Process.Kill() // it may have ended meanwhile
		<-p.done
	}
}

// loseDisk kills a validator and removes its data.
func (n *Network) loseDisk(i int) {
	n.t.Helper()
	n.Kill(i)
	n.ReadVotes(i)
	if err := os.RemoveAll(n.Home(i).DataDir()); err != nil {
		n.t.Fatal(err)
	}
}

// forgetEarly edits a genesis file so that double-signing evidence expires within seconds, which allows early pruning.
func forgetEarly(t *testing.T, file string) {
	t.Helper()
	document, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	document = regexp.MustCompile(`"max_age_num_blocks": "\d+"`).ReplaceAll(document, []byte(`"max_age_num_blocks": "30"`))
	document = regexp.MustCompile(`"max_age_duration": "\d+"`).ReplaceAll(document, []byte(`"max_age_duration": "2000000000"`))
	if err := atomicfile.WriteFile(file, 0o644, document); err != nil {
		t.Fatal(err)
	}
}
