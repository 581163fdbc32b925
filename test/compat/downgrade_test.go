//go:build long

package compat

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/compat/released"
	"github.com/tallystick/tallystick/test/network"
)

// A database that the current code creates or copies can lack files that an upgraded database keeps, so each origin of
// a home is tested.
func TestLatestReleaseRunsOnUpgradedJoinedAndRestoredHomes(t *testing.T) {
	const validator, replica = 0, 1
	old, current := releaseBinary(t, released.Latest()), network.Build(t)
	m := &mixed{t: t, nonces: map[string]ledger.Nonce{}, Network: network.New(t, 2, network.Options{
		People: []string{payer},
		Power:  func(i int) uint64 { return []uint64{validator: ledger.MinFoundingPower, replica: 0}[i] },
	})}
	tally := func(i int, arguments ...string) {
		t.Helper()
		if out, err := exec.Command(current, append(arguments, "--home", string(m.Home(i)))...).CombinedOutput(); err != nil {
			t.Fatalf("tally %v: %v\n%s", arguments, err, out)
		}
	}
	removeReplicaData := func() {
		m.Stop(replica)
		check(t, os.RemoveAll(m.Home(replica).DataDir()))
	}

	t.Log("an upgraded home")
	m.useRelease(validator, old)
	m.Replace(replica, current, "start")
	m.StartAll()
	first := m.payAndRead(validator, nil)
	m.install(validator)
	receipts := m.payAndRead(validator, first)
	m.Stop(validator)
	m.downgradeAndUpgrade(validator, old, receipts)

	t.Log("a joined home")
	tally(validator, "snapshot", "create")
	removeReplicaData()
	m.Replace(replica, current, "join")
	m.Start(replica)
	joined := m.payAndRead(replica, nil)
	m.Stop(replica)
	joined = m.downgradeAndUpgrade(replica, old, joined)

	t.Log("a restored home, which the current node has not opened")
	backup := filepath.Join(t.TempDir(), "backup")
	tally(replica, "backup", backup)
	removeReplicaData()
	tally(replica, "restore", backup)
	m.downgradeAndUpgrade(replica, old, joined)
}

// downgradeAndUpgrade runs payAndRead on the stopped node i with an old binary, and then with the current one, which it
// leaves running.
func (m *mixed) downgradeAndUpgrade(i int, old string, receipts []wire.Receipt) []wire.Receipt {
	m.t.Helper()
	m.followDowngradeGuide(i)
	m.Replace(i, old, "start")
	m.Start(i)
	receipts = m.payAndRead(i, receipts)
	m.install(i)
	return m.payAndRead(i, receipts)
}

// followDowngradeGuide runs the guide's commands in node i's home. They must remove every setting that the latest release rejects.
func (m *mixed) followDowngradeGuide(i int) {
	m.t.Helper()
	page, err := os.ReadFile("../../docs/releases/downgrading.md")
	check(m.t, err)
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllSubmatch(page, -1) {
		shell := exec.Command("sh", "-ec", string(block[1]))
		shell.Dir = string(m.Home(i))
		if out, err := shell.CombinedOutput(); err != nil {
			m.t.Fatalf("%s: %v\n%s", block[1], err, out)
		}
	}
}

// payAndRead commits a payment, and checks that node i serves its receipt and the earlier ones. It returns them all.
func (m *mixed) payAndRead(i int, earlier []wire.Receipt) []wire.Receipt {
	m.t.Helper()
	m.WaitHeight(i, 1)
	receipts := append(earlier, m.mustSend(0, payer, m.payment()))
	for _, want := range receipts {
		m.WaitHeight(i, want.Height)
		var got wire.Receipt
		if m.Read(i, &got, network.Ask("ledger_getReceipt", want.Hash)); got.Height != want.Height {
			m.t.Fatalf("node %d has the receipt %+v, want %+v", i, got, want)
		}
	}
	if log := m.Log(i); strings.Contains(log, "rebuilding") {
		m.t.Fatalf("node %d has rebuilt a database instead of opening it:\n%s", i, log)
	}
	return receipts
}

// testDowngrade upgrades a node from a release to the current code, and then downgrades it. The old release must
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

	// The old release must finish the work that a crash during a batch of blocks leaves.
	putBack := keepDerivedStores(t, m.Home(0).DataDir())
	startAndPay(current)
	m.Stop(0)
	putBack()

	startAndPay(old)
	wantReceipts(receipts)
	run(old, "backup", "--home", home, backup+"-downgraded")
	m.Stop(0)
	run(old, "restore", "--check", backup+"-downgraded")

	// The node must not know of the later backup, or it refuses to start on the earlier one.
	check(t, errors.Join(os.RemoveAll(m.Home(0).DataDir()), os.Remove(filepath.Join(home, "last-copy.json"))))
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
