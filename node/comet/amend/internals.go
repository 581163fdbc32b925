package amend

import (
	"errors"
	"io"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/libs/events"
	cometlog "github.com/cometbft/cometbft/libs/log"
	cometsync "github.com/cometbft/cometbft/libs/sync"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"github.com/go-kit/kit/metrics"
)

// This file has every access to a private field of CometBFT, and every hook into its consensus.
// ../reliances_test.go quotes the source that each one relies on.

// privateField returns the address of an unexported field. It panics if an upgrade has changed the field's name or type.
func privateField[T any](owner any, name string) *T {
	field := reflect.ValueOf(owner).Elem().FieldByName(name)
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Interface().(*T)
}

func (c *Consensus) installHooks() {
	*privateField[*sm.BlockExecutor](c.state, "blockExec") = c.o.Executor

	bus := privateField[events.EventSwitch](c.state, "evsw")
	*bus = eventHook{*bus, c}

	propose := privateField[func(int64, int32)](c.state, "decideProposal")
	stockPropose := *propose
	*propose = func(height int64, round int32) {
		c.chooseProposal()
		stockPropose(height, round)
	}

	prevote := privateField[func(int64, int32)](c.state, "doPrevote")
	stockPrevote := *prevote
	*prevote = func(height int64, round int32) {
		if !c.prevoteLostBlock() {
			stockPrevote(height, round)
		}
	}

	c.o.Metrics.BlockGossipPartsReceived = partHook{c.o.Metrics.BlockGossipPartsReceived, c}
	c.state.SetLogger(&logHook{Logger: c.state.Logger, panicked: c.o.Panicked})
	ticker := consensus.NewTimeoutTicker()
	c.state.SetTimeoutTicker(newTickerHook(ticker, ticker.ScheduleTimeout, c))
}

// exclusively calls f under the consensus mutex.
func (c *Consensus) exclusively(f func()) {
	mutex := privateField[cometsync.RWMutex](c.state, "mtx")
	mutex.Lock()
	defer mutex.Unlock()
	f()
}

// committedState is GetState for a caller that holds the consensus mutex. The caller must not change the result.
func (c *Consensus) committedState() sm.State { return *privateField[sm.State](c.state, "state") }

// signer returns the signer of consensus, and the address of its key at this height.
func (c *Consensus) signer() (types.PrivValidator, types.Address) {
	key := *privateField[crypto.PubKey](c.state, "privValidatorPubKey")
	if key == nil { // an external signer has never answered
		return nil, nil
	}
	return *privateField[types.PrivValidator](c.state, "privValidator"), key.Address()
}

// announceStep tells the reactor, and so the peers, the current round and step.
func (c *Consensus) announceStep() {
	(*privateField[events.EventSwitch](c.state, "evsw")).FireEvent(types.EventNewRoundStep, *c.round)
}

// EndAfterPanic ends a consensus whose replay has panicked, as CometBFT ends it after a later panic. It calls `closed`
// once the WAL is closed, and before State.Wait returns.
func (c *Consensus) EndAfterPanic(reason any, stack string, closed func()) {
	c.state.Logger.Error(TextPanic, "err", reason, "stack", stack)
	log := *privateField[consensus.WAL](c.state, "wal")
	_ = log.Stop() // fails only if it has already stopped
	log.Wait()
	closed()
	close(*privateField[chan struct{}](c.state, "done"))
}

// RequireSync makes a reactor that has not started wait for block sync, which CometBFT skips for a sole validator.
func RequireSync(r *consensus.Reactor) { privateField[atomic.Bool](r, "waitSync").Store(true) }

// eventHook wraps the synchronous events with which consensus informs its reactor.
type eventHook struct {
	events.EventSwitch
	c *Consensus
}

// FireEvent implements events.EventSwitch.
func (h eventHook) FireEvent(event string, data events.EventData) {
	h.EventSwitch.FireEvent(event, data)
	switch event {
	case types.EventNewRoundStep:
		h.c.stepEntered()
	case types.EventVote:
		if vote := data.(*types.Vote); vote.Height == h.c.round.Height {
			h.c.voteAdded(vote)
		}
	}
}

