package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// The secrets of the nodes' API keys.
const (
	unbound = "unbound"
	bound   = "bound" // to the first two customers
)

// call is a JSON-RPC call with an API key.
type call struct{ key, method, params string }

func newCall(key, method, format string, values ...any) call {
	return call{key, method, fmt.Sprintf(format, values...)}
}

// node is one build's process. It listens on three consecutive ports.
type node struct {
	binary, home string
	port         int
	process      *exec.Cmd
	exited       <-chan struct{}
}

func (n *node) keysFile() string { return filepath.Join(n.home, "apikeys.toml") }

func (n *node) writeKeys() error {
	const entry = "[[key]]\nname = %q\nsha256 = %q\nscopes = [\"read\"]\n"
	text := fmt.Appendf(nil, entry+entry+"accounts = [%q, %q]\nmax_connections = 1000000\nmax_subscriptions = 1000000\n",
		unbound, apikey.HashOf(unbound), bound, apikey.HashOf(bound), customerKey(0).Address(), customerKey(1).Address())
	return os.WriteFile(n.keysFile(), text, 0o600)
}

// start starts the node, and waits until it serves a height.
func (n *node) start(ctx context.Context, height int64) error {
	c := exec.CommandContext(ctx, n.binary, "start", "--home", n.home)
	c.Env = []string{"HOME=" + n.home, "TALLY_LOG_LEVEL=error", "TALLY_SNAPSHOT_INTERVAL=0s", "TALLY_METRICS_PPROF=true", "TALLY_RPC_KEYS_FILE=" + n.keysFile()}
	for i, server := range []string{"RPC", "P2P", "METRICS"} {
		c.Env = append(c.Env, fmt.Sprintf("TALLY_%s_LISTEN=127.0.0.1:%d", server, n.port+i))
	}
	c.Stderr = os.Stderr
	if err := c.Start(); err != nil {
		return err
	}
	running, exited := context.WithCancel(context.Background())
	n.process, n.exited = c, running.Done()
	go func() {
		_ = c.Wait() // the node prints its own error
		exited()
	}()
	for awake.Sleep(running, 100*time.Millisecond) {
		if answer, _ := n.ask(ctx, newCall(unbound, "ledger_getBlock", "%d", height)); succeeded(answer) {
			return nil
		}
	}
	return fmt.Errorf("%s exited before it served block %d", n.binary, height)
}

func (n *node) stop() {
	if n.process != nil {
		_ = n.process.Process.Signal(os.Interrupt) // fails only if it has exited
		<-n.exited
	}
}

// ask returns the whole response to a call.
func (n *node) ask(ctx context.Context, c call) ([]byte, error) {
	body := fmt.Sprintf(`{"jsonrpc":"2.0","id":1,"method":%q,"params":[%s]}`, c.method, c.params)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, fmt.Sprintf("http://127.0.0.1:%d/key/%s", n.port, c.key), strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Accept-Encoding", "identity")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(response.Body)
}

func succeeded(answer []byte) bool {
	return bytes.HasPrefix(answer, []byte(`{"jsonrpc":"2.0","id":1,"result":`))
}

// cost makes calls that must succeed, and returns the CPU time that the node used meanwhile.
func (n *node) cost(ctx context.Context, calls []call) (time.Duration, error) {
	clock := int32(^n.process.Process.Pid<<3 | 2) // as clock_getcpuclockid(3) computes it
	var began, ended unix.Timespec
	if err := unix.ClockGettime(clock, &began); err != nil {
		return 0, err
	}
	for _, c := range calls {
		if answer, err := n.ask(ctx, c); err != nil || !succeeded(answer) {
			return 0, errors.Join(err, fmt.Errorf("%s: %v: %.300s", n.binary, c, answer))
		}
	}
	err := unix.ClockGettime(clock, &ended)
	return time.Duration(ended.Nano() - began.Nano()), err
}

// peakMemory returns the most memory that the node has used, with its unit.
func (n *node) peakMemory() (string, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.process.Process.Pid))
	_, line, _ := strings.Cut(string(status), "VmHWM:")
	line, _, _ = strings.Cut(line, "\n")
	return strings.TrimSpace(line), err
}
