package bench

import (
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/tallystick/tallystick/ledger"
)

// The histogram's range, in microseconds, and precision.
const (
	shortest    = 1
	longest     = int64(time.Hour / time.Microsecond)
	significant = 3
)

// recorder collects the results of a run: each transaction's outcome and
// latency, and the balance changes that the receipts imply.
type recorder struct {
	mu        sync.Mutex // guards the fields below
	plan      *plan
	submitted uint64
	committed uint64
	refused   uint64
	lost      uint64
	untaken   uint64            // not counted in submitted
	late      uint64            // committed, but found only after the run
	reasons   map[string]uint64 // number of refusals, by reason
	retries   map[string]uint64 // number of resends, by reason
	latency   *hdrhistogram.Histogram
	interval  *hdrhistogram.Histogram // since the last call of live
	change    []int64                 // balance change by account, in smallest units
	last      time.Time               // time of the last receipt
	height    ledger.Height           // highest height of any receipt
	before    uint64                  // committed at the last call of live
}

func newRecorder(p *plan) *recorder {
	return &recorder{
		plan: p, reasons: make(map[string]uint64), retries: make(map[string]uint64), change: make([]int64, len(p.accounts)),
		latency: newHistogram(), interval: newHistogram(),
	}
}

func newHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(shortest, longest, significant) }

// sent counts a transaction that is handed to a link for the first time.
func (b *recorder) sent() {
	b.mu.Lock()
	b.submitted++
	b.mu.Unlock()
}

// receipt records a committed transaction. now is when the receipt arrived.
func (b *recorder) receipt(j *job, code ledger.Code, height ledger.Height, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.height = max(b.height, height)
	if now.After(b.last) {
		b.last = now
	}
	if !b.count(code) {
		return
	}
	b.move(j)
	took := min(max(now.Sub(j.due).Microseconds(), shortest), longest)
	// Within the histogram's range recording cannot fail.
	_ = b.latency.RecordValue(took)
	_ = b.interval.RecordValue(took)
}

// found records a committed transaction that was found after the run, and so
// has no meaningful latency. moved reports whether the balances to be verified
// include it.
func (b *recorder) found(j *job, code ledger.Code, height ledger.Height, moved bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if moved {
		b.height = max(b.height, height)
	}
	if !b.count(code) {
		return
	}
	b.late++
	if moved {
		b.move(j)
	}
}

// count records a receipt's code and reports whether the transaction was
// applied.
func (b *recorder) count(code ledger.Code) (applied bool) {
	if code == ledger.Applied {
		b.committed++
		return true
	}
	b.refused++
	b.reasons[code.String()]++
	return false
}

// move records the balance changes of an applied transaction.
func (b *recorder) move(j *job) {
	b.plan.eachLeg(j.index, func(from, to int, units uint64) {
		b.change[from] -= int64(units)
		b.change[to] += int64(units)
	})
}

func (b *recorder) refusal(reason string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refused++
	b.reasons[reason]++
}

func (b *recorder) retry(reason string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.retries[reason]++
}

func (b *recorder) setLost(count int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lost = uint64(count)
}

// notTaken records count transactions that were due but that no node accepted,
// and removes them from submitted.
func (b *recorder) notTaken(count int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.untaken = uint64(count)
	b.submitted -= b.untaken
}

// Live holds the statistics of a run in progress.
type Live struct {
	Elapsed            time.Duration
	Submitted          uint64
	Committed          uint64
	Refused            uint64
	Waiting            uint64    // due and not answered
	TransfersPerSecond float64   // since the previous report
	LatencyMs          LatencyMs // since the previous report
}

// live returns the current statistics and starts a new interval. since is the
// length of the interval that just ended.
func (b *recorder) live(elapsed, since time.Duration) Live {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := Live{
		Elapsed: elapsed, Submitted: b.submitted, Committed: b.committed, Refused: b.refused,
		Waiting:            b.submitted - b.committed - b.refused - b.lost,
		TransfersPerSecond: perSecond((b.committed-b.before)*uint64(b.plan.legs), since),
		LatencyMs:          percentiles(b.interval),
	}
	b.before = b.committed
	b.interval.Reset()
	return out
}

func perSecond(count uint64, d time.Duration) float64 {
	if d <= 0 {
		return 0
	}
	return float64(count) / d.Seconds()
}

func percentiles(h *hdrhistogram.Histogram) LatencyMs {
	if h.TotalCount() == 0 {
		return LatencyMs{}
	}
	ms := func(microseconds int64) float64 { return float64(microseconds) / 1000 }
	return LatencyMs{
		P50: ms(h.ValueAtQuantile(50)), P90: ms(h.ValueAtQuantile(90)), P99: ms(h.ValueAtQuantile(99)),
		Max: ms(h.Max()),
	}
}
