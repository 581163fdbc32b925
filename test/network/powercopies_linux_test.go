//go:build long

package network

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// copied is the index of the validator that is wiped, and then restored from validator 0's backup or snapshot. The chain
// has a quorum without it.
const copied = 1

// copyCuts tests power cuts during backups, archives, snapshots, joins and restores. The validator is running before and
// after each of these cases.
type copyCuts struct {
	*grid
	home, backup, archive string
	volume                *Disk          // contains the backup and the archive
	operations            map[string]int // the number of disk operations in each command's latest complete run
}

// A validator loses power during a snapshot, a join and a restore. The backup volume loses power while a backup or an
// archive is written. In each case, running the command again must be enough to recover.
func TestPowerCutsDuringBackupAndRestoreAreRecoverable(t *testing.T) {
	t.Parallel()
	n := New(t, 2, Options{Power: func(i int) uint64 { return []uint64{10_000_000, 1_000_000}[i] }, Config: func(i int, c *config.Config) {
		c.Snapshot.Interval, c.Consensus.TimeoutCommit = 2*time.Second, 100*time.Millisecond
		if i == copied {
			c.Storage.Keep, c.Storage.Archive = "20 blocks", "archive"
		}
	}})
	for _, i := range n.All() {
		forgetEarly(t, n.Home(i).GenesisFile())
	}
	random, dir := Random(t), t.TempDir()
	c := &copyCuts{
		grid: newGrid(n, random), volume: NewDisk(t, dir, random), operations: map[string]int{},
		home: string(n.Home(copied)), backup: filepath.Join(dir, "backup"), archive: filepath.Join(dir, "archive"),
	}
	n.StartAll()
	load := n.StartLoad(LoadOptions{To: []int{0}})
	steps := []func(Loss){c.cutSnapshot, c.cutBackup, c.cutArchive, c.cutRestore, c.cutJoin}
	rounds := Rounds(t, len(steps), len(steps), 100)
	for round := range rounds {
		t.Logf("step %d", round)
		steps[round%len(steps)](Losses[round%len(Losses)])
		c.waitVoting()
	}
	load.Stop()
	load.Verify(0)
	n.VotedOnce()
	n.tally(0, "archive", "verify", "--genesis", n.Home(0).GenesisFile(), filepath.Join(c.home, "archive"))
	t.Logf("%d power cuts, %d transfers in %d blocks", rounds, load.Receipts(), n.Height())
}

// interrupt cuts the power at a random point of a command.
func (c *copyCuts) interrupt(d *Disk, loss Loss, arguments ...string) {
	c.t.Helper()
	d.Run(c.random.IntN(max(20, c.operations[arguments[0]])), loss, nil, append([]string{Build(c.t)}, arguments...)...)
}

// complete runs a command, and cuts the power as soon as it exits.
func (c *copyCuts) complete(d *Disk, arguments ...string) {
	c.t.Helper()
	c.operations[arguments[0]] = d.Run(atExit, Discarded, nil, append([]string{Build(c.t)}, arguments...)...)
}

func (c *copyCuts) cutSnapshot(loss Loss) {
	c.tally(0, "snapshot", "create", "--home", c.home)
	p, err := launch(starts, c.home+"-command.log", []string{Build(c.t), "snapshot", "create", "--home", c.home}, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	c.cut(2*blockOperations, loss, copied)
	_ = p.cmd.Process.Kill() // it may have exited
	all, err := snapshot.List(c.Home(copied).SnapshotsDir())
	if err != nil || len(all) == 0 {
		c.t.Fatalf("no snapshot survived: %v", err)
	}
	for _, s := range all {
		c.tally(0, "snapshot", "verify", "--genesis", c.Home(0).GenesisFile(), s.Dir)
	}
	c.Start(copied)
}

func (c *copyCuts) cutBackup(loss Loss) {
	c.interrupt(c.volume, loss, "backup", "--home", string(c.Home(0)), c.backup)
	if c.operations["backup"] > 0 {
		c.tally(0, "restore", "--check", c.backup)
	}
	c.complete(c.volume, "backup", "--home", string(c.Home(0)), c.backup)
	c.tally(0, "restore", "--check", c.backup)
}

func (c *copyCuts) cutArchive(loss Loss) {
	c.interrupt(c.volume, loss, "archive", "create", "--home", string(c.Home(0)), c.archive)
	c.complete(c.volume, "archive", "create", "--home", string(c.Home(0)), c.archive)
	c.tally(0, "archive", "verify", "--genesis", c.Home(0).GenesisFile(), c.archive)
}

// loseData durably removes the validator's data directory.
func (c *copyCuts) loseData() {
	c.loseDisk(copied)
	if err := atomicfile.SyncDir(c.home); err != nil {
		c.t.Fatal(err)
	}
	c.disks[copied].restorePower(Discarded)
}

func (c *copyCuts) cutRestore(loss Loss) {
	d, restore := c.disks[copied], []string{"restore", "--home", c.home, c.backup}
	if c.operations["restore"] == 0 {
		c.loseData()
		c.complete(d, restore...)
	}
	c.loseData()
	c.interrupt(d, loss, restore...)
	p, _ := d.run(atExit, Discarded, nil, append([]string{Build(c.t)}, restore...))
	if p.code != 0 && !strings.Contains(p.output(), "already has a chain") {
		c.t.Fatalf("the second restore exited with code %d: %s", p.code, p.output())
	}
	c.Start(copied)
	c.saysInLog(copied, "voting has resumed")
}

func (c *copyCuts) cutJoin(loss Loss) {
	d := c.disks[copied]
	if c.operations["join"] == 0 {
		c.tally(0, "snapshot", "create", "--home", string(c.Home(0)))
		c.loseData()
		c.operations["join"] = d.Measure("node started", nil, Build(c.t), "join", "--home", c.home)
	}
	c.loseData()
	c.interrupt(d, loss, "join", "--home", c.home)
	c.Replace(copied, Build(c.t), "join")
	c.Start(copied)
	c.Replace(copied, Build(c.t), "start")
}
