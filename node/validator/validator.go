// Package validator signs a node's votes and proposals, and protects it from double-signing and from
// signing on a forked history. Every node has a consensus key. A node whose key is not in the
// validator set runs the same code, but is never asked to sign.
//
// This package connects the protections to CometBFT. They are implemented in signer (the last-sign
// state and the lock), fork (comparison of histories) and remotesigner (keys on another host or in an HSM).
package validator

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/internal/reactor"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/validator/fork"
	"github.com/tallystick/tallystick/node/validator/remotesigner"
	"github.com/tallystick/tallystick/node/validator/signer"
)

const (
	// checkInterval is how often the node checks whether the chain is waiting for this validator.
	checkInterval = time.Second
	// recentCommits is how many commits the node searches for this validator's signatures.
	recentCommits = 16
)

// Options are the inputs of Open.
type Options struct {
	Data      *datadir.Dir
	NodeKey   *p2p.NodeKey
	Peers     func() []string // a new slice of every ID that p2p.peers has listed since the start
	Started   time.Time       // when this node began to open
	Stopping  <-chan struct{} // closed when the node begins to stop
	Fail      func(error)     // stops the node
	PeersWait time.Duration   // overrides defaultPeersWait unless it is 0
	// NewChainUntil is the end of the operator's consent to signing block 1 without an answer from every peer.
	NewChainUntil time.Time
	// PeerHeights returns the heights that connected peers report, by node ID.
	PeerHeights func() map[string]ledger.Height
	// External is set if CometBFT connects to a signer itself (comet.priv_validator_laddr). That signer
	// provides its own double-sign protection, and the node only applies the locking rule and pauses voting.
	External bool
}

// Validator holds a node's consensus key, or its connection to a remote signer.
type Validator struct {
	o         Options
	log       *slog.Logger
	signer    *signer.Signer
	remote    *remotesigner.Client // nil if the key is in the home directory
	committed chan ledger.Height   // capacity 1
	asksPeers atomic.Bool          // a peer was listed before block sync ended

	// Attach sets these fields.
	engine       *comet.Engine
	guard        *fork.Guard
	key          keyWatch
	votes        voteLog
	startedAlone bool // the validator could commit alone when it started
}

// Open loads the consensus key and the last-sign state, and updates the state from the WAL. With a
// remote signer, it waits for the signer to connect.
func Open(o Options) (*Validator, error) {
	v := &Validator{o: o, log: o.Data.Log, committed: make(chan ledger.Height, 1)}
	if err := v.openSigner(); err != nil {
		return nil, errors.Join(err, v.Close())
	}
	return v, nil
}

func (v *Validator) openSigner() error {
	data := v.o.Data
	_ = atomicfile.RemoveTemporary(data.Home.DataDir()) // a crash can leave a copy of the lock record, which is harmless
	key, lost, err := v.loadKey()
	if err != nil {
		return err
	}
	if lost != nil {
		v.log.Warn("the last-sign state is lost; the node rebuilds it from the consensus WAL if possible, and otherwise voting is paused for a few blocks; "+
			"make sure that no other machine runs with this validator's key", "reason", lost)
	}
	v.signer = signer.New(key, signer.Options{
		StateFile: data.Home.ValidatorStateFile(), LockFile: data.Home.ValidatorLockFile(), PauseFile: data.Home.ValidatorPauseFile(),
		ChainID: data.Genesis.Doc.ChainID, Lost: lost != nil, Started: v.o.Started,
		KeyReplaced: nodehome.CreatedForAnotherKey(data.Home.ValidatorStateFile(), key.Key.Address), Log: v.log, Stop: v.o.Fail,
	})
	if v.remote != nil {
		v.signer.Remote = v.remote
	}
	if v.o.External {
		return nil
	}
	return v.signer.ReadWAL(data.Home.ConsensusLogFile(), int64(data.Ledger.Height()))
}

// Signer returns the signer to give to CometBFT.
func (v *Validator) Signer() types.PrivValidator { return v.signer }

// Attach installs double-sign protection and fork protection in an engine that has not started. The `owner`
// function returns the name of the member that runs a given node.
func (v *Validator) Attach(e *comet.Engine, owner func(nodeID string) string, r *prometheus.Registry) error {
	v.engine = e
	if err := v.installForkGuard(owner, r); err != nil {
		return err
	}
	if err := v.installSigner(); err != nil {
		return err
	}
	e.RestoreFrom(v.signedAt)
	v.controlSync()
	return nil
}

// installSigner lets the signer see this validator's votes in the chain and at peers.
func (v *Validator) installSigner() error {
	e := v.engine
	if v.o.External {
		e.SetReactor(comet.ConsensusReactor, fork.Gate(e.Reactor, nil))
		return v.signer.OpenExternal(v.consensus(), e.PubKey, v.o.Data.Home.ConsensusLogFile())
	}
	if err := v.signer.Open(v.consensus()); err != nil {
		return err
	}
	e.OnFetchedCommit(func(c *types.Commit) { v.signer.See(signer.VoteIn(c, e.PubKey.Address())) })
	peers := signer.NewPeers(e.PubKey.Address(), v.signer.See, func(a types.Address) *types.Vote {
		defer chaindb.OnDatabaseFailure(func(error) { runtime.Goexit() }) // the node is stopping, and nil would mean that there is no vote
		return v.signer.OrRecorded(signer.Newest(e.Consensus.GetRoundState(), e.Chain.BlockStore, a), a)
	})
	peers.SetLogger(e.Log)
	e.SetReactor("SIGNER", fork.Gate(peers, peers.Receive))
	// Double-sign protection also sees the votes that are still queued for the comparison of histories.
	e.SetReactor(comet.ConsensusReactor, fork.Gate(signer.NewReactor(e.Reactor, v.signer, peers, v.o.Stopping), v.signer.SeeMessage))
	return nil
}

