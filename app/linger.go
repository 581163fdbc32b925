package app

import (
	"context"
	"math"
	"time"
)

// lingerPolicy decides how long a proposer waits for transactions. Even an empty block costs each validator
// several signatures and disk syncs, and a few kilobytes of storage. Without waiting, each payment on a quiet
// network would need its own block, plus a second block that only records the new state root.
//
// A lingerPolicy needs no lock, because only PrepareProposal and Commit use it, and
// consensus calls them sequentially.
type lingerPolicy struct {
	stateChanged bool      // the last block changed the state, so the next must record its root
	recentTxs    [3]int    // transaction counts of the last three blocks, newest first
	committedAt  time.Time // when the last block was committed
	backoff      int       // number of waits skipped after the last timeout; grows with each timeout
	skipsLeft    int       // number of waits still to be skipped
}

// recordCommit records a committed block.
func (p *lingerPolicy) recordCommit(changed bool, txs int) {
	p.stateChanged = changed
	p.recentTxs = [3]int{txs, p.recentTxs[0], p.recentTxs[1]}
	p.committedAt = time.Now()
}

// secondTxTimeout returns how long a lone pending transaction should wait for a second one. The timeout is
// zero if the last three blocks averaged at least two transactions. Under steady traffic, waiting therefore
// pauses regularly, and only three of every seven payments wait.
//
// Each time a wait expires, the proposer also skips the wait for a growing number of proposals. If a client
// sends each payment only after the previous one is committed, the proposer soon almost never waits.
func (p *lingerPolicy) secondTxTimeout(maxWait time.Duration) time.Duration {
	left := maxWait*2/5 - time.Since(p.committedAt)
	if p.recentTxs[0]+p.recentTxs[1]+p.recentTxs[2] > 5 || left <= 0 {
		return 0
	}
	if p.skipsLeft > 0 {
		p.skipsLeft--
		return 0
	}
	return left
}

// recordWait records whether a second transaction arrived during the wait, and updates
// the backoff.
func (p *lingerPolicy) recordWait(secondArrived bool) {
	if secondArrived {
		p.backoff = 0
		return
	}
	p.backoff = min(2*p.backoff+1, 63)
	p.skipsLeft = p.backoff
}

// linger briefly delays a proposal. If the block would contain no transactions and serve only to record a state
// root, linger waits for a first transaction. If exactly one transaction is pending, linger may then wait for a
// second.
func (a *Application) linger(ctx context.Context) {
	maxWait := a.options.Linger
	if maxWait == 0 || a.lingerPolicy.stateChanged && !a.await(ctx, 1, maxWait) || a.pending.len() != 1 {
		return
	}
	if wait := a.lingerPolicy.secondTxTimeout(maxWait); wait > 0 {
		a.lingerPolicy.recordWait(a.await(ctx, 2, wait))
	}
}

// await blocks until at least count transactions are pending, and reports whether that
// happened before the timeout.
func (a *Application) await(ctx context.Context, count int, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		_, last := a.pending.admissions.after(math.MaxUint64, 0)
		if a.pending.len() >= count {
			return true
		}
		if a.pending.admissions.wait(ctx, last) != nil {
			return false
		}
	}
}
