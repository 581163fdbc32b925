package comet

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

func TestLatePrecommitIsNoErrorButAForgedOneIs(t *testing.T) {
	set, keys := types.RandValidatorSet(1, 10)
	lastCommit := types.NewVoteSet("network", 5, 1, cmtproto.PrecommitType, set)
	var out strings.Builder
	l := &lateVoteLogger{Logger: Logger{Log: slog.New(slog.NewTextHandler(&out, nil))}}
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
