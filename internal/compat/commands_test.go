//go:build long

package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/internal/network"
)

// testCommandsWith020 runs the current commands against a running 0.2.0 node, which has no control
// socket, and the backup command of 0.2.0 against a current node.
func testCommandsWith020(t *testing.T, old string) {
	current := network.Build(t)
	m := &mixed{t: t, Network: network.New(t, 1, network.Options{})}
	home, backup := string(m.Home(0)), filepath.Join(t.TempDir(), "backup")
	run := func(code int, want, program string, arguments ...string) {
		t.Helper()
		command := exec.Command(program, arguments...)
		if out, err := command.CombinedOutput(); command.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
			t.Fatalf("%v: got %v, want exit code %d and %q:\n%s", arguments, err, code, want, out)
		}
	}
	m.useRelease(0, old)
	m.StartAll()
	load := m.StartLoad(network.LoadOptions{})
	load.WaitReceipts(50)
	m.WaitHeight(0, 4)
	load.Stop()
	run(0, "Backed up", current, "backup", "--home", home, backup)
	run(1, "release 0.2.0 or earlier", current, "archive", "create", "--timeout", "1s", "--home", home, t.TempDir())
	run(1, "release 0.2.0 or earlier", current, "snapshot", "create", "--timeout", "1s", "--home", home)
	if !m.Running(0) {
		t.Fatalf("the node has stopped:\n%s", m.Log(0))
	}

	m.Stop(0)
	m.Replace(0, current, "start")
	m.Start(0)
	m.WaitCaughtUp(0)
	ignored := exec.Command(old, "backup", "--home", home, backup)
	if err := ignored.Start(); err != nil {
		t.Fatal(err)
	}
	defer ignored.Wait()
	defer ignored.Process.Kill() // it would give up after a minute
	m.Until("the 0.2.0 command has placed its request", func() error {
		_, err := os.Stat(filepath.Join(m.Home(0).CheckpointDir(), "wanted"))
		return err
	})
	_ = ignored.Process.Kill()
	run(0, "The backup is intact", current, "restore", "--check", backup)
	run(0, "Backed up", current, "backup", "--home", home, backup)
}
