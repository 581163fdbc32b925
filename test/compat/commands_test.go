//go:build long

package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/network"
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
	defer ignored.Process.Kill() // otherwise the command waits a minute before it times out
	m.Until("the 0.2.0 command has placed its request", func() error {
		_, err := os.Stat(filepath.Join(m.Home(0).CheckpointDir(), "wanted"))
		return err
	})
	_ = ignored.Process.Kill()
	run(0, "The backup is intact", current, "restore", "--check", backup)
	run(0, "Backed up", current, "backup", "--home", home, backup)
}

// testDowngrade upgrades a node from an old release to the current code, and then downgrades it. The old release must
// run on the migrated home directory, back it up, and restore a backup that the current code made.
func testDowngrade(t *testing.T, old string) {
	current := network.Build(t)
	m := &mixed{t: t, nonces: map[string]ledger.Nonce{}, Network: network.New(t, 1, network.Options{People: []string{payer}})}
	home, backup := string(m.Home(0)), filepath.Join(t.TempDir(), "backup")
	run := func(program string, arguments ...string) {
		t.Helper()
		if out, err := exec.Command(program, arguments...).CombinedOutput(); err != nil {
			t.Fatalf("%s %v: %v\n%s", program, arguments, err, out)
		}
	}
	var receipts []wire.Receipt
	startAndPay := func(program string) {
		m.Replace(0, program, "start")
		m.Start(0)
		m.WaitCaughtUp(0)
		for range 3 {
			receipts = append(receipts, m.mustSend(0, payer, m.payment()))
		}
	}
	wantReceipts := func(receipts []wire.Receipt) {
		t.Helper()
		for _, want := range receipts {
			m.WaitHeight(0, want.Height)
			var got wire.Receipt
			if m.Read(0, &got, network.Ask("ledger_getReceipt", want.Hash)); got.Height != want.Height {
				t.Errorf("got receipt %+v, want %+v", got, want)
			}
		}
	}
	m.useRelease(0, old)
	startAndPay(old)
	run(old, "backup", "--home", home, backup)
	m.Stop(0)

	startAndPay(current)
	run(current, "backup", "--home", home, backup)
	backedUp := receipts
	m.Stop(0)
	wantRaised(t, home, raisedDatabases)

	// The old release rejects what a crash during a batch leaves, until the current one has been started and stopped.
	putBack := keepDerivedStores(t, m.Home(0).DataDir())
	startAndPay(current)
	m.Stop(0)
	putBack()
	m.Replace(0, old, "start")
	m.Start(0)
	if code, log := m.WaitExit(0); code == 0 {
		t.Fatalf("the old release has accepted an interrupted batch:\n%s", log)
	}
	m.Replace(0, current, "start")
	m.Start(0)
	m.WaitCaughtUp(0)
	m.Stop(0)

	startAndPay(old)
	wantReceipts(receipts)
	run(current, "backup", "--home", home, backup+"-downgraded") // the old release can no longer back up a running node
	m.Stop(0)
	run(old, "backup", "--home", home, backup+"-downgraded")
	run(old, "restore", "--check", backup+"-downgraded")

	check(t, os.RemoveAll(m.Home(0).DataDir()))
	run(old, "restore", "--check", backup)
	run(old, "restore", "--home", home, backup)
	m.Start(0)
	wantReceipts(backedUp)
}

// keepDerivedStores copies the stores that a stopped node derives from its blocks. It returns a function that puts them back, so
// that any blocks since then are stored but not executed.
func keepDerivedStores(t *testing.T, dataDir string) (putBack func()) {
	kept := t.TempDir()
	replace := func(from, to string) {
		for _, name := range []string{"state.db", "ledger", "index"} {
			check(t, os.RemoveAll(filepath.Join(to, name)))
			check(t, os.CopyFS(filepath.Join(to, name), os.DirFS(filepath.Join(from, name))))
		}
	}
	replace(dataDir, kept)
	return func() { replace(kept, dataDir) }
}