// Committed notifies the validator of a new block. It does not block.
func (v *Validator) Committed(height ledger.Height) {
	reactor.TrySend(v.committed, height) // if the channel is full, the next notification covers this block too
}

// SyncStatus reports whether the node is catching up, whether the chain is halted, and whether the next block is overdue.
type SyncStatus interface {
	CatchingUp() bool
	Stalled() bool
	Overdue() bool
}

// Run checks this validator's signatures in new commits until ctx ends. It also saves the lock record of a slow round,
// retries missed votes, and logs a message if the chain is halted while voting is paused.
func (v *Validator) Run(ctx context.Context, status SyncStatus) {
	go v.castMissedVotes(ctx)
	defer v.signer.StopRetries()
	v.reportMissingBlocks()
	markStarted := sync.OnceFunc(v.markStarted)
	logged, checked := "", int64(0)
	warn := func(message, reason string) {
		if logged != message+reason {
			v.log.Warn(message, "reason", reason)
			logged = message + reason
		}
	}
	for tick := time.Tick(checkInterval); ; {
		select {
		case <-ctx.Done():
			return
		case height := <-v.committed:
			markStarted()
			if status.CatchingUp() {
				continue
			}
			if err := v.signer.ExemptReplica(int64(height)+1, v.validates); err != nil {
				v.o.Fail(err)
			}
			// The latest block's commit is included in the next block.
			if last := int64(height) - 1; !v.o.External {
				v.signer.SeeCommits(max(checked, last-recentCommits)+1, last)
				checked = last
			}
		case <-tick:
			v.signer.SaveSlowRound()
			switch reason := v.Paused(); {
			case reason == "":
			case status.Stalled():
				warn("the chain is halted", reason)
			case len(v.o.Peers()) == 0 && v.signer.AwaitsFirstBlock():
				warn("this validator is not voting", reason)
			case v.staleStanding().awaitsPeers(), status.Overdue() && status.CatchingUp() && v.signer.Stale():
				warn("this validator is waiting for its peers", reason)
			}
		}
	}
}

// Obstacles describes what keeps a validator from voting. An empty field does not apply.
type Obstacles struct {
	MissingBlocks string // it lacks blocks that are known to exist; excludes the other fields
	Signer        string // its remote signer is disconnected or failing
	LostVotes     string // resuming would not let it vote; the advice is signer.LostVotesRemedy
	Pause         string // any other pause by double-sign protection
}

// Obstacles returns the reasons why this validator is not voting.
func (v *Validator) Obstacles() Obstacles {
	if err := v.missingBlocks(); err != nil {
		return Obstacles{MissingBlocks: "this validator is not voting: " + err.Error()}
	}
	if err := v.signer.Blocked(); err != nil {
		return Obstacles{Signer: v.signerProblem(), LostVotes: "voting is paused: " + err.Error()}
	}
	return Obstacles{Signer: v.signerProblem(), Pause: v.explainPause()}
}

// Paused explains why this validator is not voting and what to do, or returns "".
func (v *Validator) Paused() string {
	o := v.Obstacles()
	if o.LostVotes != "" {
		o.LostVotes += "; " + signer.LostVotesRemedy
	}
	parts := []string{o.MissingBlocks, o.Signer, o.LostVotes, o.Pause}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "; ")
}

// explainPause describes a pause by double-sign protection, or returns "".
func (v *Validator) explainPause() string {
	reason, height := v.signer.Paused()
	switch s := v.staleStanding(); {
	case reason == "":
		return ""
	case s.peerAhead():
		return fmt.Sprintf("voting is paused at height %d: %s; do not resume voting while a peer has later blocks", height, reason)
	case s.unconfirmed && v.asksPeers.Load():
		return "voting is paused at height 1 until every node in p2p.peers has answered: " + reason +
			"; start those nodes or, only if the network has never committed a block, see `tally resume-votes --help` or `tally start --new-chain-until`"
	case s.unconfirmed:
		return "voting is paused at height 1: " + reason + "; " + signer.FirstBlockRemedy
	case s.awaitsPeers():
		reason += "; first connect the silent peers, or make sure that they have no later blocks"
	case s.commitsAlone() && !v.asksPeers.Load():
		reason += "; if other nodes have joined since, add them to p2p.peers and restart this node, because they may have later blocks"
	}
	return fmt.Sprintf("voting is paused at height %d until a few blocks are committed without this validator: %s; "+
		"if the network needs this vote, see `tally resume-votes --help`", height, reason)
}

// Close disconnects the remote signer, if there is one.
func (v *Validator) Close() error {
	if v.remote == nil {
		return nil
	}
	return v.remote.Close()
}
