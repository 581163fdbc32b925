package app

import (
	"testing"
	"time"
)

// After a block that changed the state, the proposer waits briefly until two transactions are pending, so that they share
// a block. It does not wait after an empty block, or under steady traffic.
func TestProposerWaitsForTransactionsAfterANonEmptyBlock(t *testing.T) {
	c := newChain(t, Options{Linger: time.Hour}, nil)
	c.block(c.pay("bob", 0, "alice", 1))
	first := c.pay("dave", 0, "bob", 1)
	second := c.pay("carol", 0, "bob", 1)
	proposed := make(chan [][]byte)
	go func() { proposed <- c.prepare() }()
	c.offer(first)
	c.offer(second)
	wantTxs(t, "what came meanwhile", <-proposed, first, second)
	c.block(first, second)
	third := c.pay("dave", 1, "bob", 1)
	c.block(third, c.pay("carol", 1, "bob", 1))
	c.block(c.pay("dave", 2, "bob", 1), c.pay("carol", 2, "bob", 1))
	alone := c.pay("dave", 3, "bob", 1)
	c.offer(alone)
	wantTxs(t, "after three blocks of two", c.prepare(), alone)
	c.block(alone)
	c.block()
	wantTxs(t, "after an empty block", c.prepare())
}

// A proposer with one pending transaction waits briefly for a second. If these waits keep timing out, it skips most of
// them. Once a wait succeeds, it waits every time again.
func TestProposerWaitsLessOftenIfNoSecondTransactionArrives(t *testing.T) {
	waits := func(p *lingerPolicy, proposals int, came bool) (n int) {
		for range proposals {
			p.recordCommit(true, 1)
			if p.secondTxTimeout(time.Hour) > 0 {
				p.recordWait(came)
				n++
			}
		}
		return n
	}
	var p lingerPolicy
	if n := waits(&p, 1000, false); n < 10 || n > 25 {
		t.Errorf("in vain it waited %d times in 1000 proposals", n)
	}
	waits(&p, 64, true)
	if n := waits(&p, 100, true); n != 100 {
		t.Errorf("it waited %d times in 100 proposals, though a second one came each time", n)
	}
	p.recordCommit(true, 1)
	p.committedAt = p.committedAt.Add(-time.Hour)
	if wait := p.secondTxTimeout(time.Hour); wait > 0 {
		t.Errorf("it waits %s though the last block is long ago", wait)
	}
}

func TestProposerThatIsBehindDoesNotWaitForTransactions(t *testing.T) {
	c := newChain(t, Options{Linger: time.Hour, Decided: func(int64) bool { return true }}, nil)
	c.block(c.pay("bob", 0, "alice", 1))
	alone := c.pay("dave", 0, "bob", 1)
	c.offer(alone)
	wantTxs(t, "at a decided height", c.prepare(), alone)
}
