//go:build long

package network

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// wrongClock names the fault that must cause a clock warning.
const wrongClock = "one clock wrong by 10 to 50 s"

// machineFaults are clock and disk faults of one validator. Only the long runs of scripts/campaign include them.
var machineFaults = []fault{
	{wrongClock, func(n *Network, load *Load, who []int, long time.Duration) {
		ahead := 10*time.Second + long
		if who[0] < who[1] {
			ahead = -ahead
		}
		n.restart(who[0], []string{buildWrongClock(n.t), "start"}, clockAhead(ahead))
		n.waitClockNamed(who[0])
		load.WaitReceipts(meanwhile)
		n.restart(who[0], []string{Build(n.t), "start"})
	}},
	{"one disk that takes 100 to 500 ms to sync", func(n *Network, load *Load, who []int, long time.Duration) {
		slow := fmt.Sprintf("inject=fsync,fdatasync:delay_enter=%dms", (100*time.Millisecond + long/100).Milliseconds())
		n.restart(who[0], []string{"strace", "-D", "-f", "--seccomp-bpf", "-o", "/dev/null", "-e", slow, Build(n.t), "start"})
		n.WaitHeight(who[0], 1)
		load.WaitReceipts(meanwhile)
		n.restart(who[0], []string{Build(n.t), "start"})
	}},
	{"one disk full", fillDisk},
}

// restart restarts validator i with another command line.
func (n *Network) restart(i int, program []string, env ...string) {
	n.t.Helper()
	n.Stop(i)
	n.Replace(i, program...)
	n.Start(i, env...)
}

// diskSize is several times a validator's disk use in one test, most of which is preallocated. A validator keeps 5%
// of its disk free.
const diskSize = 1 << 30

// fillDisk moves a validator's data to a small disk, and fills that disk almost or completely. The validator must
// exit with the reason. Its data is then moved back.
//
// The disk is in memory and mounted only on the validator's host, so it disappears however the test ends.
func fillDisk(n *Network, load *Load, who []int, long time.Duration) {
	n.t.Helper()
	v := n.validators[who[0]]
	data, disk := v.home.DataDir(), v.home.DataDir()+"-disk"
	run := func(script string) {
		n.t.Helper()
		n.inside(v.host, fmt.Sprintf("set -e; data=%s disk=%s; %s", data, disk, script), "sh")
	}
	n.Stop(v.index)
	run(fmt.Sprint("mkdir $disk; mount -t tmpfs -o size=", diskSize, " disk $disk; cp -a $data/. $disk; mount --bind $disk $data"))
	n.Start(v.index)
	n.WaitCaughtUp(v.index)
	left := int64(diskSize / 20 * max(0, long.Seconds()/20-1)) // the free bytes to leave; zero in half of the runs
	n.Until(fmt.Sprintf("%s stops with %d bytes left on its disk", v.name(), left), func() error {
		if err := v.host.do(func() error { return leaveFree(disk, left) }); err != nil {
			n.t.Fatal(err)
		}
		return v.process.Load().running()
	})
	if code, log := n.WaitExit(v.index); code != 1 || !strings.Contains(log, "free some space or move the directory to a larger disk") {
		n.t.Fatalf("with %d bytes left on its disk %s ended with exit code %d:\n%s", left, v.name(), code, lastLines(log, shownLines))
	}
	load.WaitReceipts(meanwhile)
	run("rm $disk/ballast; umount $data; rm -r $data; cp -a $disk $data; umount $disk; rmdir $disk")
	n.Start(v.index)
}

// leaveFree grows a file until its disk has at most the given number of free bytes.
func leaveFree(disk string, left int64) error {
	ballast, err := os.OpenFile(filepath.Join(disk, "ballast"), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer ballast.Close()
	var now syscall.Statfs_t
	if err := syscall.Statfs(disk, &now); err != nil {
		return err
	}
	size, err := ballast.Seek(0, io.SeekEnd)
	if more := int64(now.Bavail)*now.Bsize - left; err == nil && more > 0 {
		err = syscall.Fallocate(int(ballast.Fd()), 0, size, more)
	}
	if errors.Is(err, syscall.ENOSPC) { // the validator used the space first
		return nil
	}
	return err
}
