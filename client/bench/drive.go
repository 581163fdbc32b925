package bench

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// engine sends a plan's transactions over the links.
type engine struct {
	cfg  *Config
	plan *plan
	book *recorder
	router
	slots chan struct{} // one element per transaction in flight; nil at a fixed rate
	lost  []crypto.Hash // set by settle

	start time.Time
	cpu   time.Duration // process CPU time: at the start, and afterwards the time used by drive
	drove time.Duration // how long drive took
	late  uint64        // transactions signed during the load; owned by feed

	jobs  sync.Mutex      // guards the fields below
	open  map[uint64]*job // jobs without a response
	doubt []*job          // rejected jobs, of which an earlier send may have been accepted
	unfed bool            // feed has ended
	done  chan struct{}   // closed when feed has ended and open is empty
}

// The delay before resending a job that a node did not accept starts at
// firstPause and doubles up to lastPause.
const (
	firstPause = 20 * time.Millisecond
	lastPause  = time.Second
	// interrupted is the maximum grace period after the user interrupts the run.
	interrupted = 3 * time.Second
	// maxLost is the maximum number of lost transaction hashes to report.
	maxLost = 10
	// company is how long a due transaction waits to be batched with the
	// following ones, so that one timer serves many at a high rate. It counts as
	// latency.
	company = 2 * time.Millisecond
)

func newEngine(cfg *Config, p *plan) *engine {
	e := &engine{cfg: cfg, plan: p, book: newRecorder(p), open: make(map[uint64]*job), done: make(chan struct{})}
	e.ready = sync.NewCond(&e.router.mu)
	if cfg.Rate == 0 {
		e.slots = make(chan struct{}, cfg.Inflight)
	}
	return e
}

// drive sends the plan's transactions when they are due. It returns when all
// have been answered, or when the grace period after the last one ends.
func (e *engine) drive(ctx context.Context) {
	linked, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	for _, u := range e.cfg.URLs {
		// The URL has already been dialled, so it is well formed.
		if l, err := newLink(u, e); err == nil {
			e.links = append(e.links, l)
		}
	}
	for _, l := range e.links {
		running.Go(func() { l.run(linked) })
	}
	e.start, e.cpu = time.Now(), processTime()
	reporting, stopReports := context.WithCancel(linked)
	running.Go(func() { e.report(reporting) })
	e.feed(ctx)
	grace := e.cfg.Grace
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
	e.cpu, e.drove = processTime()-e.cpu, time.Since(e.start)
	// Transactions that no node can have accepted need no lookup.
	unanswered := len(e.open)
	maps.DeleteFunc(e.open, func(_ uint64, j *job) bool { return !j.doubt })
	e.book.notTaken(unanswered - len(e.open))
}

// feed queues jobs until the duration is over. At a fixed rate it queues every
// planned transaction, even if it falls behind schedule.
func (e *engine) feed(ctx context.Context) {
	if e.cfg.Rate == 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, e.start.Add(e.cfg.Duration))
		defer cancel()
	}
	for i := uint64(0); e.cfg.Rate == 0 || i < e.plan.total; i++ {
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
		e.book.sent()
		e.push(j, j.home)
	}
	e.jobs.Lock()
	defer e.jobs.Unlock()
	e.unfed = true
	if len(e.open) == 0 {
		close(e.done)
	}
}

// nextDue waits until transaction i is due. At a fixed rate, that time is
// determined before the run; otherwise it is when an earlier transaction frees
// a slot.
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
		select {
		case <-time.After(early + company):
		case <-ctx.Done():
			return time.Time{}, false
		}
	}
	return due, ctx.Err() == nil
}

// reroute requeues the unanswered jobs of a broken link. The node may already
// have accepted them.
func (e *engine) reroute(waiting map[uint64]*job) {
	jobs := slices.SortedFunc(maps.Values(waiting), func(a, b *job) int { return a.due.Compare(b.due) })
	for _, j := range jobs {
		j.doubt = true
		e.book.retry("connection lost")
		e.push(j, j.home+j.strikes)
	}
}

