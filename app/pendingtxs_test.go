package app

import (
	"fmt"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// waiting lists the pending transactions, optionally of one sender.
func (c *chain) waiting(sender *crypto.Address) []PendingTx {
	c.t.Helper()
	list, all, err := c.PendingTxs(sender, 0, 1<<20)
	if err != nil || all != c.pending.len() {
		c.t.Fatalf("%d of %d wait: %v", all, c.pending.len(), err)
	}
	return list
}

// prospectsOf counts the transactions by their reason for still being pending.
func prospectsOf(list []PendingTx) map[WaitReason]int {
	count := map[WaitReason]int{}
	for _, o := range list {
		count[o.Reason]++
	}
	return count
}

// forgetReasons clears the cache of reasons why transactions are pending.
func (c *chain) forgetReasons() {
	c.pending.mu.Lock()
	c.pending.reasons = nil
	c.pending.mu.Unlock()
}

// If all pending transactions fit into one block, each has the reason WaitsForNextBlock. A query by sender lists only
// that sender's transactions, in order of arrival.
func TestAllPendingTransactionsAreReportedAsNextIfTheyFitInABlock(t *testing.T) {
	c := newChain(t, Options{}, nil)
	if list, all, err := c.PendingTxs(nil, 0, 10); len(list) != 0 || all != 0 || err != nil {
		t.Errorf("before anything waits: %v, %d, %v", list, all, err)
	}
	c.block()
	raws := [][]byte{c.pay("alice", 3, "bob", 1), c.pay("bob", 0, "carol", 1), c.pay("alice", 1, "bob", 1)}
	for _, raw := range raws {
		wantCode(t, "new", c.check(raw), ledger.Applied)
	}
	list := c.waiting(nil)
	for i, o := range list {
		if string(o.Tx.Raw) != string(raws[i]) || o.Reason != WaitsForNextBlock || time.Since(o.Since) > time.Hour || o.Seq != uint64(i+1) {
			t.Errorf("%d: %+v", i, o)
		}
	}
	alice, stranger := address("alice"), crypto.Address{9}
	if own := c.waiting(&alice); len(own) != 2 || own[0].Tx.Nonce != 3 || own[1].Tx.Nonce != 1 {
		t.Errorf("alice's: %+v", own)
	}
	if own := c.waiting(&stranger); len(own) != 0 {
		t.Errorf("a stranger's: %+v", own)
	}
	for after, want := range []int{3, 2, 1, 0, 0} {
		if rest, _, err := c.PendingTxs(nil, uint64(after), 10); err != nil || len(rest) != want {
			t.Errorf("after %d: %d, want %d (%v)", after, len(rest), want, err)
		}
	}
	if some, all, err := c.PendingTxs(&alice, 1, 1); err != nil || len(some) != 1 || some[0].Seq != 3 || all != 3 {
		t.Errorf("alice's after the first: %+v of %d (%v)", some, all, err)
	}
}

// With a backlog, the next proposal contains exactly the transactions whose reason was WaitsForNextBlock.
func TestMempoolPredictsWhichTransactionsTheNextBlockContains(t *testing.T) {
	c := small(t, append(customers("alice", 4), "bob 0", "carol 0")...)
	c.flood("alice", 4, 0, 40)
	late := c.pay("bob 0", 0, "bob", 1)
	wantCode(t, "late", c.check(late), ledger.Applied)
	list := c.waiting(nil)
	block := map[string]bool{}
	for _, raw := range c.prepare() {
		block[string(raw)] = true
	}
	for _, o := range list {
		want := WaitsInQueue
		if block[string(o.Tx.Raw)] {
			want = WaitsForNextBlock
		}
		if o.Reason != want {
			t.Errorf("transaction %d of %s is said to be %d, want %d", o.Seq, o.Tx.Sender, o.Reason, want)
		}
	}
	if !block[string(late)] || len(block) != ledger.MaxSignatures {
		t.Errorf("the block has %d transactions", len(block))
	}
	if after, _, err := c.PendingTxs(nil, 160, 1); err != nil || len(after) != 1 || after[0].Reason != WaitsForNextBlock {
		t.Errorf("the late one by itself: %+v, %v", after, err)
	}
}

// The reasons why transactions are pending are cached. A transaction that is newer than the cache is reported as
// WaitsNew.
func TestReasonsWhyTransactionsArePendingAreCached(t *testing.T) {
	c := small(t, append(customers("alice", 4), "bob 0")...)
	c.flood("alice", 4, 0, 40)
	c.waiting(nil)
	c.pending.mu.Lock()
	c.pending.reasons.at = time.Now().Add(time.Hour) // keeps the cache fresh
	c.pending.mu.Unlock()
	wantCode(t, "late", c.check(c.pay("bob 0", 0, "bob", 1)), ledger.Applied)
	if n := prospectsOf(c.waiting(nil)); n[WaitsNew] != 1 || n[WaitsForNextBlock] != ledger.MaxSignatures {
		t.Errorf("prospects %v", n)
	}
	c.forgetReasons()
	if n := prospectsOf(c.waiting(nil)); n[WaitsNew] != 0 || n[WaitsForNextBlock] != ledger.MaxSignatures {
		t.Errorf("prospects once worked out again %v", n)
	}
	c.pending.mu.Lock()
	c.pending.reasons.at = time.Now().Add(time.Hour)
	c.pending.mu.Unlock()
	c.block(c.prepare()...)
	if n := prospectsOf(c.waiting(nil)); n[WaitsForNextBlock] != ledger.MaxSignatures || n[WaitsInQueue] != 161-2*ledger.MaxSignatures {
		t.Errorf("after a block the old turns are used: %v", n)
	}
}

// A transaction that this node's proposal could not include is reported as awaiting a recheck until the next commit.
func TestSkippedTransactionIsReportedAsAwaitingRecheck(t *testing.T) {
	c := newChain(t, Options{}, nil)
	c.block()
	raw := c.pay("alice", 0, "bob", 1)
	wantCode(t, "new", c.check(raw), ledger.Applied)
	c.pending.markForRecheck(c.pending.get(crypto.Keccak256(raw)))
	if n := prospectsOf(c.waiting(nil)); n[WaitsForRecheck] != 1 {
		t.Errorf("prospects %v", n)
	}
	c.block()
	if n := prospectsOf(c.waiting(nil)); n[WaitsForNextBlock] != 1 || len(n) != 1 {
		t.Errorf("after a commit %v", n)
	}
}

// A transaction is reported as WaitsForShortBlocks if only the pacer's weight limit keeps it out of the next block.
func TestMempoolReportsTransactionsDelayedByAReducedBlockSize(t *testing.T) {
	params := ledger.DefaultParams()
	params.MaxBlockBytes = 64_000
	params.MaxBlockSignatures = 64
	params.MaxBlockLegs = 64_000
	p := newPendingTable(roomy(1000), newBlockPacer(0))
	p.weights = weightsOf(&params)
	for n := range uint64(100) {
		p.add(tableTx(1, n, 100, 1), crypto.Address{1}, 0, "")
	}
	look := p.computeWaitReasons(&params, 20_000, time.Now()) // each transaction weighs 1000
	count := map[WaitReason]int{}
	for seq := uint64(1); seq <= 101; seq++ {
		count[look.reason(seq)]++
	}
	if fmt.Sprint(count) != fmt.Sprint(map[WaitReason]int{WaitsForNextBlock: 20, WaitsForShortBlocks: 44, WaitsInQueue: 36, WaitsNew: 1}) {
		t.Errorf("prospects %v", count)
	}
	p.reasons = nil
	if look := p.computeWaitReasons(&params, 1<<40, time.Now()); look.reason(64) != WaitsForNextBlock || look.reason(65) != WaitsInQueue {
		t.Errorf("without a pace %v", look.of)
	}
}

func TestMempoolPredictsTheNextBlockWhenBlockSizeIsReduced(t *testing.T) {
	c := openChain(t, t.TempDir(), Options{Pace: 150})
	c.initChain(banks(nil, append(customers("alice", 40), "bob 0")...))
	c.block()
	c.block(c.pay("bob 0", 0, "bob", 1))
	c.pacer.committed(smallBlock(50 * ms))
	c.pacer.limit = minPacedWeight
	c.flood("alice", 40, 0, 10)
	wantCode(t, "quiet", c.check(c.pay("bob 0", 1, "bob", 1)), ledger.Applied)
	list := c.waiting(nil)
	block := map[string]bool{}
	for _, raw := range c.prepare() {
		block[string(raw)] = true
	}
	n := prospectsOf(list)
	if n[WaitsForNextBlock] != len(block) || n[WaitsForShortBlocks] != 401-len(block) || len(block) == 401 {
		t.Errorf("prospects %v, and a block of %d", n, len(block))
	}
	for _, o := range list {
		if (o.Reason == WaitsForNextBlock) != block[string(o.Tx.Raw)] {
			t.Errorf("transaction %d: %d", o.Seq, o.Reason)
		}
	}
}
