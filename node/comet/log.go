package comet

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	cometlog "github.com/cometbft/cometbft/libs/log"
	"github.com/cosmos/gogoproto/proto"
	"golang.org/x/time/rate"

	"github.com/tallystick/tallystick/node/comet/screen"
)

// CometBFT logs an error for each invalid message of a peer, often with the message's content. These limits keep a peer
// from filling the log.
const (
	logRate       = 1 // warnings and errors per second, after logBurst of them; the others are logged at debug level
	logBurst      = 300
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

	panicked func(reason any) (reported bool)
	limit    *rate.Limiter // nil if there is no limit
	with     []any         // not attached with slog.With, because most derived loggers never write
	p2p      bool          // whether this is the logger of the peer-to-peer module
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
		if keyvals[i] == "err" && l.isReported(message, keyvals[i+1]) {
			level = slog.LevelDebug
		}
	}
	l.write(level, message, keyvals)
}

func (l Logger) isReported(message string, cause any) bool {
	if err, ok := cause.(error); ok && (errors.Is(err, l.Reported) || errors.Is(err, screen.ErrEnoughEvidence)) {
		return true
	}
	return message == textConsensusPanic && l.panicked != nil && l.panicked(cause)
}

func (l Logger) write(level slog.Level, message string, keyvals []any) {
	if l.Quiet != nil && l.Quiet() {
		level = slog.LevelDebug
	}
	if level >= slog.LevelWarn && message != textConsensusPanic && l.limit != nil && !l.limit.Allow() {
		level = slog.LevelDebug
	}
	if l.Log.Enabled(context.Background(), level) {
		l.Log.Log(context.Background(), level, message, plainValues(slices.Concat(l.with, keyvals))...)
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
