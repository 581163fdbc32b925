package amend

import (
	"sync/atomic"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/tallystick/tallystick/node/comet/presence"
)

// timeouts skips the rounds of absent proposers. CometBFT's configuration is never changed. It also passes on the
// validator set, which other goroutines could only read by waiting for the consensus lock.
type timeouts struct {
	round      *cstypes.RoundState // the live state, which only the consensus goroutine may read
	absent     func(presence.Address) bool
	skipped    prometheus.Counter
	validators atomic.Pointer[[]presence.Address] // the latest validator set; nil until consensus starts
}

func newSkippedCounter(r prometheus.Registerer) prometheus.Counter {
	return promauto.With(r).NewCounter(prometheus.CounterOpts{
		Name: "tallystick_node_proposers_skipped_total",
		Help: "Rounds in which this node did not wait for the proposer, because that validator was unreachable or could not vote.",
	})
}

// Validators returns the addresses of the current validators, or nil until consensus has started. It does not block.
func (c *Consensus) Validators() []presence.Address {
	if addresses := c.timeouts.validators.Load(); addresses != nil {
		return *addresses
	}
	return nil
}

func (t *timeouts) publishValidators() {
	addresses := make([]presence.Address, t.round.Validators.Size())
	for i, v := range t.round.Validators.Validators {
		addresses[i] = presence.Address(v.Address)
	}
	t.validators.Store(&addresses)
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
	t.publishValidators()
	set := t.round.Validators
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
