package app

import (
	"slices"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// payroll returns a signed batch transfer. With 300 legs, it exceeds the lowest block weight limit, minPacedWeight.
func (c *chain) payroll(from string, nonce uint64, legs int) []byte {
	body := c.transfer(from, nonce, "bob", 1)
	body.Op = &ledger.Transfer{Legs: slices.Repeat(body.Op.(*ledger.Transfer).Legs, legs)}
	return c.sign(body, ledger.SchemeBodyHash, from)
}

// prepareLimited builds a proposal under the minimum block weight limit. It checks that the block exceeds the limit by at
// most one transaction.
func (c *chain) prepareLimited() [][]byte {
	c.t.Helper()
	c.congestion.limit = minPacedWeight
	block := c.prepare()
	var total, largest uint64
	for _, raw := range block {
		weight := c.pending.weights.of(c.Decode(raw))
		total, largest = total+weight, max(largest, weight)
	}
	if total-largest >= minPacedWeight {
		c.t.Errorf("the block weighs %d, and its largest transaction %d", total, largest)
	}
	return block
}

func TestLargeBatchTransfersDoNotDelaySmallPayments(t *testing.T) {
	for _, payer := range []string{"bob 0", "alice 1"} {
		c := newBanks(t, Options{}, "alice 0", payer)
		for nonce := range uint64(12) {
			wantCode(t, "payroll", c.check(c.payroll("alice 0", nonce, 1000)), ledger.Applied)
		}
		for round := range uint64(3) {
			for i := range uint64(10) {
				wantCode(t, "payment", c.check(c.pay(payer, 10*round+i, "bob", 1)), ledger.Applied)
			}
			block := c.prepareLimited()
			if count := c.sendersOf(block); count[address(payer)] != 10 || count[address("alice 0")] != 1 {
				t.Fatalf("block %d has %d transactions, %d of them from %s", round, len(block), count[address(payer)], payer)
			}
			c.block(block...)
		}
	}
}

// Members get block space in round-robin order, even when the proposer changes. The nodes have different mempools, so
// each must learn from committed blocks which members were served last.
func TestRoundRobinOverMembersContinuesAcrossProposers(t *testing.T) {
	var nodes []*chain
	for _, own := range customers("alice", 4) {
		c := newBanks(t, Options{}, append(customers("alice", 4), "bob 0", "carol 0")...)
		for _, from := range []string{own, "bob 0", "carol 0"} {
			for nonce := range uint64(3) {
				wantCode(t, from, c.check(c.payroll(from, nonce, 300)), ledger.Applied)
			}
		}
		nodes = append(nodes, c)
	}
	for i, want := range []string{"alice 0", "bob 0", "carol 0", "alice 3", "bob 0", "carol 0"} {
		proposer := nodes[i%len(nodes)]
		block := proposer.prepareLimited()
		if proposer.sendersOf(block)[address(want)] != 1 {
			t.Fatalf("block %d has no transaction of %s", i, want)
		}
		for _, c := range nodes {
			c.block(block...)
		}
	}
}

func TestTransactionThatNeedsAWholeBlockIsNotStarved(t *testing.T) {
	c := openChain(t, t.TempDir(), Options{})
	c.initChain(banks(func(g *ledger.Genesis) { g.Params.MaxBlockLegs = ledger.MaxLegs }, "alice 0", "alice 1", "bob 0"))
	c.block()
	wantCode(t, "payroll", c.check(c.payroll("alice 0", 0, ledger.MaxLegs)), ledger.Applied)
	for nonce := range uint64(2) {
		for _, from := range []string{"alice 1", "bob 0"} {
			wantCode(t, from, c.check(c.pay(from, nonce, "bob", 1)), ledger.Applied)
		}
		c.block(c.prepare()...)
	}
	if c.balance("alice 0") == funds {
		t.Error("the payroll is still pending")
	}
}