// answered handles a node's response to a job.
func (e *engine) answered(j *job, a answer) {
	switch {
	case !a.failed:
		if e.finish(j) {
			e.book.receipt(j, a.code, a.height, time.Now())
		}
	case a.temporary() || a.code == ledger.CodeNonceTooHigh:
		e.again(j, a)
	case j.doubt:
		// The job may be committed or pending on another node; settle checks.
		if e.finish(j) {
			e.jobs.Lock()
			e.doubt = append(e.doubt, j)
			e.jobs.Unlock()
		}
	default:
		if e.finish(j) {
			e.book.refusal(reason(a))
		}
	}
}

// reason returns the label under which an error response is counted.
func reason(a answer) string {
	if a.name != "" {
		return a.name
	}
	return a.text
}

// again resends a job with exponential backoff. If the wait for the receipt
// timed out, the node already has the transaction and is asked once more,
// because another node would have to validate it again, adding load. In all
// other cases, and after a second timeout, the job goes to the next node.
func (e *engine) again(j *job, a answer) {
	e.book.retry(reason(a))
	switch a.name {
	case "busy", "poolFull", "accountQuota", "memberQuota", "catchingUp", "rateLimited":
		j.strikes++
	case client.NameTimeout:
		j.doubt, j.timeouts = true, j.timeouts+1
		if j.timeouts%2 == 0 {
			j.strikes++
		}
	default:
		j.doubt = j.doubt || a.temporary()
		j.strikes++
	}
	pause := min(firstPause<<min(j.sendings-1, 10), lastPause)
	time.AfterFunc(pause, func() { e.push(j, j.home+j.strikes) })
}

// finish closes a job. It returns false if the job was already closed.
func (e *engine) finish(j *job) (ok bool) {
	e.jobs.Lock()
	_, ok = e.open[j.index]
	delete(e.open, j.index)
	if e.unfed && ok && len(e.open) == 0 {
		close(e.done)
	}
	e.jobs.Unlock()
	if ok {
		e.release()
	}
	return ok
}

// release frees a slot for another job.
func (e *engine) release() {
	if e.slots != nil {
		<-e.slots
	}
}

func (e *engine) report(ctx context.Context) {
	if e.cfg.Live == nil {
		return
	}
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	before := e.start
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			e.cfg.Live(e.book.live(now.Sub(e.start), now.Sub(before)))
			before = now
		}
	}
}

// settle looks up, on every node, the jobs that got no definite response. It
// can be called again, and may then find transactions that were counted as
// lost. If height is not 0, receipts above it are counted but excluded from the
// expected balances.
func (e *engine) settle(ctx context.Context, c *client.Client, height ledger.Height) {
	for _, j := range e.open {
		e.doubt = append(e.doubt, j)
	}
	clear(e.open)
	left := e.doubt[:0]
	for i, j := range e.doubt {
		e.cfg.Stage("look up unanswered", i, len(e.doubt))
		code, at, found := e.lookup(ctx, c, j)
		if !found {
			left = append(left, j)
			continue
		}
		e.book.found(j, code, at, height == 0 || at <= height)
	}
	e.doubt, e.lost = left, nil
	for _, j := range left[:min(len(left), maxLost)] {
		e.lost = append(e.lost, crypto.Keccak256(j.raw))
	}
	e.book.setLost(len(left))
}

func (e *engine) lookup(ctx context.Context, c *client.Client, j *job) (ledger.Code, ledger.Height, bool) {
	hash := crypto.Keccak256(j.raw)
	for i := range c.URLs() {
		receipt, err := c.At(i).Receipt(ctx, hash)
		if err == nil && receipt != nil {
			return ledger.Code(receipt.Code), ledger.Height(receipt.Height), true
		}
	}
	return 0, 0, false
}

func (e *engine) result() *Result {
	b := e.book
	b.mu.Lock()
	defer b.mu.Unlock()
	elapsed := max(b.last.Sub(e.start), 0)
	if b.late > 0 {
		elapsed = e.drove
	}
	cores := 0.0
	if e.drove > 0 {
		cores = e.cpu.Seconds() / e.drove.Seconds()
	}
	return &Result{
		Submitted: b.submitted, Committed: b.committed, Refused: b.refused, Lost: b.lost, NotTaken: b.untaken,
		TransfersPerSecond: perSecond(b.committed*uint64(e.plan.legs), elapsed),
		LatencyMs:          percentiles(b.latency),
		Elapsed:            elapsed, Late: b.late, Cores: cores, SignedLate: e.late, Retries: b.retries, Reasons: b.reasons, LostHashes: e.lost,
	}
}
