package bench

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
)

// engine sends a plan's transactions over the links.
type engine struct {
	cfg     *Config
	plan    *plan
	results *recorder
	router
	slots chan struct{} // one element per transaction in flight; nil at a fixed rate

	start   time.Time
	cpu     time.Duration // the process's CPU time when drive starts; once drive ends, the CPU time that it used
	elapsed time.Duration // how long drive took
	late    uint64        // transactions signed during the load; owned by feed

	jobs      sync.Mutex      // guards the fields below
	open      map[uint64]*job // jobs without a response
	inDoubt   []*job          // jobs that were rejected, but may have been accepted on an earlier send
	feedEnded bool            // feed has ended
	done      chan struct{}   // closed when feed has ended and open is empty
}

// The delay before resending a job that a node did not accept starts at
// firstPause and doubles up to lastPause.
const (
	firstPause = 20 * time.Millisecond
	lastPause  = time.Second
	// The interrupted constant is the maximum grace period after the user interrupts the run.
	interrupted = 3 * time.Second
	// maxLost is the maximum number of lost transaction hashes to report.
	maxLost = 10
	// batchDelay is how long a due transaction waits to be batched with the following ones, so that at a high
	// rate one timer serves many transactions. The delay counts as latency.
	batchDelay = 2 * time.Millisecond
)

func newEngine(cfg *Config, p *plan) *engine {
	e := &engine{cfg: cfg, plan: p, results: newRecorder(p), open: make(map[uint64]*job), done: make(chan struct{})}
	e.ready = sync.NewCond(&e.router.mu)
	if cfg.Rate == 0 {
		e.slots = make(chan struct{}, cfg.Inflight)
	}
	return e
}

// drive sends the plan's transactions when they are due. It returns when all have been answered, or when the
// grace period for late responses ends.
func (e *engine) drive(ctx context.Context) {
	linked, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	for _, u := range e.cfg.URLs {
		e.links = append(e.links, newLink(u, e))
	}
	for _, l := range e.links {
		running.Go(func() { l.run(linked) })
	}
	e.start, e.cpu = time.Now(), processTime()
	reporting, stopReports := context.WithCancel(linked)
	running.Go(func() { e.report(reporting) })
	e.feed(ctx)
	grace := cmp.Or(e.cfg.Grace, defaultGrace)
	if ctx.Err() != nil {
		grace = min(grace, interrupted)
	}
	select {
	case <-e.done:
	case <-time.After(grace):
	}
	stopReports()
	cancel()
	running.Wait()
	e.cpu, e.elapsed = processTime()-e.cpu, time.Since(e.start)
	// A transaction needs a lookup only if some node may have accepted it.
	unanswered := len(e.open)
	maps.DeleteFunc(e.open, func(_ uint64, j *job) bool { return !j.inDoubt })
	e.results.notTaken(unanswered - len(e.open))
}

// feed queues jobs until the duration is over. At a fixed rate it queues every
// planned transaction, even if it falls behind schedule.
func (e *engine) feed(ctx context.Context) {
	if e.cfg.Rate == 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, e.start.Add(e.cfg.Duration))
		defer cancel()
	}
	for i := uint64(0); e.plan.total == 0 || i < e.plan.total; i++ {
		due, ok := e.nextDue(ctx, i)
		if !ok {
			break
		}
		raw, ready := e.plan.raw(i)
		if !ready {
			e.late++
		}
		j := &job{index: i, raw: raw, due: due, home: e.plan.sender(i) % len(e.links)}
		e.jobs.Lock()
		e.open[i] = j
		e.jobs.Unlock()
		e.results.sent()
		e.push(j, j.home)
	}
	e.jobs.Lock()
	defer e.jobs.Unlock()
	e.feedEnded = true
	if len(e.open) == 0 {
		close(e.done)
	}
}

// nextDue waits until transaction i is due. At a fixed rate, that time is determined before the run; otherwise
// transaction i is due when an earlier transaction frees a slot.
func (e *engine) nextDue(ctx context.Context, i uint64) (due time.Time, ok bool) {
	if e.cfg.Rate == 0 {
		select {
		case e.slots <- struct{}{}:
			return time.Now(), ctx.Err() == nil
		case <-ctx.Done():
			return time.Time{}, false
		}
	}
	due = e.start.Add(time.Duration(float64(i) / e.cfg.Rate * float64(time.Second)))
	if early := time.Until(due); early > 0 {
		awake.Sleep(ctx, early+batchDelay)
	}
	return due, ctx.Err() == nil
}

