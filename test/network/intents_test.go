//go:build long

package network

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/keystore"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The indexes of the three nodes in this test's network.
const (
	fullNode = iota
	prunedNode
	laggingNode
)

const (
	intentAccounts = 4 // the number of paying accounts; the last account runs out of money
	intentSenders  = 40
	keyedSenders   = 12 // the number of concurrent senders with idempotency keys; low, because most spawn a process
	intentGroup    = 8  // the number of identical payments in a group
)

// Senders are killed, their requests are disrupted, and their idempotency stores are lost. Even so, each payment that a
// sender reports as paid must be on the ledger exactly once, and the ledger must have no other payments.
func TestPaymentsApplyExactlyOnceDespiteClientAndGatewayFaults(t *testing.T) {
	t.Parallel()
	keyedCalls := clientsOnThisMachine(t)
	n, random := newIntentNetwork(t), Random(t)
	url := func(i int) string { return "http://" + n.validators[i].rpc }
	gateway := newFaultyGateway(rand.New(rand.NewPCG(random.Uint64(), 0)), url(fullNode), url(fullNode), url(prunedNode), url(prunedNode), url(laggingNode))
	server := httptest.NewServer(gateway)
	defer server.Close()
	fullGateway := newFaultyGateway(rand.New(rand.NewPCG(random.Uint64(), 0)), url(fullNode))
	fullServer := httptest.NewServer(fullGateway)
	defer fullServer.Close()
	direct, err := client.Dial(t.Context(), url(fullNode))
	if err != nil {
		t.Fatal(err)
	}
	defer direct.Close()
	asset, err := direct.Asset(t.Context(), Second)
	if err != nil {
		t.Fatal(err)
	}
	var kills atomic.Int64
	keyed := Rounds(t, 1, 3, 2000/intentGroup) * intentGroup
	machines := n.newMachines(direct, &kills, server.URL+"/a", server.URL+"/b")
	intents := planIntents(random, Rounds(t, 60, 280, 10_000)+keyed, asset.Asset, machines)
	losses := &storeLosses{network: n.Ledger, node: direct, machines: n.newMachines(direct, &kills, fullServer.URL)}
	assignKeys(t, random, intents, keyed, machines, keyedCalls, losses)
	// Payments whose idempotency store is shared between clients bypass the faulty gateway. Otherwise, one client could
	// store a corrupted receipt that another client then rejects.
	shared := *intents[0]
	shared.machine, shared.validFor = n.newMachines(direct, &kills, url(fullNode))[0], time.Minute
	intents = append(intents, sharedKeyIntents(t, shared, keyedCalls)...)
	n.runIntents(intents)

	// Resend every transaction that the gateways saw. Those that were reported as failed must still not be paid.
	server.Close()
	fullServer.Close()
	maps.Copy(gateway.submitted, fullGateway.submitted)
	for raw := range gateway.submitted {
		_, _ = n.RPC(fullNode).Call(t.Context(), Ask("ledger_sendRawTransactionSync", raw))
	}
	paid := checkIntents(t, direct, intents)
	t.Logf("%d transfers in %d intents, with %d signed transactions, %d gateway faults and %d killed senders",
		paid, len(intents), len(gateway.submitted), gateway.faults+fullGateway.faults, kills.Load())
	if paid < len(intents)/2 || paid == len(intents) || kills.Load() == 0 {
		t.Error("the run did not exercise successes, failures and kills")
	}
	keyedPaid := 0
	for _, in := range intents {
		if in.store != "" && in.id >= 0 && in.receipt != nil {
			keyedPaid++
		}
	}
	t.Logf("%d transfers in %d intents with idempotency keys, with %d deleted and %d rolled-back stores",
		keyedPaid, keyed, losses.deleted.Load(), losses.rolledBack.Load())
	if keyedPaid == 0 || !testing.Short() && losses.deleted.Load()+losses.rolledBack.Load() == 0 {
		t.Error("the run did not exercise idempotency keys and lost stores")
	}
}

