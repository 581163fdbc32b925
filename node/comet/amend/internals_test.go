package amend

import (
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/consensus"
	cometlog "github.com/cometbft/cometbft/libs/log"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func errorLog(out *strings.Builder) cometlog.Logger {
	return cometlog.NewFilter(cometlog.NewTMLogger(out), cometlog.AllowError())
}

func TestPanicIsReportedAndLoggedOnce(t *testing.T) {
	for _, logged := range []bool{false, true} {
		var out strings.Builder
		var reported []any
		l := &logHook{Logger: errorLog(&out), panicked: func(reason any) bool { reported = append(reported, reason); return logged }}
		l.Error("something else", "err", "not this")
		l.Error(TextPanic, "err", "the reason", "stack", "…")
		if len(reported) != 1 || reported[0] != "the reason" {
			t.Errorf("reported %v", reported)
		}
		if strings.Contains(out.String(), TextPanic) == logged {
			t.Errorf("already logged: %t; the log has %s", logged, out.String())
		}
	}
}

func TestErrorIsLoggedForForgedButNotLatePrecommits(t *testing.T) {
	set, keys := types.RandValidatorSet(1, 10)
	lastCommit := types.NewVoteSet("network", 5, 1, cmtproto.PrecommitType, set)
	var out strings.Builder
	l := &logHook{Logger: errorLog(&out)}
	for round, chainID := range []string{"network", "forged", "network"} {
		_, err := lastCommit.AddVote(types.MakeVoteNoError(t, keys[0], chainID, 0, 5, int32(round), cmtproto.PrecommitType, types.BlockID{}, time.Now()))
		out.Reset()
		l.Info("failed attempting to add vote", "err", err)
		l.Error("failed to process message", "err", consensus.ErrAddingVote)
		if (out.Len() > 0) != (chainID == "forged") {
			t.Errorf("%v: logged %q", err, out.String())
		}
	}
}
