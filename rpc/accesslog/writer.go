package accesslog

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// writeInterval is the longest time that a line waits for a working disk, and therefore the most that a crash loses.
	writeInterval = 250 * time.Millisecond
	// The writer starts early once writeBytes are waiting. Lines beyond maxBufferBytes, about 40,000, are dropped.
	writeBytes     = 256 << 10
	maxBufferBytes = 8 << 20
	closeTimeout   = 2 * time.Second
)

// The reasons for dropping lines, as in gap lines and metrics.
const (
	reasonBlocked    = "blocked"
	reasonUnwritable = "unwritable"
	reasonDiskFull   = "diskFull"
)

var errDiskFull = errors.New("the disk is nearly full")

// buffer holds the lines that are waiting for the writer. Each call of Write has one line, and never blocks.
type buffer struct {
	metrics *metrics
	filling chan struct{} // signals that writeBytes are waiting

	mu      sync.Mutex // guards the fields below
	text    []byte
	since   time.Time // when the first line of text was added
	dropped gap
}

func (b *buffer) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	before := len(b.text)
	if before+len(line) > maxBufferBytes {
		b.dropped = b.dropped.plus(1, time.Now())
		b.metrics.dropped.WithLabelValues(reasonBlocked).Inc()
		return len(line), nil
	}
	if before == 0 {
		b.text, b.since = slices.Grow(b.text, 2*writeBytes), time.Now() // growing in steps costs as much as the lines
	}
	if b.text = append(b.text, line...); before < writeBytes && len(b.text) >= writeBytes {
		select {
		case b.filling <- struct{}{}:
		default:
		}
	}
	return len(line), nil
}

// take empties the buffer, which continues with the memory of spare.
func (b *buffer) take(spare []byte) (text []byte, since time.Time, dropped gap) {
	b.mu.Lock()
	defer b.mu.Unlock()
	text, since, dropped = b.text, b.since, b.dropped
	b.text, b.dropped = spare[:0], gap{}
	return text, since, dropped
}

// writer moves lines from its buffer to its output.
type writer struct {
	*metrics
	buffer   buffer
	stop     func()
	stopping chan struct{}
	stopped  chan struct{}

	// Only the goroutine of run uses these fields.
	out      io.Writer
	problems *slog.Logger
	spare    []byte
	gaps     map[string]gap // the dropped lines that no written line has reported yet, by reason
	failure  string         // the reason why the last write failed, or ""
}

func newWriter(out io.Writer, problems *slog.Logger) *writer {
	w := &writer{metrics: newMetrics(), stopping: make(chan struct{}), stopped: make(chan struct{}), out: out, problems: problems, gaps: map[string]gap{}}
	w.buffer.metrics, w.buffer.filling = w.metrics, make(chan struct{}, 1)
	w.stop = sync.OnceFunc(func() { close(w.stopping) })
	return w
}

// run writes until close is called. It calls prepare before each write.
func (w *writer) run(prepare func(closing bool)) {
	defer close(w.stopped)
	ticker := time.NewTicker(writeInterval)
	defer ticker.Stop()
	for closing := false; !closing; {
		select {
		case <-ticker.C:
		case <-w.buffer.filling:
		case <-w.stopping:
			closing = true
		}
		prepare(closing)
		w.flush()
	}
	if f, ok := w.out.(interface{ close() }); ok {
		f.close()
	}
}

func (w *writer) close() {
	w.stop()
	select {
	case <-w.stopped:
	case <-time.After(closeTimeout):
	}
}

// flush writes the waiting lines, and then the gaps. An unreported gap makes it retry a failed output even without calls.
func (w *writer) flush() {
	text, since, dropped := w.buffer.take(w.spare)
	if dropped.calls > 0 {
		w.gaps[reasonBlocked] = w.gaps[reasonBlocked].plus(dropped.calls, dropped.since)
		w.problems.Warn("the access log has dropped lines, because its output is too slow", "lines", dropped.calls)
	}
	all := bytes.NewBuffer(text)
	for _, reason := range slices.Sorted(maps.Keys(w.gaps)) {
		w.gaps[reason].emit(all, reason, "")
	}
	if all.Len() > 0 {
		written, err := w.out.Write(all.Bytes())
		w.settle(err, bytes.Count(text[min(written, len(text)):], []byte("\n")), since)
	}
	if w.spare = text; cap(text) > 4*writeBytes { // return the memory of a backlog
		w.spare = nil
	}
}

// settle records the result of a write, which has lost some lines if it failed. It logs each change of state once.
func (w *writer) settle(err error, lost int, since time.Time) {
	failure := ""
	switch {
	case err == nil:
		clear(w.gaps)
	case errors.Is(err, errDiskFull):
		failure = reasonDiskFull
	default:
		failure = reasonUnwritable
	}
	if lost > 0 {
		w.gaps[failure] = w.gaps[failure].plus(lost, since)
		w.dropped.WithLabelValues(failure).Add(float64(lost))
	}
	switch {
	case failure == w.failure:
	case err == nil:
		w.unwritable.Set(0)
		w.problems.Info("the access log is being written again")
	default:
		w.unwritable.Set(1)
		w.problems.Error("cannot write the access log, so calls are served without a record: "+
			"make its directory writable, free some space, or choose another directory", "err", err)
	}
	w.failure = failure
}
