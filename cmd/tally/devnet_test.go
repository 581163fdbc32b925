//go:build long

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/explorer/remote"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/layout"
)

// startDevnet runs an in-process devnet of one validator in dir until the test ends, and returns its RPC address.
func startDevnet(t *testing.T, dir string, more ...string) string {
	t.Helper()
	reader, writer := io.Pipe()
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan int, 1)
	arguments := []string{
		"devnet", "--json", "--validators", "1", "--dir", dir,
		"--base-port", strconv.Itoa(devnettest.FreePorts(t, 1)), "--log-level", "error",
	}
	arguments = append(arguments, more...)
	go func() {
		done <- execute(ctx, arguments, writer, t.Output())
		_ = writer.Close()
	}()
	t.Cleanup(func() {
		stop()
		go func() { _, _ = io.Copy(io.Discard, reader) }()
		if code := <-done; code != exitOK {
			t.Errorf("the devnet ended with exit code %d", code)
		}
	})
	line, err := bufio.NewReader(reader).ReadBytes('\n')
	if err != nil {
		t.Fatalf("the devnet said nothing: %v", err)
	}
	var ready struct{ RPC []string }
	if err := json.Unmarshal(line, &ready); err != nil || len(ready.RPC) != 1 {
		t.Fatalf("%s: %v", line, err)
	}
	return ready.RPC[0]
}

func sourceAt(t *testing.T, url string) *remote.Source {
	t.Helper()
	node, err := client.Dial(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(node.Close)
	return remote.New(node)
}

// listenToBlocks subscribes to blocks as an explorer does. The returned function checks that every block since then was
// announced through the subscription, without polling.
func listenToBlocks(t *testing.T, url string) (check func()) {
	listening, cancel := context.WithCancel(t.Context())
	s := sourceAt(t, url)
	ended := make(chan struct{})
	go func() { defer close(ended); s.Listen(listening) }()
	first, news := s.Heard()
	if first == 0 {
		<-news
		first, _ = s.Heard()
	}
	return func() {
		defer func() { cancel(); <-ended }()
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		top, err := sourceAt(t, url).Height(ctx)
		if err != nil || top <= first {
			t.Fatalf("no block came after %d: %d, %v", first, top, err)
		}
		for head := first; head < top; head, _ = s.Heard() {
			if err := s.WaitHeight(ctx, top); err != nil { // WaitHeight can return nil early, hence the loop
				t.Fatalf("of %d blocks %d were announced: %v", top, head, err)
			}
		}
	}
}

// The scripts, the receipt proof test and an explorer's subscription share one real node. Each script uses separate
// accounts.
func TestCommandsWorkAgainstARunningNode(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "devnet")
	url := startDevnet(t, dir, "--protocol", "1") // protocol.txtar needs a network that lacks the later operations
	gateway := startGateway(t, url)
	explorerHears := listenToBlocks(t, url)
	defer explorerHears()
	t.Run("receipt", func(t *testing.T) { testReceipt(t, dir, url) })
	t.Run("scripts", func(t *testing.T) {
		testscript.Run(t, testscript.Params{
			Dir:                 "testdata/node",
			RequireExplicitExec: true,
			RequireUniqueNames:  true,
			Cmds:                map[string]func(*testscript.TestScript, bool, []string){"exits": exits, "capture": capture},
			Setup: func(e *testscript.Env) error {
				e.Setenv("HOME", e.WorkDir)
				e.Setenv("RPC", url)
				e.Setenv("GATEWAY", gateway)
				e.Setenv("NODE", filepath.Join(dir, "node0"))
				e.Setenv("TALLY_PASSPHRASE", "x")
				return nil
			},
		})
	})
}

