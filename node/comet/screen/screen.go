// Package screen checks the peer input that CometBFT v0.40 accepts without a check. The checks are of four kinds:
//
//   - Input is bounded before it is logged or decoded (items.go, messages.go, pace.go and parts.go).
//   - Bytes that no signature or hash covers must have their canonical value (proposal.go and evidence.go).
//   - A proposed block's time must be the median that the active protocol version uses (blocktime.go).
//   - Evidence must not have expired or been committed before (evidencepool.go, evidencedb.go and evidencerecord.go).
//
// The checks decide what a node pools, proposes and prevotes. They never refuse a block for which more than two
// thirds of the voting power have voted, because validators of earlier releases may already have committed that block.
//
// Those validators also relay a faulty member's proposals and evidence, so such messages are ignored and their sender
// stays connected.
package screen

import (
	"log/slog"
	"sync"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"golang.org/x/time/rate"
)

// Metric counts the rejected messages of each member.
const Metric = "tallystick_node_peer_faults_total"

// logInterval is the shortest time between two equal log messages about one member, so that a member cannot fill the log.
const logInterval = time.Minute

// Options are the inputs of a Screen. The functions must be safe for concurrent use.
type Options struct {
	Genesis *types.GenesisDoc
	// MaxBlockBytes returns the ledger's limit on the transaction bytes of the next block.
	MaxBlockBytes func() uint64
	// Validators returns the validator set of a height. It may omit the proposer priorities.
	Validators func(height int64) (*types.ValidatorSet, error)
	// MedianTime returns the time that the next block must have, given its last commit.
	MedianTime func(commit *types.Commit, signers *types.ValidatorSet) (time.Time, error)
	// Punished reports whether the ledger ignores a validator's offence at a height, because of a later punishment.
	Punished func(validator types.Address, offence int64) bool
	// Member returns the name of the member that has a consensus address or, if that is nil, a node ID.
	Member   func(validator types.Address, node p2p.ID) string
	Log      *slog.Logger
	Registry prometheus.Registerer
}

// Screen holds the checks of one node.
type Screen struct {
	o      Options
	faults *prometheus.CounterVec

	// Attach sets these two fields.
	round    *cstypes.RoundState        // the live state, which only the consensus goroutine may use
	snapshot func() *cstypes.RoundState // returns a copy of that state, after waiting for the consensus lock

	// checked is the latest complete block that checkParts has seen, so that repeated parts cost nothing. The consensus
	// goroutine owns it.
	checked *types.PartSet

	allowances allowances
	pool       evidencePool

	mu     sync.Mutex
	logged map[warning]time.Time // when each warning was last logged; guarded by mu
}

// warning is a log message about a member.
type warning struct{ text, member string }

// New returns a Screen. The caller passes CometBFT's components through the methods Client and EvidenceDB
// while it constructs them, and then calls Attach and AttachEvidence.
func New(o Options) *Screen {
	s := &Screen{o: o, logged: map[warning]time.Time{}, allowances: allowances{byNode: map[p2p.ID]*rate.Limiter{}}}
	s.faults = promauto.With(o.Registry).NewCounterVec(prometheus.CounterOpts{
		Name: Metric,
		Help: "Consensus, evidence and block sync messages that this node rejected, by the member that signed or sent them.",
	}, []string{"member"})
	return s
}

// Attach lets the checks read the live round state, and a copy of it that `snapshot` takes under the consensus lock.
// The checks never change that state. Consensus must not have started.
func (s *Screen) Attach(round *cstypes.RoundState, snapshot func() *cstypes.RoundState) {
	s.round, s.snapshot = round, snapshot
}

// blameProposer reports a fault of the round's proposer. A block's header cannot identify its author, because it may
// name any validator. A proposer that repeats the block of an earlier round is not reported, because it may know of a
// majority that this node has not yet seen.
func (s *Screen) blameProposer(rs *cstypes.RoundState, fault error) {
	if rs.Proposal != nil && rs.Proposal.POLRound >= 0 {
		return
	}
	s.report(s.o.Member(rs.Validators.GetProposer().Address, ""), fault, "height", rs.Height, "round", rs.Round)
}

// Blame reports a fault of the node that sent a message.
func (s *Screen) Blame(node p2p.ID, fault error) {
	s.report(s.o.Member(nil, node), fault, "peer", string(node))
}

func (s *Screen) report(member string, fault error, details ...any) {
	s.faults.WithLabelValues(member).Inc()
	s.warn("rejected a faulty message; see docs/start/security.md", member, append([]any{"reason", fault.Error()}, details...)...)
}

func (s *Screen) warn(text, member string, details ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w := (warning{text, member}); time.Since(s.logged[w]) >= logInterval {
		s.logged[w] = time.Now()
		s.o.Log.Warn(text, append([]any{"member", member}, details...)...)
	}
}
