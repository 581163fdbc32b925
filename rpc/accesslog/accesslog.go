// Package accesslog records which API key made which call, as one line of JSON for each call. JSON-RPC, the explorer and
// the approvals service share it. docs/operate/access-log.md describes the lines.
//
// A call never waits for the disk. It adds its line to a buffer, which one goroutine writes a few times a second, and
// never syncs. If the buffer is full or a write fails, the lines are dropped and counted, and the next write reports
// them in a "gap" line. Limits on bound keys, refused calls and unauthenticated callers slow a flood that would rotate the
// history away.
//
// No field of a Call takes text from a request, so that secrets, memos and amounts stay out of the log. A caller can still
// encode any bytes as an address.
package accesslog

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// The limit on the lines of each key, and on those of all unauthenticated callers together. Call.limit selects the calls
// that count. One command of a customer can make dozens of calls at once.
const (
	linesPerSecond = 10
	burstLines     = 300
)

// Options configure a Log.
type Options struct {
	// The log is the file Name.jsonl in Dir, which is created for the first line. If Dir is empty, lines go to Stream.
	Dir, Name string
	Stream    io.Writer
	// CheckSpace returns an error if the log must not take more of a directory's disk. It is optional.
	CheckSpace func(dir string) error
	// Problems receives the causes of dropped lines. It is optional.
	Problems *slog.Logger
}

// Log is an access log, and a prometheus.Collector of its metrics. It is safe for concurrent use. A nil Log records nothing.
type Log struct {
	*writer
	start func() // starts the writer, which a server without keys never needs

	mu      sync.Mutex               // guards the fields below
	limits  map[string]*rate.Limiter // by key; "" for unauthenticated callers
	omitted map[string]gap           // the calls over the limits that no line has reported yet, likewise
}

// New returns a log without touching the disk. The caller must call Close.
func New(o Options) *Log {
	out := o.Stream
	if o.Dir != "" {
		out = &files{path: filepath.Join(o.Dir, o.Name+extension), checkSpace: o.CheckSpace, problems: problemsOf(o), fileMiB: fileMiB}
	}
	l := &Log{writer: newWriter(out, problemsOf(o)), limits: map[string]*rate.Limiter{}, omitted: map[string]gap{}}
	l.start = sync.OnceFunc(func() { go l.run(l.reportOmitted) })
	return l
}

func problemsOf(o Options) *slog.Logger { return cmp.Or(o.Problems, slog.New(slog.DiscardHandler)) }

// Start records that a server has begun to require keys. An unwritable directory therefore shows before the first call.
func (l *Log) Start(server string) {
	if l != nil {
		l.start()
		emit(&l.buffer, "start", "server", server)
	}
}

// Record adds the line of a call that has just ended, unless its caller has exceeded the limit.
func (l *Log) Record(c *Call) {
	if l == nil {
		return
	}
	l.start()
	now := time.Now()
	if group, limited := c.limit(); limited && !l.admit(group, now) {
		return
	}
	_, _ = l.buffer.Write(c.appendLine(make([]byte, 0, lineBytes), now)) // never fails
}

// admit counts a call against its group's limit, and reports whether it gets a line.
func (l *Log) admit(group string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.limits[group] == nil {
		l.limits[group] = rate.NewLimiter(linesPerSecond, burstLines)
	}
	if l.limits[group].Allow() {
		return true
	}
	l.omitted[group] = l.omitted[group].plus(1, now)
	l.metrics.omitted.Inc()
	return false
}

// reportOmitted adds a line for each group that has exceeded its limit. Unless the log is closing, it waits until a gap
// is a second old, so that a flood adds one such line a second.
func (l *Log) reportOmitted(closing bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for group, g := range l.omitted {
		if closing || time.Since(g.since) >= time.Second {
			g.emit(&l.buffer, "limit", group)
			delete(l.omitted, group)
		}
	}
}

// Close writes the remaining lines. It gives up after closeTimeout, so that a blocked disk cannot keep a process alive.
func (l *Log) Close() {
	if l != nil {
		l.start()
		l.close()
	}
}

// gap counts calls that have no line.
type gap struct {
	calls int
	since time.Time // of the first one
}

func (g gap) plus(calls int, since time.Time) gap {
	if g.calls == 0 || since.Before(g.since) {
		g.since = since
	}
	return gap{g.calls + calls, g.since}
}

// emit writes the gap's line. key is optional.
func (g gap) emit(to io.Writer, reason, key string) {
	fields := []any{"reason", reason, "lines", g.calls, "since", g.since.UTC()}
	if key != "" {
		fields = append(fields, "key", key)
	}
	emit(to, "gap", fields...)
}

// emit writes a line about the log itself.
func emit(to io.Writer, message string, fields ...any) {
	r := slog.NewRecord(time.Now().UTC(), slog.LevelInfo, message, 0)
	r.Add(fields...)
	_ = slog.NewJSONHandler(to, nil).Handle(context.Background(), r) // writes to memory
}
