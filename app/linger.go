package app

import (
	"context"
	"math"
	"time"
)

// patience decides how long a proposer waits for transactions. Every block costs each
// validator the same signatures, disk syncs and few kilobytes, regardless of its
// contents. Without waiting, each payment on a quiet network would need its own block,
// plus another that only records the new state root.
//
// It needs no lock, because only PrepareProposal and Commit use it, and consensus calls
// them sequentially.
type patience struct {
	changed   bool      // the last block changed the state, so a block must follow to record its root
	txs       [3]int    // transaction counts of the last three blocks, newest first
	committed time.Time // when the last block was committed
	vain      int       // number of waits skipped after the last timeout; grows with each timeout
	rest      int       // number of waits still to be skipped
}

// note records a committed block.
func (p *patience) note(changed bool, txs int) {
	p.changed, p.txs, p.committed = changed, [3]int{txs, p.txs[0], p.txs[1]}, time.Now()
}

// forSecond returns how long a lone pending transaction should wait for a second one.
// It does not wait if the last three blocks averaged at least two transactions, so
// under steady traffic three of every seven payments wait.
//
// Each timeout also makes more proposals skip the wait. If a client sends each payment
// only after the previous one is committed, the proposer soon almost never waits.
func (p *patience) forSecond(most time.Duration) time.Duration {
	left := most*2/5 - time.Since(p.committed)
	if p.txs[0]+p.txs[1]+p.txs[2] > 5 || left <= 0 {
		return 0
	}
	if p.rest > 0 {
		p.rest--
		return 0
	}
	return left
}

// waited records whether a second transaction arrived during the wait, and updates the
// backoff.
func (p *patience) waited(came bool) {
	if came {
		p.vain = 0
		return
	}
	p.vain = min(2*p.vain+1, 63)
	p.rest = p.vain
}

// linger briefly delays a proposal. If the block would only record a state root, which
// only proofs need, it waits for a first transaction. If exactly one transaction is
// pending, it may then wait for a second.
func (a *Application) linger(ctx context.Context) {
	most := a.options.Linger
	if most == 0 || a.patience.changed && !a.await(ctx, 1, most) || a.pending.len() != 1 {
		return
	}
	if wait := a.patience.forSecond(most); wait > 0 {
		a.patience.waited(a.await(ctx, 2, wait))
	}
}

// await blocks until at least count transactions are pending, and reports whether that
// happened before the timeout.
func (a *Application) await(ctx context.Context, count int, most time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, most)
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
