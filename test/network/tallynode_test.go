//go:build long

package network

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/config"
)

// This test covers behaviour specific to the tally-node binary. The other network tests also use it, for
// every second validator.
func TestTallyNodeBinaryInteroperatesWithTally(t *testing.T) {
	t.Parallel()
	n := New(t, 1, Options{Config: slowBlocks, Program: map[int][]string{0: {BuildNode(t), "start"}}})
	home := string(n.Home(0))

	// tally-node has no explorer or webhooks. If either is configured, it must exit before it creates a database, with
	// exit code 3 so that systemd does not restart it.
	for variable, setting := range map[string]string{
		"TALLY_EXPLORER_LISTEN=127.0.0.1:0": "explorer.listen", "TALLY_WEBHOOKS_FILE=hooks.toml": "webhooks.file",
	} {
		n.Start(0, variable)
		if code, log := n.WaitExit(0); code != 3 || !strings.Contains(log, setting+" is set") || !strings.Contains(log, "`tally start`") {
			t.Errorf("with %s: exit code %d:\n%s", variable, code, log)
		}
		if written, _ := filepath.Glob(filepath.Join(n.Home(0).DataDir(), "*.db")); len(written) > 0 {
			t.Errorf("with %s, the node wrote %v", variable, written)
		}
	}

	// The tally administration commands work against a running tally-node.
	n.StartAll()
	load := n.StartLoad(LoadOptions{})
	load.WaitReceipts(10)
	dir := t.TempDir()
	n.tally(0, "health", "--ready", "--home", home)
	n.tally(0, "status", "--home", home)
	n.tally(0, "snapshot", "create", "--home", home)
	n.tally(0, "archive", "create", "--home", home, filepath.Join(dir, "archive"))
	n.backUp(0, filepath.Join(dir, "backup"))
	n.tallyWith(nil, 0, "The backup is intact", "restore", "--check", filepath.Join(dir, "backup"))

	// A configuration reload must reject explorer.listen, because tally-node could not restart with it.
	settings, err := config.Load(n.Home(0).ConfigFile())
	if err != nil {
		t.Fatal(err)
	}
	n.hangUp(0, "configuration reloaded")
	withExplorer := settings
	withExplorer.Explorer.Listen = "127.0.0.1:0"
	rewrite := func(c config.Config) {
		t.Helper()
		if err := os.Remove(n.Home(0).ConfigFile()); err != nil {
			t.Fatal(err)
		}
		if err := config.Write(n.Home(0).ConfigFile(), c); err != nil {
			t.Fatal(err)
		}
	}
	rewrite(withExplorer)
	n.hangUp(0, "explorer.listen is set")

	// tally and tally-node can each run on the data directory that the other wrote.
	for _, next := range []struct {
		program  string
		settings config.Config
	}{{Build(t), withExplorer}, {BuildNode(t), settings}} {
		n.Stop(0)
		rewrite(next.settings)
		n.Replace(0, next.program, "start")
		n.StartAll()
		load.WaitReceipts(10)
	}
	load.Stop()
	load.Verify(0)
}

func TestTallyNodeReportsUsageErrorsAndItsVersion(t *testing.T) {
	t.Parallel()
	missing := filepath.Join(t.TempDir(), "missing")
	for _, c := range []struct {
		arguments []string
		code      int
		says      string
	}{
		{[]string{"start", "--home", missing}, 3, "tally-node: there is no node in " + missing},
		{[]string{"start", "--home", ""}, 2, "--home is empty"},
		{[]string{"start", missing}, 2, missing},
		{[]string{"transfer"}, 2, "unknown command"},
		{[]string{"strat"}, 2, "\n  start"},
		{[]string{"start", strings.Repeat("ab", 32)}, 2, "it may be a private key"},
		{[]string{"--version"}, 0, "tally-node version "},
		{[]string{"version"}, 0, "tally-node "},
	} {
		cmd := exec.Command(BuildNode(t), c.arguments...)
		cmd.Env = append(cleanEnvironment(), "TALLY_HOME="+missing)
		if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != c.code || !strings.Contains(string(out), c.says) {
			t.Errorf("%q: exit code %d: %s", c.arguments, cmd.ProcessState.ExitCode(), out)
		}
	}
	var protocols [2]struct{ Protocol uint64 }
	for i, program := range []string{Build(t), BuildNode(t)} {
		out, err := exec.Command(program, "version", "--json").Output()
		if err != nil || json.Unmarshal(out, &protocols[i]) != nil {
			t.Fatalf("%s version --json: %v: %s", program, err, out)
		}
	}
	if protocols[0] != protocols[1] || protocols[0].Protocol == 0 {
		t.Errorf("the binaries support the protocols %v", protocols)
	}
}
