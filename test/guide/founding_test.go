//go:build long && unix

package guide

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/test/network"
)

func TestMain(m *testing.M) { network.Main(m) }

// The test runs every command of docs/network/founding.md in one shell, with the real binary. It replaces the guide's
// ports, which may be in use. For a network of two, it omits the lines that the guide says to omit, and completes
// docs/network/go-live.md before it stops the nodes.
func TestFoundingGuideCommandsWork(t *testing.T) {
	t.Parallel()
	for _, banks := range []int{4, 2} {
		t.Run(fmt.Sprintf("%d banks", banks), func(t *testing.T) {
			t.Parallel()
			blocks := commands(t, "../../docs/network/founding.md")
			lines := slices.Collect(strings.Lines(blocks[0]))
			blocks[0] = strings.Join(lines[:len(lines)-(4-banks)], "")
			if banks == 2 {
				blocks = slices.Insert(blocks, len(blocks)-1, checklist(t))
			}
			checkFounding(t, blocks, banks)
		})
	}
}

func checkFounding(t *testing.T, blocks []string, banks int) {
	t.Helper()
	var script strings.Builder
	fmt.Fprintln(&script, "set -eu")
	for i, block := range blocks {
		fmt.Fprintf(&script, "echo '== %d'\n%s", i, block)
	}
	out := run(t, freshPorts(t, script.String()))
	for _, want := range []struct {
		text  string
		times int
	}{
		{"is now a node of \"Bank ", banks},
		{"network     eu-clearing-1 ", banks + 3}, // printed by status on each node, by create twice, and by verify
		{", up to date", banks},
		{fmt.Sprintf("protocol    %d", ledger.Protocol), 3},
		{"applied  setKeys", 1},
		{"applied  issue", 1}, // signed by two of the bank's officers
		{"applied  transfer", 1},
		{"12.34", 1},
		{"each with a card that has three valid signatures", 3},
	} {
		if got := strings.Count(out, want.text); got < want.times {
			t.Errorf("%q is shown %d times, want %d", want.text, got, want.times)
		}
	}
	if !regexp.MustCompile(`eu-clearing-1 \(chain [12]\d{9}\)`).MatchString(out) || strings.Contains(out, "WARNING") {
		t.Error("the network should have a 31-bit chain ID, and cause no warning")
	}
	hashes := map[string]bool{}
	for _, match := range regexp.MustCompile(`(?m)^ *hash +([0-9a-f]{64})$`).FindAllStringSubmatch(out, -1) {
		hashes[match[1]] = true
	}
	if len(hashes) != 1 {
		t.Errorf("the banks see the hashes %v", hashes)
	}
	if t.Failed() {
		t.Log(out)
	}
}

// commands returns the shell blocks of a guide.
func commands(t *testing.T, path string) []string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var blocks []string
	for _, match := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		blocks = append(blocks, match[1])
	}
	if len(blocks) == 0 {
		t.Fatalf("found %d blocks of commands in %s", len(blocks), path)
	}
	return blocks
}

// freshPorts replaces each loopback address in a script with an unused one.
func freshPorts(t *testing.T, script string) string {
	t.Helper()
	given := map[string]string{}
	return regexp.MustCompile(`127\.0\.0\.1:\d+`).ReplaceAllStringFunc(script, func(address string) string {
		if given[address] == "" {
			given[address] = devnettest.FreeAddress(t)
		}
		return given[address]
	})
}

// run runs a script in an empty directory and a separate process group, which it always kills afterwards.
func run(t *testing.T, script string) string {
	t.Helper()
	dir := t.TempDir()
	ctx := t.Context()
	if deadline, ok := t.Deadline(); ok { // stops a hung script early enough to print its output
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-20*time.Second))
		defer cancel()
	}
	cmd := exec.CommandContext(ctx, "sh", "-c", script)
	cmd.Dir = dir
	cmd.Env = append(environment(), "HOME="+dir, "TMPDIR="+dir, "PATH="+filepath.Dir(network.Build(t))+":"+os.Getenv("PATH"))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 10 * time.Second
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	err := cmd.Wait()
	// Kill any remaining nodes. A successful script must leave none.
	left := syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) == nil
	if err != nil {
		t.Fatalf("the guide's commands failed: %v\n%s\n%s", err, out.String(), logs(dir))
	}
	if left {
		t.Error("the guide leaves processes behind")
	}
	return out.String()
}

// environment returns this process's environment without the variables that affect tally.
func environment() []string {
	var kept []string
	for _, variable := range os.Environ() {
		if !strings.HasPrefix(variable, "TALLY_") {
			kept = append(kept, variable)
		}
	}
	return kept
}

// logs returns the end of each node's log.
func logs(dir string) string {
	const shown = 2000
	var b strings.Builder
	files, _ := filepath.Glob(filepath.Join(dir, "*.log"))
	inHomes, _ := filepath.Glob(filepath.Join(dir, "*", "*.log"))
	for _, file := range append(files, inHomes...) {
		data, _ := os.ReadFile(file)
		fmt.Fprintf(&b, "%s:\n%s\n", filepath.Base(file), data[max(0, len(data)-shown):])
	}
	return b.String()
}
