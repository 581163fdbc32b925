package comet

import (
	"errors"
	"fmt"
	"runtime/debug"
	"strings"

	"github.com/cometbft/cometbft/libs/protoio"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/comet/wal"
	"github.com/tallystick/tallystick/node/setup/lastsign"
)

// This file handles a panic in consensus. testdata/panics.txt explains for each known panic why a peer cannot cause it.

const (
	// replayFunction is the name of the method that replays the WAL.
	replayFunction = "catchupReplay"
	panicRunbook   = `; see "Consensus panic" in docs/recover/troubleshooting.md`
)

// consensusPanic describes the panic that ended consensus.
type consensusPanic struct {
	place  string // the height, round and proposer
	reason string
	advice string // empty, or starts with a semicolon
}

// Wait blocks until consensus ends, and returns the cause. CometBFT recovers from a panic in
// consensus and keeps everything else running, so the caller must stop the node. The result is nil
// if consensus halted for an upgrade. Wait never returns if the engine stops during block sync.
func (e *Engine) Wait() error {
	e.Consensus.Wait()
	switch p := e.panicked.Load(); {
	case e.app.Outdated() != nil:
		return nil
	case p == nil:
		return errors.New("consensus stopped, and CometBFT gave no reason")
	case e.app.Err() != nil:
		return fmt.Errorf("consensus stopped at %s: the application failed: %w", p.place, e.app.Err())
	default:
		return fmt.Errorf("consensus stopped at %s: %s%s", p.place, p.reason, p.advice)
	}
}

// Panic returns the place and the text of the panic that ended consensus, or "".
func (e *Engine) Panic() string {
	if p := e.panicked.Load(); p != nil {
		return p.place + ": " + p.reason
	}
	return ""
}

// recordPanic stores the first consensus panic. It returns true if the panic is a halt for an upgrade, which the
// application has already reported, or if a different genesis document explains it.
// It must run on the goroutine that panicked, which owns the round state.
func (e *Engine) recordPanic(reason any) (reported bool) {
	rs := &e.Consensus.RoundState
	if err := e.genesis.explain(rs.Height, fmt.Sprint(reason)); err != nil {
		e.panicked.CompareAndSwap(nil, &consensusPanic{place: "height 1", reason: err.Error()})
		return true
	}
	p := &consensusPanic{
		place:  fmt.Sprintf("height %d, round %d, proposer %q", rs.Height, rs.Round, MemberName(e.app, rs.Validators.GetProposer().Address, "")),
		reason: shorten(fmt.Sprint(reason)),
		advice: panicAdvice(fmt.Sprint(reason), e.Config.Consensus.BlockTimeTolerance),
	}
	if !e.hasLocalCause(reason) {
		p.advice = "; restart the node" + panicRunbook
	}
	e.panicked.CompareAndSwap(nil, p)
	return e.app.Outdated() != nil
}

// hasLocalCause reports whether a panic is known to come from this node's storage, clock, release or genesis document.
func (e *Engine) hasLocalCause(reason any) bool {
	if contradictsGenesis(e.Consensus.Height, fmt.Sprint(reason)) {
		return true
	}
	_, storage := errors.AsType[*pebbledb.FailedError](asError(reason))
	return storage || strings.Contains(fmt.Sprint(reason), textWALFailed) || e.app.Err() != nil ||
		e.app.Outdated() != nil || panicAdvice(fmt.Sprint(reason), 0) != ""
}

// guardReplay calls a function that may start consensus, and reports whether the replay of the WAL panicked. CometBFT
// does not recover from that panic, so guardReplay ends consensus as CometBFT does after a later one. The same WAL
// would stop every start, so guardReplay also discards the messages that the node does not need.
func (e *Engine) guardReplay(start func()) (panicked bool) {
	defer func() {
		reason := recover()
		if panicked = reason != nil; !panicked {
			return
		}
		stack := string(debug.Stack())
		if !strings.Contains(stack, replayFunction) {
			panic(reason)
		}
		e.amended.EndAfterPanic(reason, stack, func() { // recordPanic has run by now
			if !e.hasLocalCause(reason) {
				p := *e.panicked.Load()
				p.advice = "; the replay of the consensus WAL failed, " + e.discardUnneeded() + panicRunbook
				e.panicked.Store(&p)
			}
		})
	}()
	start()
	return false
}

// discardUnneeded reduces the WAL to what this validator's votes depend on, and describes the outcome.
func (e *Engine) discardUnneeded() string {
	discarded := 0
	last, err := e.lastVote()
	if err == nil {
		discarded, err = wal.DiscardUnneeded(e.Config.Consensus.WalFile(), e.Chain.Height(), last)
	}
	switch {
	case err != nil:
		return fmt.Sprintf("and its peer messages cannot be discarded: %v", err)
	case discarded == 0:
		return "and no message can be discarded safely"
	}
	return fmt.Sprintf("so the peer messages that this node does not need were discarded (%d): restart the node", discarded)
}

// lastVote returns the last-sign state if it is a vote for the next block.
func (e *Engine) lastVote() (last wal.LastVote, err error) {
	state, _, err := lastsign.Read(e.Config.PrivValidatorStateFile())
	var vote cmtproto.CanonicalVote
	if state.Height != e.Chain.Height()+1 || protoio.UnmarshalDelimited(state.SignBytes, &vote) != nil || vote.Type == cmtproto.ProposalType {
		return last, err
	}
	return wal.LastVote{Signature: state.Signature, Parts: cmtproto.PartSetHeader(vote.BlockID.GetPartSetHeader())}, nil
}
