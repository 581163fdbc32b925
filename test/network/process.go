package network

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// validator is a home directory and its process, if any.
type validator struct {
	index             int
	label             string // replaces the default name
	home              nodehome.Dir
	program           []string
	log               string // the file for its stdout and stderr
	host              *thread
	power             int64  // in the genesis document
	moves             int    // number of address changes
	listen            string // its P2P listen address
	p2p, rpc, metrics string // p2p is the address that peers dial
	identity          nodehome.Identity
	client            *Client
	process           atomic.Pointer[process] // the latest process; nil before the first start
}

func (v *validator) name() string { return cmp.Or(v.label, fmt.Sprint("validator", v.index)) }

// process is a started process.
type process struct {
	cmd  *exec.Cmd
	log  string        // the file for its stdout and stderr
	from int64         // the offset of its output in that file
	done chan struct{} // closed when it exits
	code int           // its exit code, or -1 if killed; valid once done is closed
}

func (p *process) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// running returns an error until the process exits, for use with Until.
func (p *process) running() error {
	if !p.ended() {
		return errors.New("still running")
	}
	return nil
}

// Start starts the stopped validator i, with additional "NAME=value" variables. It does not wait.
func (n *Network) Start(i int, env ...string) {
	n.t.Helper()
	v := n.validators[i]
	if n.Running(i) {
		n.t.Fatalf("start %s: already running", v.name())
	}
	p, err := launch(v.host, v.log, append(slices.Clone(v.program), "--home", string(v.home)), env)
	if err != nil {
		n.t.Fatalf("start %s: %v", v.name(), err)
	}
	v.process.Store(p)
}

// Replace sets the command line for the next start of validator i, like Options.Program.
func (n *Network) Replace(i int, program ...string) { n.validators[i].program = program }

// launch starts a process on a host, and appends its output to a file.
func launch(host *thread, log string, command, env []string) (*process, error) {
	out, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer out.Close() // the process has its own descriptor
	info, err := out.Stat()
	if err != nil {
		return nil, err
	}
	p := &process{cmd: exec.Command(command[0], command[1:]...), log: log, from: info.Size(), done: make(chan struct{})}
	p.cmd.Stdout, p.cmd.Stderr = out, out
	p.cmd.Env = append(cleanEnvironment(), env...)
	dieWithParent(p.cmd)
	if err := host.do(p.cmd.Start); err != nil {
		return nil, err
	}
	go func() {
		defer close(p.done)
		p.cmd.Wait() // the result is in ProcessState
		p.code = p.cmd.ProcessState.ExitCode()
	}()
	return p, nil
}

// cleanEnvironment returns the environment without the variables that affect a validator.
func cleanEnvironment() []string {
	return slices.DeleteFunc(os.Environ(), func(s string) bool {
		return strings.HasPrefix(s, "TALLY_") || strings.HasPrefix(s, "FAIL_TEST_INDEX=")
	})
}

// Running reports whether validator i is running. It may be called from any goroutine.
func (n *Network) Running(i int) bool {
	p := n.validators[i].process.Load()
	return p != nil && !p.ended()
}

// Kill sends SIGKILL to all the given validators that are running, and waits for them to exit.
func (n *Network) Kill(validators ...int) {
	n.t.Helper()
	for _, i := range validators {
		if p := n.validators[i].process.Load(); p != nil && !p.ended() {
			if err := p.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
				n.t.Fatalf("kill %s: %v", n.validators[i].name(), err)
			}
		}
	}
	for _, i := range validators {
		if p := n.validators[i].process.Load(); p != nil {
			<-p.done
		}
	}
}

// Stop sends SIGINT to validator i, and fails the test if the validator exits with an error. A shutdown timeout
// is harmless and happens on slow machines, so in that case Stop only returns false.
func (n *Network) Stop(i int) (clean bool) {
	n.t.Helper()
	v := n.validators[i]
	p := v.process.Load()
	if p == nil || p.ended() {
		n.t.Fatalf("stop %s: not running", v.name())
	}
	if err := p.cmd.Process.Signal(syscall.SIGINT); err != nil {
		n.t.Fatalf("stop %s: %v", v.name(), err)
	}
	n.Until(v.name()+" has stopped", p.running)
	if log := n.Log(i); p.code != 0 && !strings.Contains(log, "stop the node: "+context.DeadlineExceeded.Error()) {
		n.t.Fatalf("%s stopped with exit code %d:\n%s", v.name(), p.code, lastLines(log, shownLines))
	}
	return p.code == 0
}

// WaitExit waits for validator i to exit, and returns its exit code and its log since the last start.
func (n *Network) WaitExit(i int) (code int, log string) {
	n.t.Helper()
	p := n.validators[i].process.Load()
	n.Until(n.validators[i].name()+" has exited", p.running)
	return p.code, n.Log(i)
}

// Log returns the output of validator i since its last start.
func (n *Network) Log(i int) string {
	n.t.Helper()
	v := n.validators[i]
	data, err := os.ReadFile(v.log)
	if err != nil {
		n.t.Fatalf("read the log of %s: %v", v.name(), err)
	}
	if p := v.process.Load(); p != nil {
		data = data[min(p.from, int64(len(data))):]
	}
	return string(data)
}

// FullLog returns the output of validator i across all starts.
func (n *Network) FullLog(i int) string {
	n.t.Helper()
	data, err := os.ReadFile(n.validators[i].log)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		n.t.Fatalf("read the log of %s: %v", n.validators[i].name(), err)
	}
	return string(data)
}

// Home returns the directory of validator i.
func (n *Network) Home(i int) nodehome.Dir { return n.validators[i].home }

// Identity returns the node ID and keys of validator i.
func (n *Network) Identity(i int) nodehome.Identity { return n.validators[i].identity }

// All lists the indexes of all validators.
func (n *Network) All() []int {
	all := make([]int, len(n.validators))
	for i := range all {
		all[i] = i
	}
	return all
}

// shownLines is the number of lines that a failed test prints from each log.
const shownLines = 40

// cleanUp kills all validators, and prints their logs if the test failed.
func (n *Network) cleanUp() {
	n.Kill(n.All()...)
	for i, v := range n.validators {
		v.client.Close()
		if n.t.Failed() {
			n.t.Logf("the end of the log of %s:\n%s", v.name(), lastLines(n.FullLog(i), shownLines))
		}
	}
}

// lastLines returns the last count lines of a text.
func lastLines(text string, count int) string {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	return strings.Join(lines[max(0, len(lines)-count):], "\n")
}
