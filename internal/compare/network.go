package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client/awake"
)

// patience limits every wait for the network.
const patience = 5 * time.Minute

// network is a devnet of one build. It uses only commands and endpoints that every release has.
type network struct {
	binary, dir string
	pprof       bool
	processes   []*exec.Cmd

	// From the devnet's description.
	RPC, Metrics []string
	Explorer     string
}

// start starts a devnet. If `separate` is true, it then restarts each validator as a separate process.
func (n *network) start(ctx context.Context, validators, port int, separate bool) error {
	args := []string{"devnet", "--json", "--dir", n.dir, "--validators", strconv.Itoa(validators), "--base-port", strconv.Itoa(port), "--log-level", "error"}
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
	if err := n.stop(); err != nil {
		return err
	}
	for i := range validators {
		if _, err := n.spawn(ctx, "start", "--home", filepath.Join(n.dir, "node"+strconv.Itoa(i))); err != nil {
			return err
		}
	}
	for i := range validators {
		if err := await(ctx, func() error { return get(ctx, n.monitor(i)+"/readyz", io.Discard) }); err != nil {
			return err
		}
	}
	return nil
}

// spawn starts the binary and returns its standard output.
func (n *network) spawn(ctx context.Context, args ...string) (io.Reader, error) {
	c := exec.CommandContext(ctx, n.binary, args...)
	c.Env, c.Stderr = append(os.Environ(), "TALLY_LOG_LEVEL=error"), os.Stderr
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
	for _, c := range n.processes {
		_ = c.Process.Signal(os.Interrupt) // Wait reports a process that has already ended
	}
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

// awaitExplorer waits until the explorer has indexed a height.
func (n *network) awaitExplorer(ctx context.Context, want uint64) error {
	return await(ctx, func() error {
		have, err := height(ctx, n.Explorer+"/api/v1/status")
		if err == nil && have < want {
			err = fmt.Errorf("the explorer is at block %d of %d", have, want)
		}
		return err
	})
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

// await polls until the condition returns nil.
func await(ctx context.Context, condition func() error) error {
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
