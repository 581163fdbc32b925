package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/awake"
)

const (
	// A wait fails after a period of length patience in which the nodes wrote less than progressBytes.
	patience      = 10 * time.Minute
	progressBytes = 100 << 20
	// The nodes are idle after idleSeconds consecutive quiet seconds. The explorer starts its deferred work about two
	// seconds after the last transfer.
	idleSeconds = 4
	// In a quiet second, the nodes use at most this much for each validator and for the explorer.
	quietCPU   = 40 * time.Millisecond
	quietBytes = 512 << 10
)

// network is a devnet of one build. It uses only commands and endpoints that every release has.
type network struct {
	binary, dir string
	protocol    string
	pprof       bool
	noExplorer  bool
	env         []string // additional settings
	processes   []*exec.Cmd

	// From the devnet's description.
	RPC, Metrics []string
	Explorer     string
}

// start starts a devnet. If `separate` is true, it then restarts each validator as a separate process.
func (n *network) start(ctx context.Context, validators, port int, separate bool) error {
	args := []string{"devnet", "--json", "--dir", n.dir, "--validators", strconv.Itoa(validators), "--base-port", strconv.Itoa(port), "--log-level", "error"}
	if help, _ := n.tally(ctx, "", "devnet", "--help"); strings.Contains(string(help), "or latest") {
		args = append(args, "--protocol", cmp.Or(n.protocol, "latest")) // a failing binary is reported below
	}
	if n.pprof {
		args = append(args, "--pprof")
	}
	out, err := n.spawn(ctx, args...)
	if err != nil {
		return err
	}
	if err := json.NewDecoder(out).Decode(n); err != nil {
		return fmt.Errorf("the devnet did not start: %w", err)
	}
	if !separate {
		return nil
	}
	defaults := config.Default() // a devnet's validators get less memory
	n.env = append(n.env,
		fmt.Sprint("TALLY_STATE_CACHE_BYTES=", defaults.State.CacheBytes),
		fmt.Sprint("TALLY_STATE_BUFFER_BYTES=", defaults.State.BufferBytes),
	)
	if n.noExplorer {
		n.env = append(n.env, "TALLY_EXPLORER_LISTEN=")
	}
	return n.restart(ctx)
}

func (n *network) home(validator int) string {
	return filepath.Join(n.dir, "node"+strconv.Itoa(validator))
}

// restart stops the network, starts each validator as a separate process, and waits until all are ready.
func (n *network) restart(ctx context.Context) error {
	if err := n.stop(); err != nil {
		return err
	}
	for i := range n.Metrics {
		if _, err := n.spawn(ctx, "start", "--home", n.home(i)); err != nil {
			return err
		}
	}
	for i := range n.Metrics {
		if err := n.await(ctx, func() error { return get(ctx, n.monitor(i)+"/readyz", io.Discard) }); err != nil {
			return err
		}
	}
	return nil
}

// command prepares a command whose keys and journals are in the network's directory.
func (n *network) command(ctx context.Context, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, n.binary, args...)
	// The user's own settings could name a real node or key.
	inherited := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "TALLY_") })
	c.Env = slices.Concat(inherited, []string{"HOME=" + n.dir, "TALLY_LOG_LEVEL=error", "TALLY_PASSPHRASE=benchmark"}, n.env)
	return c
}

// tally runs a command with the given standard input, and returns its standard output.
func (n *network) tally(ctx context.Context, input string, args ...string) ([]byte, error) {
	c := n.command(ctx, args...)
	c.Stdin = strings.NewReader(input)
	out, err := c.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("tally %s: %w: %s", strings.Join(args, " "), err, exit.Stderr)
	}
	return out, err
}

// throttle suspends the nodes for 20 of every 30 ms, as a CPU quota would, until the returned function is called.
func (n *network) throttle() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for awake.Sleep(ctx, 10*time.Millisecond) {
			n.signal(syscall.SIGSTOP)
			time.Sleep(20 * time.Millisecond)
			n.signal(syscall.SIGCONT)
		}
	}()
	return func() { cancel(); <-done }
}

func (n *network) signal(s os.Signal) {
	for _, c := range n.processes {
		_ = c.Process.Signal(s) // Wait reports a process that has already ended
	}
}

// spawn starts the binary and returns its standard output.
func (n *network) spawn(ctx context.Context, args ...string) (io.Reader, error) {
	c := n.command(ctx, args...)
	c.Stderr = os.Stderr
	out, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		return nil, err
	}
	n.processes = append(n.processes, c)
	return out, nil
}