// The test uses CLI commands to schedule an upgrade to an unsupported protocol version, which halts the devnet.
func TestHaltedDevnetResumesAfterSkippingAnUnsupportedUpgrade(t *testing.T) {
	t.Setenv("TALLY_PASSPHRASE", "x")
	t.Setenv("HOME", t.TempDir())
	dir := filepath.Join(t.TempDir(), "devnet")
	member := t.TempDir()
	payer := t.TempDir()
	words := filepath.Join(t.TempDir(), "words")
	if err := os.WriteFile(words, []byte(layout.Mnemonic), 0o600); err != nil {
		t.Fatal(err)
	}
	runs(t, exitOK, "key", "import", "--light", "--keys", member, "--index", "100", words) // the only member's admin key
	runs(t, exitOK, "key", "import", "--light", "--keys", payer, "--index", "0", words)
	pay := []string{"transfer", "--keys", payer, "--to", "0x70997970C51812dc3A010C7d01b50e0d17dc79C8", "--asset", "USD", "--amount", "1", "--yes", "--rpc"}

	var height uint64
	t.Run("stands", func(t *testing.T) {
		url := startDevnet(t, dir)
		c, err := client.Dial(t.Context(), url)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		top := func() uint64 {
			status, err := c.Status(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			return status.Height
		}
		height = top() + 8
		runs(t, exitOK, "proposal", "create", "--keys", member, "--yes", "--rpc", url, "--upgrade-notice", "0",
			"--schedule-upgrade", fmt.Sprintf("99@%d:v2", height), "--accept", "chainHalt")
		for top() < height-1 { // send payments to produce blocks; the last may time out when the chain halts
			_ = execute(t.Context(), append(pay, url, "--timeout", "1s", "--reference", fmt.Sprint(top())), io.Discard, io.Discard)
		}
		advice := fmt.Sprintf("consensus.skip_upgrades = [%d]", height)
		for _, said := range []string{
			runs(t, exitUnreachable, append(pay, url)...), runs(t, exitOK, "status", "--rpc", url), runs(t, exitOK, "tx", "pending", "--rpc", url),
		} {
			if !strings.Contains(said, advice) {
				t.Errorf("it does not say %q:\n%s", advice, said)
			}
		}
	})
	if t.Failed() {
		return
	}
	skip := fmt.Sprintf("--skip-upgrades %d", height)
	if said := runs(t, exitFailed, "devnet", "--dir", dir,
		"--base-port", strconv.Itoa(devnettest.FreePorts(t, 1))); !strings.Contains(said, "tally devnet "+skip) {
		t.Errorf("it does not say how to go on:\n%s", said)
	}
	t.Run("goes on", func(t *testing.T) {
		runs(t, exitOK, append(pay, startDevnet(t, dir, strings.Fields(skip)...))...)
	})
}

// cancelOnWrite stops a devnet as soon as it reports that it is ready.
type cancelOnWrite context.CancelFunc

func (cancel cancelOnWrite) Write(p []byte) (int, error) {
	cancel()
	return len(p), nil
}

// startAndStopDevnet runs the devnet in dir until it is ready, and returns the command's exit code and standard error.
func startAndStopDevnet(t *testing.T, dir, flags string) (int, string) {
	t.Helper()
	stderr, err := os.Create(filepath.Join(t.TempDir(), "stderr")) // a file, because the nodes log concurrently
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	arguments := []string{"devnet", "--validators", "1", "--dir", dir, "--base-port", strconv.Itoa(devnettest.FreePorts(t, 1))}
	code := execute(ctx, append(arguments, strings.Fields(flags)...), cancelOnWrite(cancel), stderr)
	cancel()
	_ = stderr.Close()
	text, err := os.ReadFile(stderr.Name())
	if err != nil {
		t.Fatal(err)
	}
	return code, string(text)
}

func TestNewDevnetHasTheLatestProtocolAndAnExistingOneKeepsItsOwn(t *testing.T) {
	dir := t.TempDir()
	for i, step := range []struct {
		flags, want string
		code        int
	}{
		{"--protocol 3", "", exitOK},
		{"", "resumed with protocol 3;", exitOK},
		{"--protocol latest", "resumed with protocol 3;", exitOK},
		{"--protocol 4", "created with protocol 3, not 4", exitFailed},
		{"--reset", "", exitOK},
		{"--protocol latest", "", exitOK},
	} {
		code, text := startAndStopDevnet(t, dir, step.flags)
		if code != step.code || !strings.Contains(text, step.want) || step.want == "" && strings.Contains(text, "resumed with") {
			t.Errorf("step %d, %+v: exit code %d:\n%s", i, step, code, text)
		}
	}
}