// partHook wraps the counter of received parts. Updating that counter is the only call that consensus makes between
// storing a block's last part and decoding the block.
type partHook struct {
	metrics.Counter
	c *Consensus
}

// With implements metrics.Counter.
func (h partHook) With(labels ...string) metrics.Counter {
	if len(labels) == 2 && labels[1] == "true" { // the part belongs to the expected block
		h.c.partAdded()
	}
	return h.Counter.With(labels...)
}

// timeout has the fields of CometBFT's unexported timeoutInfo.
type timeout = struct {
	Duration time.Duration         `json:"duration"`
	Height   int64                 `json:"height"`
	Round    int32                 `json:"round"`
	Step     cstypes.RoundStepType `json:"step"`
}

// tickerHook wraps the timer of consensus. T is timeoutInfo, which can only be named through type inference.
type tickerHook[T ~timeout] struct {
	consensus.TimeoutTicker
	c *Consensus
}

func newTickerHook[T ~timeout](ticker consensus.TimeoutTicker, schedule func(T), c *Consensus) tickerHook[T] {
	c.schedule = func(to timeout) { schedule(T(to)) }
	return tickerHook[T]{ticker, c}
}

// Start implements consensus.TimeoutTicker. Consensus calls it between opening the WAL and replaying it.
func (h tickerHook[T]) Start() error {
	log := privateField[consensus.WAL](h.c.state, "wal")
	*log = replayHook{*log, h.c}
	return h.TimeoutTicker.Start()
}

// ScheduleTimeout implements consensus.TimeoutTicker.
func (h tickerHook[T]) ScheduleTimeout(info T) {
	to := timeout(info)
	if to.Step == cstypes.RoundStepPropose {
		h.c.roundStarted()
	}
	to.Duration = h.c.timeouts.adjust(to)
	h.c.schedule(to)
}

// replayHook wraps the WAL, to supply the records that consensus replays.
type replayHook struct {
	consensus.WAL
	c *Consensus
}

// SearchForEndHeight implements consensus.WAL. Consensus calls it twice, before the replay. The first call checks that
// the current height has not ended, which wal.Replay checks too.
func (h replayHook) SearchForEndHeight(height int64, _ *consensus.WALSearchOptions) (io.ReadCloser, bool, error) {
	if height == h.c.round.Height {
		return nil, false, nil
	}
	records, err := h.c.restore(height)
	return records, err == nil, err
}

// TextPanic is what CometBFT logs after it has recovered from a panic that ended consensus.
const TextPanic = "CONSENSUS FAILURE!!!"

// logHook wraps the log of consensus, and changes no state of consensus. It reports a panic, which CometBFT only logs.
//
// It also demotes the error about a precommit that arrives after its height was committed in another round. A check
// before delivery cannot prevent that error, because the vote may already be queued. Consensus first logs why it cannot
// add a vote, and then an error that omits the cause.
type logHook struct {
	cometlog.Logger
	panicked func(reason any) (reported bool)
	late     atomic.Bool // the next consensus.ErrAddingVote is about a late precommit
}

// Info implements cometlog.Logger.
func (h *logHook) Info(message string, keyvals ...any) {
	if hasError(keyvals, types.ErrVoteUnexpectedStep) {
		h.late.Store(true)
	}
	h.Logger.Info(message, keyvals...)
}

// Error implements cometlog.Logger.
func (h *logHook) Error(message string, keyvals ...any) {
	switch {
	case message == TextPanic && h.panicked(keyvals[1]):
		h.Logger.Info(message, keyvals...)
	case hasError(keyvals, consensus.ErrAddingVote) && h.late.Swap(false):
		h.Logger.Debug(message, keyvals...)
	default:
		h.Logger.Error(message, keyvals...)
	}
}

func hasError(keyvals []any, target error) bool {
	return slices.ContainsFunc(keyvals, func(value any) bool {
		err, _ := value.(error)
		return errors.Is(err, target)
	})
}