// newIntentNetwork starts three validators, and waits until prunedNode has pruned its first blocks. fullNode has enough
// voting power to commit blocks alone.
func newIntentNetwork(t *testing.T) *Network {
	n := New(t, 3, Options{
		Power: func(i int) uint64 { return []uint64{100, 1, 1}[i] * card.DefaultPower },
		Config: func(i int, c *config.Config) {
			slowBlocks(i, c)
			if i == prunedNode {
				c.Snapshot.Interval, c.Storage.Keep = time.Second, "1 blocks"
			}
		},
	})
	n.ShortenEvidenceAge()
	n.StartAll()
	n.Until("a node has pruned blocks", func() error {
		if s, err := n.RPC(prunedNode).Status(t.Context()); err != nil || s.EarliestHeight <= 1 {
			return errors.Join(err, errors.New("it retains block 1"))
		}
		return nil
	})
	return n
}

func (n *Network) newMachines(direct *client.Client, kills *atomic.Int64, urls ...string) (machines []*machine) {
	keys := n.t.TempDir()
	for i := range intentAccounts {
		if _, err := keystore.Store(keys, key(i), passphrase, true); err != nil {
			n.t.Fatal(err)
		}
	}
	for range 3 {
		c, err := client.DialWith(n.t.Context(), client.Options{Network: n.Ledger}, urls...)
		if err != nil {
			n.t.Fatal(err)
		}
		n.t.Cleanup(c.Close)
		machines = append(machines, &machine{Build(n.t), n.t.TempDir(), keys, strings.Join(urls, ","), c, kills,
			func(raw []byte) { n.checkUnpayable(direct, raw) }})
	}
	return machines
}

// checkUnpayable checks that a transaction reported as failed can never be paid: it must have expired, or its nonce must
// be unusable. Call it immediately, because every transaction eventually expires, which would hide a wrong report.
func (n *Network) checkUnpayable(full *client.Client, raw []byte) {
	tx, _ := ledger.Decode(n.Ledger, raw)
	var known uint64 // the greatest height of any node; the sender may have used one that is ahead of fullNode
	for _, i := range n.All() {
		if s, err := n.RPC(i).Status(n.t.Context()); err == nil {
			known = max(known, s.Height)
		}
	}
	for ; n.t.Context().Err() == nil; time.Sleep(pollInterval) {
		s, err := full.Simulate(n.t.Context(), tx.Body)
		if err != nil {
			continue
		}
		switch code := ledger.Code(s.Code); {
		case neverPayable(code):
			return
		case s.Height > known+4: // a node's mempool checks can be a few blocks ahead of its reported height
			n.t.Errorf("%s was reported as failed, but can still be paid (%s)", tx.Hash, code)
			return
		}
	}
}

// neverPayable reports whether a result code means that the transaction can never be applied.
func neverPayable(code ledger.Code) bool {
	return code == ledger.CodeNonceSpent || code == ledger.CodeNonceTooLow || code == ledger.CodeExpired
}

// planIntents makes groups of eight identical payments, spread over machines and senders.
func planIntents(random *rand.Rand, count int, asset crypto.Address, machines []*machine) (intents []*intent) {
	for id := range count {
		group, at := id/intentGroup, random.IntN(len(machines))
		in := &intent{id: id, account: group % intentAccounts, machine: machines[at], validFor: 8 * time.Second, tries: 3,
			random: rand.New(rand.NewPCG(random.Uint64(), 0)), send: (*intent).payInGo}
		in.leg = ledger.Leg{From: address(in.account), To: ledgertest.Address("payee"), Asset: asset,
			Amount: ledger.NewAmount(100), Reference: fmt.Sprint("group ", group)}
		if in.account == intentAccounts-1 {
			in.leg.Amount, in.tries = ledger.NewAmount(funds/uint64(count/6)), 1
		}
		// Payments that start as an unsigned draft get a different reference for each machine and client. Otherwise, two
		// machines could build identical transactions, which the ledger would apply only once.
		switch kind := random.IntN(30); {
		case kind < 4:
			in.send = (*intent).payByCommand
		case kind < 5:
			in.send, in.leg.Reference = (*intent).draftByCommand, fmt.Sprint("file ", at)
		case kind < 8:
			in.send, in.leg.Reference = (*intent).draftInGo, fmt.Sprint("draft ", at)
		case kind < 11:
			in.validFor = time.Second / 2
		}
		intents = append(intents, in)
	}
	return intents
}

