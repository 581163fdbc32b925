package comet

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	cometlog "github.com/cometbft/cometbft/libs/log"
	"github.com/cosmos/gogoproto/proto"
	"golang.org/x/time/rate"

	"github.com/tallystick/tallystick/node/comet/amend"
	"github.com/tallystick/tallystick/node/comet/screen"
)

// CometBFT logs an error for each invalid message of a peer, often with the message's content. These limits keep a peer
// from filling the log.
const (
	logInterval   = 10 * time.Second // between warnings or errors of one kind, after logBurst of them
	logBurst      = 100
	maxLogKinds   = 256 // further kinds share one limit
	maxValueBytes = 4 << 10
)

// Logger adapts slog for CometBFT, at levels that suit an operator. CometBFT's info messages,
// several per block, become debug messages, and its debug messages are dropped. Its errors about
// peers become warnings, because a peer that disconnects is not a fault of this node.
type Logger struct {
	Log *slog.Logger
	// Quiet is optional. While it returns true, all messages are logged at debug level. This is needed because
	// CometBFT logs errors about its own components during a normal shutdown.
	Quiet func() bool
	// Reported, if set, is an error that is logged elsewhere. Messages about it are demoted to debug.
	Reported error

	limit *logLimiter // nil if there is no limit
	with  []any       // not attached with slog.With, because most derived loggers never write
	p2p   bool        // whether this is the logger of the peer-to-peer module
}

// Debug implements cometlog.Logger.
func (l Logger) Debug(string, ...any) {}

// Info implements cometlog.Logger.
func (l Logger) Info(message string, keyvals ...any) { l.write(slog.LevelDebug, message, keyvals) }

// Warn implements cometlog.Logger.
func (l Logger) Warn(message string, keyvals ...any) { l.write(slog.LevelWarn, message, keyvals) }

// Error implements cometlog.Logger.
func (l Logger) Error(message string, keyvals ...any) {
	level := slog.LevelError
	if l.p2p {
		level = slog.LevelWarn
	}
	for i := 0; i+1 < len(keyvals); i += 2 {
		if keyvals[i] == "err" && l.isReported(keyvals[i+1]) {
			level = slog.LevelDebug
		}
	}
	l.write(level, message, keyvals)
}

func (l Logger) isReported(cause any) bool {
	err, ok := cause.(error)
	return ok && (errors.Is(err, l.Reported) || errors.Is(err, screen.ErrEnoughEvidence))
}

func (l Logger) write(level slog.Level, message string, keyvals []any) {
	if l.Quiet != nil && l.Quiet() {
		level = slog.LevelDebug
	}
	if level >= slog.LevelWarn && message != amend.TextPanic && l.limit != nil {
		if suppressed, ok := l.limit.allow(message); !ok {
			level = slog.LevelDebug
		} else if suppressed > 0 {
			keyvals = append([]any{"suppressed", suppressed}, keyvals...)
		}
	}
	if l.Log.Enabled(context.Background(), level) {
		l.Log.Log(context.Background(), level, shorten(message), plainValues(slices.Concat(l.with, keyvals))...)
	}
}

// With implements cometlog.Logger.
func (l Logger) With(keyvals ...any) cometlog.Logger {
	for i := 0; i+1 < len(keyvals); i += 2 {
		if keyvals[i] == "module" && (keyvals[i+1] == "p2p" || keyvals[i+1] == "pex") {
			l.p2p = true
		}
	}
	l.with = append(slices.Clip(l.with), keyvals...)
	return l
}

// logLimiter limits each kind of message separately, so that a flood of one kind does not hide the others. A message's
// kind is its text up to the first colon, because CometBFT formats a peer's data into a few messages after a colon.
type logLimiter struct {
	mu    sync.Mutex
	kinds map[string]*logKind // guarded by mu
}

func newLogLimiter() *logLimiter { return &logLimiter{kinds: map[string]*logKind{}} }

type logKind struct {
	limit      *rate.Limiter
	suppressed int // since the last message that was allowed
}

// allow reports whether a message is within its limit, and if so, how many of its kind were suppressed before it.
func (l *logLimiter) allow(message string) (suppressed int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	text, _, _ := strings.Cut(shorten(message), ":")
	if l.kinds[text] == nil && len(l.kinds) >= maxLogKinds {
		text = ""
	}
	kind := l.kinds[text]
	if kind == nil {
		kind = &logKind{limit: rate.NewLimiter(rate.Every(logInterval), logBurst)}
		l.kinds[text] = kind
	}
	if !kind.limit.Allow() {
		kind.suppressed++
		return 0, false
	}
	suppressed, kind.suppressed = kind.suppressed, 0
	return suppressed, true
}

// plainValues converts errors and Stringers to short strings, and protobuf messages to their type,
// and renames keys that slog reserves.
func plainValues(keyvals []any) []any {
	out := slices.Clone(keyvals)
	for i := range out {
		switch v := out[i].(type) {
		case error:
			out[i] = shorten(v.Error())
		case proto.Message:
			out[i] = fmt.Sprintf("%T", v)
		case fmt.Stringer:
			out[i] = shorten(v.String())
		}
		if i%2 == 0 && (out[i] == slog.MessageKey || out[i] == slog.LevelKey || out[i] == slog.TimeKey) {
			out[i] = fmt.Sprint("detail_", out[i])
		}
	}
	return out
}

func shorten(text string) string {
	if len(text) > maxValueBytes {
		return text[:maxValueBytes] + "..."
	}
	return text
}
