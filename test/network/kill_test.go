//go:build long

package network

import (
	"errors"
	"net"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
)

// Validators are killed under load, singly and then all at once, and are also stopped cleanly. The chain continues
// while one is down, and every validator later repeats all recorded responses exactly. These clients run throughout:
//   - a load that resends each transfer until it has a receipt;
//   - payers that use the Go client, and must see no error;
//   - a storm of transactions (a thousand in a campaign), each sent over sixteen connections to all validators, and
//     each with exactly one outcome;
//   - restarting followers of two nodes, and a webhook of a third, which must each receive every event since the
//     genesis exactly once by cursor.
func TestNoPaymentIsLostOrDuplicatedWhenValidatorsAreKilled(t *testing.T) {
	t.Parallel()
	const hooked = 2
	n := New(t, 4, Options{Config: func(i int, c *config.Config) {
		if i == hooked {
			c.Webhooks.File = "webhooks.toml"
		}
	}})
	var told followers
	told.posted.hooked(t, n, hooked)
	n.StartAll()
	random := Random(t)
	load := n.StartLoad(LoadOptions{Seed: random.Uint64()})
	told.start(t, []string{"http://" + n.validators[0].rpc, "http://" + n.validators[1].rpc}, random)
	defer told.stop()
	pay := n.startPayers(t)

	count := 300
	if InCampaign() {
		count = 1000
	}
	var nonces [accounts]ledger.Nonce
	var storms []*storm
	for range Rounds(t, 1, 1, 40) {
		s := n.newStorm(count, &nonces)
		s.rage(random.Uint64(), func() {
			const kills = 3
			for _, dead := range random.Perm(len(n.validators))[:kills] {
				s.waitSent(s.total() / (2 * kills))
				n.Kill(dead)
				load.WaitReceipts(10 + random.IntN(50))
				pay.more(10)
				n.Start(dead)
				n.WaitCaughtUp(dead)
				load.Verify(dead)
			}
			load.WaitReceipts(10) // Verify may have paused the load
			n.Kill(n.All()...)
			n.StartAll()
			n.WaitCaughtUp(n.All()...)
			load.Verify(n.All()...)
		})
		s.outcomes(s.settle())
		storms = append(storms, s)
		n.stopsUnderLoad(1)
	}
	pay.stop()
	load.Stop()
	for i := range n.All() {
		n.Stop(i)
	}
	n.StartAll()
	n.WaitCaughtUp(n.All()...)
	load.Verify(n.All()...)
	n.settledBalances(nonces, storms...)
	n.paidOnce(pay.all)
	height := n.SameChain(n.All()...)
	told.verify(t, n, height)
	n.forgotNothing()
	t.Logf("%d transfers in %d blocks", load.Receipts()+int(pay.receipts.Load())+count*len(storms), height)
}

// stopsUnderLoad checks that validator i shuts down cleanly while clients wait for receipts. One client has sent only
// half a request, and the shutdown must not wait for the rest.
func (n *Network) stopsUnderLoad(i int) {
	n.t.Helper()
	n.Until(n.validators[i].name()+" stops clean", func() error {
		n.t.Helper()
		connection, err := net.Dial("tcp", n.validators[i].rpc)
		if err != nil {
			return err
		}
		defer connection.Close()
		if _, err := connection.Write([]byte("POST / HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 10\r\n\r\n{")); err != nil {
			return err
		}
		clean := n.Stop(i)
		n.Start(i)
		n.WaitCaughtUp(i)
		if !clean {
			return errors.New("it had no more time")
		}
		return nil
	})
}
