package comet

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/node/comet/amend"
)

type printsItself struct{ secret int }

func (printsItself) String() string { return "printed" }

func TestCometLogLevelsAreMappedToSlogLevels(t *testing.T) {
	for _, c := range []struct {
		module string
		quiet  bool
		level  string
		want   string // empty if nothing is logged
	}{
		{"state", false, "debug", ""},
		{"state", false, "info", "DEBUG"},
		{"state", false, "warn", "WARN"},
		{"state", false, "error", "ERROR"},
		{"p2p", false, "error", "WARN"},
		{"state", true, "error", "DEBUG"},
		{"state", true, "warn", "DEBUG"},
	} {
		var out strings.Builder
		var quiet atomic.Bool
		quiet.Store(c.quiet)
		base := slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug - 8}))
		l := Logger{Log: base, Quiet: quiet.Load}.With("module", c.module)
		write := map[string]func(string, ...any){"debug": l.Debug, "info": l.Info, "warn": l.Warn, "error": l.Error}[c.level]
		write("happened", "msg", printsItself{7}, "err", errors.New("broken"), "odd")
		line := out.String()
		if c.want == "" {
			if line != "" {
				t.Errorf("%+v: %s", c, line)
			}
			continue
		}
		for _, part := range []string{"level=" + c.want, "msg=happened", "detail_msg=printed", "err=broken", "module=" + c.module} {
			if !strings.Contains(line, part) {
				t.Errorf("%+v: no %s in %s", c, part, line)
			}
		}
	}
}

// limited runs a test with a simulated clock and a rate-limited logger.
func limited(t *testing.T, test func(t *testing.T, l Logger, out *strings.Builder)) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		test(t, Logger{Log: slog.New(slog.NewTextHandler(&out, nil)), limit: newLogLimiter()}, &out)
	})
}

func TestPeerCannotFillTheLog(t *testing.T) {
	limited(t, func(t *testing.T, l Logger, out *strings.Builder) {
		block := &bcproto.BlockResponse{Block: &cmtproto.Block{Data: cmtproto.Data{Txs: [][]byte{make([]byte, 1<<20)}}}}
		long := strings.Repeat("x", 1<<20)
		for range 2 * logBurst {
			l.With("module", "blocksync").Error("Invalid evidence: "+long, "msg", block, "err", errors.New(long))
		}
		if lines := strings.Count(out.String(), "\n"); lines != logBurst || out.Len() > lines*3*maxValueBytes {
			t.Errorf("logged %d bytes in %d lines", out.Len(), lines)
		}
	})
}

func TestFloodOfOneLogMessageDoesNotSuppressOtherMessages(t *testing.T) {
	for name, text := range map[string]func(int) string{
		"constant":  func(int) string { return "Peer sent us invalid block" },
		"formatted": func(i int) string { return fmt.Sprintf("Invalid evidence: %d", i) },
	} {
		limited(t, func(t *testing.T, l Logger, out *strings.Builder) {
			for i := range 2000 {
				l.Error(text(i))
			}
			l.Error("disk failure")
			if !strings.Contains(out.String(), "disk failure") {
				t.Errorf("a flood of a %s message hid another message", name)
			}
		})
	}
}

func TestSuppressedMessagesAreCounted(t *testing.T) {
	limited(t, func(t *testing.T, l Logger, out *strings.Builder) {
		for range logBurst + 7 {
			l.Warn("flood")
		}
		for _, want := range []string{"msg=flood suppressed=7 peer=a\n", "msg=flood peer=a\n"} {
			out.Reset()
			time.Sleep(logInterval)
			l.Warn("flood", "peer", "a")
			if !strings.HasSuffix(out.String(), want) {
				t.Errorf("logged %q; want the suffix %q", out, want)
			}
		}
	})
}

func TestLogLimiterBoundsTheNumberOfDistinctMessages(t *testing.T) {
	limited(t, func(t *testing.T, l Logger, out *strings.Builder) {
		for i := range 10 * maxLogKinds {
			l.Error(fmt.Sprint("message ", i))
		}
		if lines := strings.Count(out.String(), "\n"); lines != maxLogKinds+logBurst || len(l.limit.kinds) > maxLogKinds+1 {
			t.Errorf("logged %d lines and stored %d kinds", lines, len(l.limit.kinds))
		}
		l.Error(amend.TextPanic, "err", "the reason")
		if !strings.Contains(out.String(), "the reason") {
			t.Error("the limit hid a failure of consensus")
		}
	})
}
