package comet

import (
	"sync/atomic"
	"time"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/types"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/tallystick/tallystick/node/comet/presence"
)

// timeout has the fields of CometBFT's unexported timeoutInfo.
type timeout = struct {
	Duration time.Duration         `json:"duration"`
	Height   int64                 `json:"height"`
	Round    int32                 `json:"round"`
	Step     cstypes.RoundStepType `json:"step"`
}

// adjustedTicker passes each timeout of consensus through a function. T is timeoutInfo, which can only be named
// through type inference.
type adjustedTicker[T ~timeout] struct {
	consensus.TimeoutTicker
	schedule func(T)
	adjust   func(timeout) time.Duration
}

// ScheduleTimeout implements consensus.TimeoutTicker.
func (t adjustedTicker[T]) ScheduleTimeout(info T) {
	adjusted := timeout(info)
	adjusted.Duration = t.adjust(adjusted)
	t.schedule(T(adjusted))
}

func newAdjustedTicker[T ~timeout](ticker consensus.TimeoutTicker, schedule func(T), adjust func(timeout) time.Duration) adjustedTicker[T] {
	return adjustedTicker[T]{ticker, schedule, adjust}
}

// timeouts skips the rounds of absent proposers. CometBFT's configuration is never changed. It also passes on the
// validator set and the proposer, which other goroutines could only read by waiting for the consensus lock.
type timeouts struct {
	round      *cstypes.RoundState // the live state, which only the consensus goroutine may read
	absent     func(presence.Address) bool
	proposing  func(height int64, round int32, proposer types.Address) // called before each round's proposal
	skipped    prometheus.Counter
	validators atomic.Pointer[[]presence.Address] // the latest validator set; nil until consensus starts
}

// install makes consensus use t. Consensus must not have started.
func (t *timeouts) install(state *consensus.State, r prometheus.Registerer) {
	t.round = &state.RoundState
	t.skipped = promauto.With(r).NewCounter(prometheus.CounterOpts{
		Name: "tallystick_node_proposers_skipped_total",
		Help: "Rounds in which this node did not wait for the proposer, because that validator was unreachable or could not vote.",
	})
	ticker := consensus.NewTimeoutTicker()
	state.SetTimeoutTicker(newAdjustedTicker(ticker, ticker.ScheduleTimeout, t.adjust))
}

// adjust returns the duration of a timeout. In the round of an absent proposer, a node waits neither for a
// proposal nor, once more than two thirds have precommitted nil, for the remaining precommits.
//
// Safety never depends on timeouts. Liveness needs a round in which an honest proposer gets enough time, so only
// as many rounds are skipped as there can be faulty validators.
func (t *timeouts) adjust(to timeout) time.Duration {
	if to.Step == cstypes.RoundStepNewHeight {
		return to.Duration // the first of these is scheduled outside the consensus goroutine
	}
	set := t.round.Validators
	addresses := make([]presence.Address, set.Size())
	for i, v := range set.Validators {
		addresses[i] = presence.Address(v.Address)
	}
	t.validators.Store(&addresses)
	if to.Step == cstypes.RoundStepPropose {
		t.proposing(to.Height, to.Round, set.GetProposer().Address)
	}

	if to.Round != t.round.Round || int(to.Round) >= set.Size()/3 || !t.absent(presence.Address(set.GetProposer().Address)) {
		return to.Duration
	}
	switch to.Step {
	case cstypes.RoundStepPropose:
		t.skipped.Inc()
		return 0
	case cstypes.RoundStepPrecommitWait:
		if block, decided := t.round.Votes.Precommits(to.Round).TwoThirdsMajority(); decided && block.IsZero() {
			return 0
		}
	}
	return to.Duration
}
