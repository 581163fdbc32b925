package network

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"
)

const powerFS = "github.com/tallystick/tallystick/test/network/powerfs"

// Loss selects what a power cut does to unsynced data.
type Loss string

// The kinds of loss, which the powerfs command specifies.
const (
	Discarded Loss = "discarded"
	Torn      Loss = "torn"
	Reordered Loss = "reordered"
)

// Losses lists all kinds of loss.
var Losses = []Loss{Discarded, Torn, Reordered}

// Disk is a directory with its own file system, whose power can be cut.
type Disk struct {
	t      testing.TB
	dir    string
	random *rand.Rand

	server     *exec.Cmd
	commands   io.WriteCloser
	off        chan struct{} // closed when the power is off
	operations int           // the number of changes and syncs since mounting; valid once off is closed
}

// NewDisk mounts a file system over an existing directory, whose current content counts as durable. It needs root
// access and FUSE. Without them, the test is skipped, or fails in a campaign.
func NewDisk(t testing.TB, dir string, random *rand.Rand) *Disk {
	t.Helper()
	if _, err := os.Stat("/dev/fuse"); err != nil || os.Geteuid() != 0 {
		if InCampaign() {
			t.Fatal("power cuts require root and /dev/fuse")
		}
		t.Skip("power cuts require root and /dev/fuse")
	}
	d := &Disk{t: t, dir: dir, random: random}
	d.mount()
	t.Cleanup(func() {
		d.commands.Close()
		_ = d.server.Wait() // a remaining mount fails the removal of the test's directory
	})
	return d
}

func (d *Disk) mount() {
	d.t.Helper()
	d.server = exec.Command(build(d.t, powerFS), d.dir)
	d.server.Stderr = os.Stderr
	in, inErr := d.server.StdinPipe()
	out, outErr := d.server.StdoutPipe()
	if err := errors.Join(inErr, outErr, d.server.Start()); err != nil {
		d.t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	if !lines.Scan() {
		d.t.Fatalf("mount %s: %v", d.dir, d.server.Wait())
	}
	d.commands, d.off = in, make(chan struct{})
	go func() {
		lines.Scan()
		d.operations, _ = strconv.Atoi(lines.Text()) // restorePower reports a failed server
		close(d.off)
	}()
}

func (d *Disk) send(command ...any) {
	d.t.Helper()
	if _, err := fmt.Fprintln(d.commands, command...); err != nil {
		d.t.Fatalf("control the disk %s: %v", d.dir, err)
	}
}

// cutAfter lets the given number of changes and syncs succeed, and cuts the power at the next one. It does not wait.
func (d *Disk) cutAfter(operations int) { d.send("cut", operations) }

// cutAfterWriting is like cutAfter, but starts to count once some bytes have been written to the files that match a pattern.
func (d *Disk) cutAfterWriting(files string, bytes, operations int) {
	d.send("after", bytes, operations, files)
}

// isOff reports whether the power has been cut.
func (d *Disk) isOff() bool {
	select {
	case <-d.off:
		return true
	default:
		return false
	}
}

// cut cuts the power now, and kills the processes that use the disk.
func (d *Disk) cut(users ...*process) {
	d.send("cut", -1)
	<-d.off
	for _, p := range users {
		_ = p.cmd.Process.Kill() // it may have exited
	}
}

// restorePower cuts the power if it is still on, and mounts the data that survived. It returns the number of changes
// and syncs between the previous mount and the cut.
func (d *Disk) restorePower(loss Loss, users ...*process) (operations int) {
	d.t.Helper()
	d.cut(users...)
	d.send("save", loss, d.random.Uint64())
	if err := d.server.Wait(); err != nil {
		d.t.Fatalf("save the disk %s: %v", d.dir, err)
	}
	for _, p := range users {
		<-p.done // a process cannot exit until the server has released its blocked calls
	}
	// Until it exits, a killed process can still finish a system call in the directory that the mount covered.
	if err := errors.Join(os.RemoveAll(d.dir), os.Rename(d.dir+".saved", d.dir)); err != nil {
		d.t.Fatalf("replace the content of the disk %s: %v", d.dir, err)
	}
	operations = d.operations
	d.mount()
	return operations
}

// waitCut waits until the power is off or the process exits.
func (d *Disk) waitCut(p *process) {
	d.t.Helper()
	select {
	case <-d.off:
	case <-p.done:
	case <-time.After(stallTimeout):
		d.t.Fatalf("%s has stopped writing:\n%s", p.cmd, lastLines(p.output(), shownLines))
	}
}

// Run runs a command, and cuts the power when the command has made `limit` changes and syncs, or has exited. It
// returns their number. A command that fails ends the test.
func (d *Disk) Run(limit int, loss Loss, env []string, command ...string) (operations int) {
	d.t.Helper()
	p, operations := d.run(limit, loss, env, command)
	if p.code > 0 {
		d.t.Fatalf("%s exited with code %d:\n%s", p.cmd, p.code, lastLines(p.output(), shownLines))
	}
	return operations
}

// run is like Run, but returns the ended process instead of checking it.
func (d *Disk) run(limit int, loss Loss, env, command []string) (p *process, operations int) {
	d.t.Helper()
	d.cutAfter(limit)
	p, err := launch(starts, d.dir+"-command.log", command, env)
	if err != nil {
		d.t.Fatal(err)
	}
	d.waitCut(p)
	return p, d.restorePower(loss, p)
}

// output returns the text that the process has printed.
func (p *process) output() string {
	data, err := os.ReadFile(p.log)
	if err != nil {
		return err.Error()
	}
	return string(data[p.from:])
}

// Measure starts a command, and returns the number of changes and syncs that it makes until it prints a text. It then
// cuts the power.
func (d *Disk) Measure(text string, env []string, command ...string) (operations int) {
	d.t.Helper()
	p, err := launch(starts, d.dir+"-command.log", command, env)
	if err != nil {
		d.t.Fatal(err)
	}
	for deadline := time.Now().Add(stallTimeout); !strings.Contains(p.output(), text); time.Sleep(pollInterval) {
		if p.ended() || time.Now().After(deadline) {
			d.t.Fatalf("%s did not print %q:\n%s", p.cmd, text, lastLines(p.output(), shownLines))
		}
	}
	return d.restorePower(Discarded, p)
}
