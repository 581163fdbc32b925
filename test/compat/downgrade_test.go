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
	m.useRelease(i, old)
	m.Start(i)
	receipts = m.payAndRead(i, receipts)
	m.install(i)
	return m.payAndRead(i, receipts)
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
