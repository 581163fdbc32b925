package app

import (
	"testing"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"

	"github.com/tallystick/tallystick/ledger"
)

func TestProposerBuildsEmptyBlocksWhileBlockTimeIsStale(t *testing.T) {
	const (
		limit, day = time.Hour, 24 * time.Hour
		self       = "self"
		other      = "other"
		noCommit   = ""
	)
	// turn is one step of a test case: this node proposes a block count times under the given conditions.
	type turn struct {
		count    int
		age      time.Duration // how far the block's timestamp is behind this node's wall clock
		paused   time.Duration // time since the last block, on the monotonic clock
		includes bool
		winner   string // whose block is committed: self, other or noCommit
	}
	fresh, halted := turn{1, 0, 0, true, self}, turn{1, day, 0, false, self}
	for name, turns := range map[string][]turn{
		"idle network":     {{2, limit / 2, limit / 2, true, self}},
		"repeated halts":   {halted, fresh, halted, fresh, halted, fresh, halted, fresh},
		"halt mid-commit":  {fresh, halted, halted, fresh},
		"failed rounds":    {{5, day, 0, false, noCommit}, halted, fresh},
		"lagging proposer": {{5, day, 0, false, other}, halted, fresh},
		"clock behind":     {{1, -day, 0, true, self}, {1, 0, day, false, self}, {1, -day, 0, true, self}},
		"clock ahead": {
			{maxCatchUpBlocks, day, 0, false, self}, {5, day, 0, true, self},
			{1, 2 * day, 0, false, self}, {1, day, 0, true, self}, // a chain halt is detected although the clock is ahead
			fresh, halted, // a chain halt is also detected after the clock is corrected
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newChain(t, Options{MaxBlockTimeAge: limit}, nil)
			wantCode(t, "payment", c.check(c.pay("alice", 0, "bob", 1)), ledger.Applied)
			for i, turn := range turns {
				for range turn.count {
					if turn.paused > 0 {
						c.timeGuard.decidedAt = time.Now().Add(-turn.paused)
					}
					res, err := c.PrepareProposal(ctx, &abci.RequestPrepareProposal{
						Height: c.nextHeight(), Time: time.Now().Add(-turn.age), MaxTxBytes: 1 << 20, ProposerAddress: []byte(self),
					})
					if err != nil || (len(res.Txs) > 0) != turn.includes {
						t.Fatalf("turn %d %+v: proposal %v, error %v", i, turn, res, err)
					}
					if turn.winner != noCommit {
						block := c.proposal() // empty, so that the payment stays pending
						block.ProposerAddress = []byte(turn.winner)
						c.finalize(block)
						c.commit()
					}
				}
			}
		})
	}
}

// Four validators take turns. Every block is decided in the last round, and only round 0 begins within the limit.
func TestSlowRoundsDelayTransactionsByAtMostThreeBlocksPerValidator(t *testing.T) {
	const limit = 12 * time.Second
	var guards [4]timeGuard
	ages := []time.Duration{4 * time.Second, 10 * time.Second, 16 * time.Second, 23 * time.Second}
	for height := range 100 {
		var empty bool
		var proposer int
		for round, age := range ages {
			proposer = (height + round) % len(guards)
			empty = guards[proposer].needsCatchUp(age, limit, []byte{byte(proposer)})
		}
		if want := height < len(guards)*maxCatchUpBlocks; empty != want {
			t.Fatalf("block %d: empty is %t, want %t", height, empty, want)
		}
		for i := range guards {
			guards[i].decided(time.Now(), []byte{byte(proposer)})
		}
	}
	if !guards[0].needsCatchUp(time.Hour, limit, []byte{0}) {
		t.Error("a halt after slow blocks is not detected")
	}
}

func TestProcessProposalAcceptsAnOldBlockTime(t *testing.T) {
	c := newChain(t, Options{MaxBlockTimeAge: time.Second}, nil)
	if !c.accepts(c.proposal(c.pay("alice", 0, "bob", 1))) {
		t.Error("a block with a stale time was rejected")
	}
}

// Block time lags behind the wall clock. If a hold has expired by the wall clock, its capture is not proposed until block
// time has passed the expiry too. Other transactions are not delayed.
func TestCaptureOfExpiredHoldWaitsUntilBlockTimePassesExpiry(t *testing.T) {
	c := newChain(t, Options{}, nil)
	now, one := time.Now().Unix(), ledger.NewAmount(1)
	c.time = now - 100
	send := func(name string, nonce ledger.Nonce, op ledger.Operation) []byte {
		return c.sign(ledger.Body{Sender: address(name), Nonce: nonce, Op: op}, ledger.SchemeBodyHash, name)
	}
	hold := func(expiry int64) ledger.Hold {
		return ledger.Hold{From: address("alice"), To: address("bob"), Asset: c.Network().Settlement, Amount: one, Expiry: ledger.UnixTime(expiry)}
	}
	c.block(send("alice", 0, &ledger.Settle{Holds: []ledger.Hold{hold(now - 1), hold(now + 3600)}}))
	expired, open := c.Network().HoldID(address("alice"), 0, 0), c.Network().HoldID(address("alice"), 0, 1)
	txs := [][]byte{
		send("bob", 0, &ledger.CaptureHold{Hold: expired, Amount: one}),
		send("bob", 1, &ledger.Settle{Captures: []ledger.Capture{{Hold: expired, By: address("bob"), Amount: one}}}),
		send("bob", 2, &ledger.CaptureHold{Hold: open, Amount: one}),
		c.pay("carol", 0, "dave", 1),
	}
	for _, raw := range txs {
		wantCode(t, "admission", c.check(raw), ledger.Applied)
	}
	wantTxs(t, "block dated before the expiry", c.prepare(), txs[2:]...)
	c.time = now
	wantTxs(t, "block dated after the expiry", c.prepare(), txs...)
	if codes := codesOf(c.block(txs...)); codes[0] != ledger.CodeUnknownHold || codes[1] != ledger.CodeUnknownHold {
		t.Errorf("results %v, want both late captures refused", codes)
	}
}
