package comet

import (
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"golang.org/x/time/rate"
)

type printsItself struct{ secret int }

func (printsItself) String() string { return "printed" }

func TestCometLogLevels(t *testing.T) {
	for _, c := range []struct {
		module string
		quiet  bool
		level  string
		want   string // "" for nothing at all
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
		l := Logger{Log: base, Quiet: quiet.Load, panicked: func(any) bool { t.Error("no failure was logged"); return false }}.With("module", c.module)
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

// TestConsensusFailureIsHeard: and shown, unless the operator knows better.
func TestConsensusFailureIsHeard(t *testing.T) {
	for _, told := range []bool{false, true} {
		var out strings.Builder
		var heard any
		log := slog.New(slog.NewTextHandler(&out, nil))
		l := Logger{Log: log, panicked: func(reason any) bool { heard = reason; return told }}.With("module", "consensus")
		l.Error("something else", "err", "not this")
		l.Error(textConsensusPanic, "err", "the reason", "stack", "…")
		if heard != "the reason" {
			t.Errorf("heard %v", heard)
		}
		if shown := strings.Contains(out.String(), textConsensusPanic); shown == told {
			t.Errorf("told %v, and the log says %s", told, out.String())
		}
	}
}

func TestPeerCannotFillTheLog(t *testing.T) {
	var out strings.Builder
	l := Logger{Log: slog.New(slog.NewTextHandler(&out, nil)), limit: rate.NewLimiter(0, 3)}.With("module", "blocksync")
	block := &bcproto.BlockResponse{Block: &cmtproto.Block{Data: cmtproto.Data{Txs: [][]byte{make([]byte, 1<<20)}}}}
	for range 10 {
		l.Error("Peer sent us invalid block", "msg", block, "err", errors.New(strings.Repeat("x", 1<<20)))
	}
	if lines := strings.Count(out.String(), "\n"); lines != 3 || out.Len() > 4*maxValueBytes {
		t.Errorf("logged %d bytes in %d lines", out.Len(), lines)
	}
	if l.Error(textConsensusPanic, "err", "the reason"); !strings.Contains(out.String(), "the reason") {
		t.Error("the limit hid a failure of consensus")
	}
}
