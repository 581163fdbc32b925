package app

import (
	"math"
	"sync"
	"time"

	"github.com/tallystick/tallystick/crypto"
)

// Pacing constants. Weights are in bytes, as computed by weights.of. A payment weighs
// about 256.
const (
	// smallWeight is the maximum weight of a small block: 32 payments.
	smallWeight = 32 * 256
	// The weight limit of a paced block starts at firstPacedWeight (256 payments), and
	// stays between minPacedWeight (64 payments) and maxPacedWeight (4,096 payments).
	minPacedWeight   = 64 * 256
	maxPacedWeight   = 4096 * 256
	firstPacedWeight = 256 * 256
	// A member counts as light (low-volume) if its pending transactions weigh at most 1/lightPart of a paced
	// block's weight limit.
	lightPart = 4
	// pacingPeriod is how long pacing stays active after a transaction arrives from a
	// light member.
	pacingPeriod = 10 * time.Second
)

// blockPacer keeps blocks small while one member sends more transactions than fit in a block and another
// member sends few. The second member is called a light member. Small blocks keep the light member's latency
// close to normal. At other times blocks are not paced, because full-size blocks give the highest throughput
// and delay no other member.
//
// The pacer measures how long transactions are pending on this node before they are
// committed, and adjusts the block size until the latency of light members meets the
// target. It therefore adapts to any hardware, network and load. It affects only the
// blocks that this node proposes.
type blockPacer struct {
	percent int           // target latency as a percentage of the usual; 0 disables pacing
	period  time.Duration // pacingPeriod, except in tests

	mu sync.Mutex // guards the fields below
	measured
	light crypto.Address // the light member that most recently sent a transaction
	at    time.Time      // when that transaction arrived; zero if none has
}

// measured contains a blockPacer's current estimates.
type measured struct {
	usual time.Duration // smoothed usual latency; 0 if unknown
	limit uint64        // maximum weight of a paced block
}

// blockLatency summarises how long a block's transactions were pending.
type blockLatency struct {
	weight uint64 // the block's weight
	all    waits
	light  waits // transactions of light members only
}

type waits struct {
	sum   time.Duration
	count int
}

func (w *waits) add(d time.Duration) { w.sum, w.count = w.sum+d, w.count+1 }

// mean returns the mean wait, or 0 if there are no samples.
func (w *waits) mean() time.Duration { return w.sum / time.Duration(max(w.count, 1)) }

func newBlockPacer(percent int) *blockPacer {
	return &blockPacer{percent: percent, period: pacingPeriod, measured: measured{limit: firstPacedWeight}}
}

func (p *blockPacer) estimates() measured {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.measured
}

// lightMemberLimit returns the maximum pending weight of a light member.
func (p *blockPacer) lightMemberLimit() uint64 { return p.estimates().limit / lightPart }

// committed updates the estimates from a committed block.
func (p *blockPacer) committed(w blockLatency) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if mean := w.all.mean(); mean > 0 {
		p.updateUsualLatency(mean, w.weight)
	}
	if w.light.count > 0 && w.light.count < w.all.count && p.usual > 0 {
		p.raiseUsualLatency(w.light.mean(), w.weight)
		p.adjustLimit(float64(p.usual)*float64(p.percent)/100/float64(w.light.mean()), w.weight)
	}
}

// updateUsualLatency folds a block's mean latency into the usual latency. A mean below
// the usual latency always counts. A higher mean counts only for a small block, because
// overload increases everyone's latency. The caller must hold mu.
func (p *blockPacer) updateUsualLatency(mean time.Duration, weight uint64) {
	switch {
	case p.usual == 0:
		p.usual = mean
	case mean < p.usual:
		p.usual -= (p.usual - mean) / 16
	case weight <= smallWeight:
		p.usual += (mean - p.usual) / 16
	}
}

// raiseUsualLatency slowly raises the estimate of the usual latency if light members wait longer than the
// estimate even at the minimum block size. The network itself has then become slower, and an outdated estimate
// would keep blocks at the minimum size under load, delaying every transaction that does not fit. The estimate
// takes about 200 such blocks to double. The caller must hold mu.
func (p *blockPacer) raiseUsualLatency(light time.Duration, weight uint64) {
	if p.limit == minPacedWeight && weight <= 2*minPacedWeight && light > p.usual {
		p.usual += min(light-p.usual, p.usual) / 256
	}
}

// adjustLimit scales the block weight limit by the ratio of target latency to observed latency.
// Each step is damped, because a new limit takes a few blocks to show its effect. The
// limit does not rise while blocks stay below the limit. The caller must hold mu.
func (p *blockPacer) adjustLimit(ratio float64, weight uint64) {
	if ratio > 1 && weight < p.limit {
		return
	}
	factor := max(0.7, min(math.Sqrt(ratio), 1.2))
	p.limit = max(minPacedWeight, min(uint64(float64(p.limit)*factor), maxPacedWeight))
}

// recordArrival records the arrival of a transaction from member, whose pending
// transactions now have the given total weight.
func (p *blockPacer) recordArrival(now time.Time, member crypto.Address, weight uint64) {
	if p.percent == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if weight <= p.limit/lightPart {
		p.light, p.at = member, now
	}
}

// weightLimit returns the next block's weight limit (0 if pacing is inactive) and the light member that most
// recently sent a transaction. The caller applies the limit only if a different member's pending transactions
// exceed it.
func (p *blockPacer) weightLimit(now time.Time) (limit uint64, light crypto.Address) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.percent == 0 || p.usual == 0 || p.at.IsZero() || now.Sub(p.at) > p.period {
		return 0, light
	}
	return p.limit, p.light
}