// reroute requeues the unanswered jobs of a broken link. The node may already
// have accepted them.
func (e *engine) reroute(waiting map[uint64]*job) {
	jobs := slices.SortedFunc(maps.Values(waiting), func(a, b *job) int { return a.due.Compare(b.due) })
	for _, j := range jobs {
		j.inDoubt = true
		e.results.retry("connection lost")
		e.push(j, j.home+j.failures)
	}
}

// The answered method handles a node's response to a job.
func (e *engine) answered(j *job, a answer) {
	switch {
	case a.failed && (a.temporary() || a.code == ledger.CodeNonceTooHigh):
		e.again(j, a)
	case !e.finish(j): // the job already has a result
	case !a.failed:
		e.results.receipt(j, a.code, a.height, time.Now())
	case j.inDoubt:
		// The job may be committed or pending on another node; settle looks it up later.
		e.jobs.Lock()
		e.inDoubt = append(e.inDoubt, j)
		e.jobs.Unlock()
	default:
		e.results.refusal(a.reason())
	}
}

// The again method resends a job with exponential backoff. If the wait for the receipt timed out, the job goes to
// the same node once more: that node already has the transaction, whereas another node would have to validate it.
// In all other cases, and after a second timeout, the job goes to the next node.
func (e *engine) again(j *job, a answer) {
	e.results.retry(a.reason())
	switch a.name {
	case "busy", "poolFull", "accountQuota", "memberQuota", "catchingUp", "rateLimited":
		j.failures++
	case client.NameTimeout:
		j.inDoubt, j.timeouts = true, j.timeouts+1
		if j.timeouts%2 == 0 {
			j.failures++
		}
	default:
		j.inDoubt = j.inDoubt || a.temporary()
		j.failures++
	}
	pause := min(firstPause<<min(j.attempts-1, 10), lastPause)
	time.AfterFunc(pause, func() { e.push(j, j.home+j.failures) })
}

// finish closes a job. It returns false if the job was already closed.
func (e *engine) finish(j *job) (ok bool) {
	e.jobs.Lock()
	_, ok = e.open[j.index]
	delete(e.open, j.index)
	if e.feedEnded && ok && len(e.open) == 0 {
		close(e.done)
	}
	e.jobs.Unlock()
	if ok && e.slots != nil {
		<-e.slots
	}
	return ok
}

func (e *engine) report(ctx context.Context) {
	if e.cfg.Live == nil {
		return
	}
	tick := time.Tick(time.Second)
	before := e.start
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-tick:
			e.cfg.Live(e.results.live(now.Sub(e.start), now.Sub(before)))
			before = now
		}
	}
}

// settle looks up, on every node, the jobs that got no definite response. Calling settle again may find
// transactions that were counted as lost. If height is not 0, a transaction committed above that height counts in
// the totals, but not in the expected balances.
func (e *engine) settle(ctx context.Context, c *client.Client, height ledger.Height) {
	for _, j := range e.open {
		e.inDoubt = append(e.inDoubt, j)
	}
	clear(e.open)
	left := e.inDoubt[:0]
	for i, j := range e.inDoubt {
		e.cfg.Stage("look up unanswered", i, len(e.inDoubt))
		receipt, _ := c.Receipt(ctx, crypto.Keccak256(j.raw)) // a failed lookup leaves the job in doubt
		if receipt == nil {
			left = append(left, j)
			continue
		}
		at := ledger.Height(receipt.Height)
		e.results.found(j, ledger.Code(receipt.Code), at, height == 0 || at <= height)
	}
	e.inDoubt = left
}

func (e *engine) result() *Result {
	b := e.results
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.totals
	r.Elapsed = max(b.last.Sub(e.start), 0)
	if r.Late > 0 {
		r.Elapsed = e.elapsed
	}
	if e.elapsed > 0 {
		r.Cores = e.cpu.Seconds() / e.elapsed.Seconds()
	}
	r.TransfersPerSecond = perSecond(r.Committed*uint64(e.plan.legs), r.Elapsed)
	r.LatencyMs = percentiles(b.latency)
	r.SignedLate = e.late
	r.Lost = uint64(len(e.inDoubt))
	for _, j := range e.inDoubt[:min(len(e.inDoubt), maxLost)] {
		r.LostHashes = append(r.LostHashes, crypto.Keccak256(j.raw))
	}
	return &r
}
