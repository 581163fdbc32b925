package comet

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/cometbft/cometbft/consensus"
	cometlog "github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/types"
)

// lateVoteLogger demotes the error about a precommit that arrives after its height was committed in another round. A
// check before delivery cannot prevent that error, because the vote may already be queued. Consensus first logs why it
// cannot add a vote, and then an error that omits the cause.
type lateVoteLogger struct {
	cometlog.Logger
	late atomic.Bool // the next consensus.ErrAddingVote is about a late precommit
}

// Info implements cometlog.Logger.
func (l *lateVoteLogger) Info(message string, keyvals ...any) {
	if hasError(keyvals, types.ErrVoteUnexpectedStep) {
		l.late.Store(true)
	}
	l.Logger.Info(message, keyvals...)
}

// Error implements cometlog.Logger.
func (l *lateVoteLogger) Error(message string, keyvals ...any) {
	if hasError(keyvals, consensus.ErrAddingVote) && l.late.Swap(false) {
		l.Logger.Debug(message, keyvals...)
		return
	}
	l.Logger.Error(message, keyvals...)
}

func hasError(keyvals []any, target error) bool {
	return slices.ContainsFunc(keyvals, func(value any) bool {
		err, _ := value.(error)
		return errors.Is(err, target)
	})
}
