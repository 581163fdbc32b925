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
	mu       sync.Mutex // guards the fields below
	plan     *plan
	totals   Result // only the counts; engine.result fills in the rest
	latency  *hdrhistogram.Histogram
	interval *hdrhistogram.Histogram // since the last call of live
	change   []int64                 // balance change by account, in smallest units
	last     time.Time               // time of the last receipt
	height   ledger.Height           // highest height of any receipt
	before   uint64                  // the committed count at the last call of live
}

func newRecorder(p *plan) *recorder {
	return &recorder{
		plan: p, totals: Result{Reasons: map[string]uint64{}, Retries: map[string]uint64{}}, change: make([]int64, len(p.accounts)),
		latency: newHistogram(), interval: newHistogram(),
	}
}

func newHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(shortest, longest, significant) }

// The sent method counts a transaction that is handed to a link for the first time.
func (b *recorder) sent() {
	b.mu.Lock()
	b.totals.Submitted++
	b.mu.Unlock()
}

// receipt records a committed transaction. now is when the receipt arrived.
func (b *recorder) receipt(j *job, code ledger.Code, height ledger.Height, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if now.After(b.last) {
		b.last = now
	}
	if !b.count(j, code, height, true) {
		return
	}
	took := min(max(now.Sub(j.due).Microseconds(), shortest), longest)
	// Within the histogram's range recording cannot fail.
	_ = b.latency.RecordValue(took)
	_ = b.interval.RecordValue(took)
}

// The found method records a committed transaction that was found after the run, and so has no meaningful
// latency. If moved is true, the transaction also counts towards the expected balances.
func (b *recorder) found(j *job, code ledger.Code, height ledger.Height, moved bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.count(j, code, height, moved) {
		b.totals.Late++
	}
}

// count records a receipt's code and reports whether the transaction was applied. If moved is true, it also records
// the height, and the balance changes of an applied transaction.
func (b *recorder) count(j *job, code ledger.Code, height ledger.Height, moved bool) (applied bool) {
	if moved {
		b.height = max(b.height, height)
	}
	if code != ledger.Applied {
		b.totals.Refused++
		b.totals.Reasons[code.String()]++
		return false
	}
	b.totals.Committed++
	if moved {
		b.plan.eachLeg(j.index, func(from, to int, units uint64) {
			b.change[from] -= int64(units)
			b.change[to] += int64(units)
		})
	}
	return true
}

func (b *recorder) refusal(reason string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.totals.Refused++
	b.totals.Reasons[reason]++
}

func (b *recorder) retry(reason string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.totals.Retries[reason]++
}

// notTaken records transactions that were due but that no node accepted, and subtracts their count from
// Submitted.
func (b *recorder) notTaken(count int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.totals.NotTaken = uint64(count)
	b.totals.Submitted -= b.totals.NotTaken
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

// live returns the current statistics and starts a new interval. The since argument is the length of the interval
// that just ended.
func (b *recorder) live(elapsed, since time.Duration) Live {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := Live{
		Elapsed: elapsed, Submitted: b.totals.Submitted, Committed: b.totals.Committed, Refused: b.totals.Refused,
		Waiting:            b.totals.Submitted - b.totals.Committed - b.totals.Refused,
		TransfersPerSecond: perSecond((b.totals.Committed-b.before)*uint64(b.plan.legs), since),
		LatencyMs:          percentiles(b.interval),
	}
	b.before = b.totals.Committed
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
