//go:build long

package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/node/devnet/devnettest"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The network halts at an upgrade that no binary supports, and every node reports it. It continues with identical state
// once enough validators are configured to skip the height. A later replay from the genesis needs no such setting.
func TestHaltedNetworkResumesOnceValidatorsSkipAnUnsupportedUpgrade(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 4)
	told := make([]bool, 4)
	var height ledger.Height
	n.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		if told[i] {
			c.Consensus.SkipUpgrades = []uint64{uint64(height)}
		} else {
			c.Consensus.HeartbeatInterval = time.Minute // slows blocks, so that governance can vote before the upgrade height
		}
	}
	n.startAll()
	height = n.commit(0, 0) + 20
	n.pass(3, &ledger.ScheduleUpgradeAction{Version: 1000, Height: uint64(height), Name: "never"})
	nonce := ledger.Nonce(1)
	n.until("every node has stopped before the height", func() bool {
		_, err := n.nodes[0].Backend().Submit(t.Context(), n.transfer(n.nodes[0].Network(), nonce).Raw)
		if err == nil {
			nonce++
		}
		return n.halted() == 4
	})
	for i := range n.nodes {
		n.reach(i, height-1)
		n.saysHalted(i, nonce)
		n.exports(i, fmt.Sprintf("tallystick_node_unsupported_upgrade_height %d\n", height))
	}

	restart := func(i int) {
		told[i] = true
		n.stop(i)
		n.start(i)
	}
	restart(0)
	restart(1)
	n.exports(1, "tallystick_node_unsupported_upgrade_height 0\n")
	n.until("those that were told are connected", func() bool { return n.nodes[0].engine.Switch().Peers().Size() == 3 })
	if top := n.nodes[0].Height(); top != height-1 {
		t.Errorf("two of four have gone on to height %d", top)
	}
	restart(2)
	n.reach(0, height)
	n.skipped(height)
	n.commit(1, n.next())
	restart(3)
	n.ready(3)
	n.commit(3, n.next())

	last := 3
	n.stop(last)
	told[last] = false
	n.forget(last)
	n.start(last)
	n.ready(last)
	top := n.commit(last, n.next())
	n.agree(top)
	n.sound(top)
}

// The members cancel an unsupported upgrade in time, and the chain continues past its height.
func TestChainContinuesPastTheHeightOfACancelledUpgrade(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 4)
	n.calm()
	n.startAll()
	height := n.commit(0, 0) + 25
	n.pass(3, &ledger.ScheduleUpgradeAction{Version: 1000, Height: uint64(height), Name: "never"})
	n.pass(3, &ledger.CancelUpgradeAction{Version: 1000})
	if top := n.nodes[0].Height(); top >= height {
		t.Fatalf("the votes took until height %d", top)
	}
	top := n.nodes[0].Height()
	for nonce := ledger.Nonce(1); top <= height; nonce++ {
		top = n.commit(int(nonce)%4, nonce)
	}
	n.agree(top)
}

// halted counts the nodes that are halted at an upgrade.
func (n *testnet) halted() (count int) {
	for _, node := range n.nodes {
		if node.app.Outdated() != nil {
			count++
		}
	}
	return count
}

// saysHalted checks that a halted node rejects a transaction, and reports the reason on every endpoint.
func (n *testnet) saysHalted(i int, nonce ledger.Nonce) {
	n.t.Helper()
	const advice = "consensus.skip_upgrades = ["
	b := n.nodes[i].Backend()
	_, err := b.Submit(n.t.Context(), n.transfer(b.Network(), nonce).Raw)
	if halted := new(native.HaltedError); !errors.As(err, &halted) || !strings.Contains(halted.Reason, advice) {
		n.t.Errorf("validator %d takes transactions: %v", i, err)
	}
	status, err := b.Status(n.t.Context())
	if err != nil || !strings.Contains(status.Halted, advice) || !slices.Equal(status.Protocols, ledger.Protocols()) {
		n.t.Errorf("the status of validator %d is %+v, %v", i, status, err)
	}
	if reasons := strings.Join(n.nodes[i].monitor.Unready(), "; "); !strings.Contains(reasons, advice) {
		n.t.Errorf("validator %d is not ready: %s", i, reasons)
	}
	pending, err := b.Pending(native.PendingQuery{Limit: 1})
	if err != nil || len(pending.Items) > 0 && pending.Items[0].Reason != wire.PendingHalted {
		n.t.Errorf("on validator %d waits %+v, %v", i, pending, err)
	}
}

// skipped checks that the block at height has an upgrade cancellation event, and that the protocol version is unchanged.
func (n *testnet) skipped(height ledger.Height) {
	n.t.Helper()
	b := n.nodes[0].Backend()
	done, err := b.BlockResults(height)
	if err != nil || len(done.Events) != 1 || done.Events[0].Type != ledger.EventUpgradeCancelled || len(done.Receipts) != 1 {
		n.t.Errorf("block %d: %+v, %v", height, done, err)
	}
	r, err := b.State()
	if err != nil {
		n.t.Fatal(err)
	}
	if version, err := ledger.ReadProtocol(r); err != nil || version != ledger.FirstProtocol {
		n.t.Errorf("the rules are those of version %d, %v", version, err)
	}
}

// next is the nonce of the next transfer.
func (n *testnet) next() ledger.Nonce {
	n.t.Helper()
	b := n.nodes[0].Backend()
	view, err := b.View(b.Height())
	if err != nil {
		n.t.Fatal(err)
	}
	account, err := view.Account(n.keys[0].Address())
	if err != nil {
		n.t.Fatal(err)
	}
	return ledger.Nonce(account.NextNonce)
}