// stop stops all processes.
func (n *network) stop() (err error) {
	n.signal(os.Interrupt)
	for _, c := range n.processes {
		err = errors.Join(err, c.Wait())
	}
	n.processes = nil
	return err
}

// killLast kills the last of the separate validators.
func (n *network) killLast() {
	last := n.processes[len(n.processes)-1]
	n.processes = n.processes[:len(n.processes)-1]
	n.RPC = n.RPC[:len(n.processes)]
	_, _ = last.Process.Kill(), last.Wait()
}

func (n *network) usage() (u usage, err error) {
	for _, c := range n.processes {
		err = errors.Join(err, u.add(c.Process.Pid))
	}
	return u, err
}

// monitor returns the URL of a validator's monitoring server.
func (n *network) monitor(validator int) string {
	return strings.TrimSuffix(n.Metrics[validator], "/metrics")
}

// height returns the height of the explorer's node.
func (n *network) height(ctx context.Context) (uint64, error) {
	return height(ctx, n.monitor(0)+"/healthz")
}

// awaitExplorer waits until the explorer has indexed the highest block that a running validator has now, and returns
// its height. Without an explorer, it returns that height at once.
func (n *network) awaitExplorer(ctx context.Context) (want uint64, err error) {
	for i := range n.RPC {
		h, err := height(ctx, n.monitor(i)+"/healthz")
		if err != nil {
			return 0, err
		}
		want = max(want, h)
	}
	if n.noExplorer {
		return want, nil
	}
	return want, n.await(ctx, func() error {
		have, err := height(ctx, n.Explorer+"/api/v1/status")
		if err == nil && have < want {
			err = fmt.Errorf("the explorer is at block %d of %d", have, want)
		}
		return err
	})
}

// awaitIdle waits until the nodes have finished their compactions and other deferred work, and returns their usage.
func (n *network) awaitIdle(ctx context.Context) (u usage, err error) {
	if u, err = n.usage(); err != nil {
		return u, err
	}
	quiet, parts := 0, len(n.RPC)+1
	var usageErr error
	err = n.await(ctx, func() error {
		before := u
		awake.Sleep(ctx, time.Second)
		u, usageErr = n.usage()
		quiet++
		if u.cpu-before.cpu > quietCPU*time.Duration(parts) || u.written-before.written > quietBytes*uint64(parts) {
			quiet = 0
		}
		if quiet < idleSeconds && usageErr == nil { // a node that has exited ends the wait
			return errors.New("the nodes are still busy without a load")
		}
		return nil
	})
	return u, errors.Join(err, usageErr)
}

// profile starts a CPU profile of the first process, and returns a function that waits for it.
func (n *network) profile(ctx context.Context, dir, name string) (wait func() error) {
	done := make(chan error, 1)
	go func() {
		file, err := os.Create(filepath.Join(dir, name+".pprof"))
		if err == nil {
			err = errors.Join(get(ctx, n.monitor(0)+"/debug/pprof/profile?seconds=10", file), file.Close())
		}
		done <- err
	}()
	return func() error { return <-done }
}

// await polls until the condition returns nil, for as long as the nodes make progress. Progress is measured in bytes
// written, because the explorer's height does not change during a large commit or deferred work.
func (n *network) await(ctx context.Context, condition func() error) error {
	for {
		before, err := n.usage()
		if err != nil {
			return err
		}
		if err = poll(ctx, condition); err == nil || ctx.Err() != nil {
			return err
		}
		if after, usageErr := n.usage(); usageErr != nil || after.written-before.written < progressBytes {
			return errors.Join(err, usageErr)
		}
	}
}

// poll calls the condition until it returns nil, for at most patience.
func poll(ctx context.Context, condition func() error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		if err := condition(); err == nil || !awake.Sleep(ctx, 20*time.Millisecond) {
			return err
		}
	}
}

// height returns the field of that name in a JSON document.
func height(ctx context.Context, url string) (uint64, error) {
	var body strings.Builder
	if err := get(ctx, url, &body); err != nil {
		return 0, err
	}
	var status struct{ Height *uint64 }
	if err := json.Unmarshal([]byte(body.String()), &status); err != nil || status.Height == nil {
		return 0, fmt.Errorf("GET %s: the response has no height: %.200s", url, body.String())
	}
	return *status.Height, nil
}

func get(ctx context.Context, url string, to io.Writer) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s: %s", url, response.Status)
	}
	_, err = io.Copy(to, response.Body)
	return err
}
