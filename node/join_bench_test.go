//go:build long

package node

import (
	"encoding/binary"
	"os"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
)

// BenchmarkJoin measures how long a node takes to start, and a new node to join, on a long chain with many accounts.
// Building the chain takes about 15 minutes.
func BenchmarkJoin(b *testing.B) {
	const accounts, blocks = 1_000_000, 100_000
	net := newTestnet(b, 1)
	net.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		c.Snapshot.Interval = 10 * time.Second
	}
	joiner := net.stranger()
	net.start(0)
	net.reach(0, 1)
	member := &ledger.AdmitMemberAction{Admin: net.admin(joiner).Address(), Name: "Latecomer", Roles: ledger.RoleNames(ledger.RoleRegistrar)}
	var id ledger.NodeID
	if err := id.UnmarshalText([]byte(net.files.Identities[joiner].NodeID)); err != nil {
		b.Fatal(err)
	}
	member.NodeIDs = ledger.NodeIDs{id}
	net.pass(1, member)
	nonce := net.populate(accounts)
	for net.nodes[0].Height() < blocks {
		net.commit(0, nonce)
		nonce++
	}
	net.snapshot(0, net.nodes[0].Height())
	b.Logf("%d accounts after %d blocks", accounts, net.nodes[0].Height())

	top := net.nodes[0].Height()
	net.stop(0)
	began := time.Now()
	net.start(0)
	net.reach(0, top+1)
	started := time.Since(began)
	net.snapshot(0, 0) // a restarted node offers a snapshot only after checking it

	for b.Loop() {
		if _, err := net.join(joiner); err != nil {
			b.Fatal(err)
		}
		net.start(joiner)
		net.ready(joiner)
		net.reach(joiner, net.nodes[0].Height())
		b.StopTimer()
		net.stop(joiner)
		if err := os.RemoveAll(net.files.Home(joiner).DataDir()); err != nil {
			b.Fatal(err)
		}
		b.StartTimer()
	}
	b.ReportMetric(started.Seconds(), "s/start")
}

// populate creates accounts by paying each a cent, and returns the next nonce.
func (n *testnet) populate(accounts int) (nonce ledger.Nonce) {
	n.t.Helper()
	network, payer := n.nodes[0].Network(), n.keys[0]
	asset := network.AssetAddress(crypto.Address{}, 1)
	for made := 0; made < accounts; nonce++ {
		var legs []ledger.Leg
		for ; made < accounts && len(legs) < ledger.MaxLegs; made++ {
			leg := ledger.Leg{From: payer.Address(), Asset: asset, Amount: ledger.NewAmount(1)}
			hash := crypto.Keccak256(binary.BigEndian.AppendUint64(nil, uint64(made)))
			copy(leg.To[:], hash[:])
			legs = append(legs, leg)
		}
		tx, code := ledger.Sign(network, ledger.Body{Sender: payer.Address(), Nonce: nonce, Op: &ledger.Transfer{Legs: legs}}, ledger.SchemeBodyHash, payer)
		if code != ledger.Applied {
			n.t.Fatalf("sign: %v", code)
		}
		n.apply(tx)
	}
	return nonce
}