// assignKeys gives idempotency keys to `count` intents, choosing whole groups of identical payments at random. Each
// intent gets a separate idempotency store. For each client, half of the stores may be deleted or rolled back.
func assignKeys(t *testing.T, random *rand.Rand, intents []*intent, count int, machines []*machine, keyedCalls []keyedCall, losses *storeLosses) {
	stores, groups := t.TempDir(), random.Perm(len(intents)/intentGroup)
	for i := range count {
		group := groups[i/intentGroup]
		in := intents[group*intentGroup+i%intentGroup]
		in.leg.Reference = fmt.Sprint("group ", group)
		if i/len(keyedCalls)%2 == 0 {
			in.losses, in.machine = losses, losses.machines[random.IntN(len(losses.machines))]
		}
		in.useKey(filepath.Join(stores, fmt.Sprint(i)), keyedCalls[i%len(keyedCalls)], machines[random.IntN(len(machines))])
	}
}

// runIntents makes all the planned payments. Meanwhile, it repeatedly disconnects one node from its peers, so that the
// node serves stale state.
func (n *Network) runIntents(intents []*intent) {
	var senders sync.WaitGroup
	defer senders.Wait()
	keyless, keyed := make(chan struct{}, intentSenders), make(chan struct{}, keyedSenders)
	isolated := []string{
		"TALLY_P2P_LISTEN=" + devnettest.FreeAddress(n.t),
		"TALLY_P2P_PEERS=" + n.Identity(fullNode).NodeID + "@" + devnettest.FreeAddress(n.t),
	}
	for i, in := range intents {
		switch i % 300 {
		case 50:
			n.Kill(laggingNode)
			n.Start(laggingNode, isolated...)
		case 200:
			n.Kill(laggingNode)
			n.Start(laggingNode)
		}
		slots := keyless
		if in.store != "" {
			slots = keyed
		}
		slots <- struct{}{}
		senders.Go(func() {
			defer func() { <-slots }()
			ctx, cancel := context.WithTimeout(n.t.Context(), stallTimeout)
			defer cancel()
			var err error
			// After a definite failure, it is safe to sign and send the payment again.
			for try := 0; try < in.tries && in.receipt == nil && err == nil; try++ {
				in.receipt, err = in.send(in, ctx)
				in.validFor *= 2
			}
			if err != nil {
				n.t.Errorf("intent %d: %v", in.id, err)
			}
		})
	}
}

// checkIntents checks that the payee's history has exactly the payments that were reported as paid, and returns their
// number.
func checkIntents(t *testing.T, c *client.Client, intents []*intent) (paid int) {
	unclaimed := map[crypto.Hash]ledger.Leg{}
	for item, err := range c.WholeHistory(t.Context(), wire.Subject{Account: &intents[0].leg.To}) {
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range item.Receipt.Events {
			if e.Type == ledger.EventTransfer {
				unclaimed[item.Receipt.Hash] = ledger.Leg{From: e.From, To: e.To, Asset: e.Asset, Amount: e.Amount, Reference: e.Reference}
			}
		}
	}
	for _, in := range intents {
		if in.receipt == nil {
			continue
		}
		if paid++; unclaimed[in.receipt.Hash] != in.leg {
			t.Errorf("intent %d reported success with %s, which is not a payment of its own", in.id, in.receipt.Hash)
		}
		delete(unclaimed, in.receipt.Hash)
	}
	for hash, leg := range unclaimed {
		t.Errorf("%s paid %q, but no sender reported it", hash, leg.Reference)
	}
	return paid
}
