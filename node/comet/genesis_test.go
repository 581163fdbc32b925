package comet

import (
	"log/slog"
	"strings"
	"testing"
)

func TestGenesisMismatchIsReportedOnlyIfThePeerSendsAWellFormedHash(t *testing.T) {
	var log strings.Builder
	own, other := strings.Repeat("a", 64), strings.Repeat("b", 64)
	g := newGenesisCheck(Options{GenesisHash: own, Log: Logger{Log: slog.New(slog.NewTextHandler(&log, nil))}})
	for _, hash := range []string{"", "\x1b[2J", other + "b", own, other, own, other} {
		g.hear("peer", Release{}.announcement(hash))
		if problem := g.problem(); (problem != "") != (hash == other) {
			t.Errorf("after the hash %q, the problem is %q", hash, problem)
		}
	}
	if lines := strings.Count(log.String(), "\n"); lines != 1 {
		t.Errorf("one peer caused %d log lines", lines)
	}
	for height, reason := range map[int64]string{1: textFutureBlock, 2: textWrongHeader} {
		if err := g.explain(height, reason); err != nil {
			t.Errorf("%q at height %d: %v", reason, height, err)
		}
	}
}
