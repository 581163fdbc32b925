// Package amend holds every change that Tallystick makes to the state machine of CometBFT's consensus.
// docs/internals/consensus.md explains each change, and why it is safe.
//
// The changes keep the chain moving. Agreement does not depend on them: they alter which votes consensus requests, and
// package node/validator/signer refuses any vote that the algorithm forbids.
//
//	restore.go    resumes at the validator's last signature after a restart
//	locks.go      releases a lock that a majority has overtaken, and proposes the locked block
//	decision.go   keeps a decision until its block arrives
//	blocks.go     tells apart blocks with the same header, and discards blocks that must not be decoded
//	rounds.go     lets a lagging node skip rounds
//	timeouts.go   skips the waits of an absent proposer's round
//
// internals.go connects them to CometBFT. No other file of the node accesses CometBFT's private fields or reacts to its
// log messages.
package amend

import (
	"sync/atomic"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/node/comet/presence"
)

// Options are the inputs of Install. The consensus goroutine calls the functions, usually under the consensus mutex.
type Options struct {
	ChainID  string
	WALFile  string
	Metrics  *consensus.Metrics // the metrics that consensus updates
	Registry prometheus.Registerer
	// Executor replaces the block executor of consensus.
	Executor *sm.BlockExecutor
	// Validate checks a block that has had a majority.
	Validate func(sm.State, *types.Block) error
	// AcceptsParts reports whether consensus may keep the parts of a proposed block, and decode them once they are complete.
	AcceptsParts func(*types.PartSet) bool
	// PartAdded is called after AcceptsParts, if consensus keeps the parts. It must not block or change the state.
	PartAdded func(*cstypes.RoundState)
	// OwnBlock returns a new block to propose, or nil if consensus should build the block itself.
	OwnBlock func() (*types.Block, *types.PartSet)
	// Absent reports whether a validator is known to be unable to propose.
	Absent func(presence.Address) bool
	// Proposing is called before each round's proposal.
	Proposing func(height int64, round int32, proposer types.Address)
	// VoteAdded is called with the position of consensus after each added vote.
	VoteAdded func(height int64, round int32)
	// Panicked is called with the panic that ended consensus. It reports whether the cause has already been logged.
	Panicked func(reason any) (reported bool)
}

// Consensus is the amended consensus of one node.
type Consensus struct {
	o        Options
	state    *consensus.State
	timeouts timeouts
	schedule func(timeout)               // starts a timer of consensus
	later    atomic.Pointer[laterRounds] // of the current height; nil until consensus starts

	// These fields are set before consensus starts.
	signed  func(height int64) Signed
	skipWAL bool

	// The consensus goroutine owns these fields.
	round    *cstypes.RoundState // the live state
	emptied  *types.PartSet      // the set with which partAdded last replaced a block's parts
	restored *Lock               // the lock from before the restart; nil once it is released or its height has ended
}

// Install amends a consensus state that has not started. Call RestoreFrom before starting it.
func Install(state *consensus.State, o Options) *Consensus {
	c := &Consensus{o: o, state: state, round: &state.RoundState}
	c.timeouts = timeouts{round: c.round, absent: o.Absent, skipped: newSkippedCounter(o.Registry)}
	c.installHooks()
	return c
}

// voteAdded runs after consensus has added a vote of the current height, and before it acts on a new majority.
func (c *Consensus) voteAdded(vote *types.Vote) {
	c.releaseLock(vote.Round)
	c.keepDecision(vote.Round)
	if vote.Type == cmtproto.PrevoteType {
		c.dropProposedVariant(vote.Round)
	} else {
		c.fetchDecidedBlock(vote.Round)
	}
	c.o.VoteAdded(c.round.Height, c.round.Round)
}

// stepEntered runs after each step of consensus. A node that has lost blocks can reach the height of its last signature
// later than at the start.
func (c *Consensus) stepEntered() {
	if later := c.later.Load(); later != nil && later.votes != c.round.Votes {
		signed := c.signed(c.round.Height)
		c.startHeight(signed)
		c.queueRecorded(signed)
	}
}

func (c *Consensus) startHeight(signed Signed) {
	c.later.Store(newLaterRounds(c.o.ChainID, c.round))
	c.restoreLock(signed.Lock)
	c.restoreStep(signed)
	c.repeatVote(signed)
}

// roundStarted runs before consensus checks whose turn it is to propose.
func (c *Consensus) roundStarted() {
	c.rotateProposer()
	c.o.Proposing(c.round.Height, c.round.Round, c.round.Validators.GetProposer().Address)
}

// chooseProposal runs before this node proposes. Consensus proposes the ValidBlock, if there is one. For the result of
// OwnBlock, ValidRound stays -1, so the proposal cites no majority, and the node's next turn replaces the block.
func (c *Consensus) chooseProposal() {
	c.proposeLock()
	if rs := c.round; rs.ValidRound < 0 {
		rs.ValidBlock, rs.ValidBlockParts = c.o.OwnBlock()
	}
}
