package node

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/cometbft/cometbft/consensus"
	cometnode "github.com/cometbft/cometbft/node"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/fork"
	"github.com/tallystick/tallystick/node/nodehome"
	"github.com/tallystick/tallystick/node/signer"
)

// checkVotesEvery is how often the node checks whether the chain is waiting for this validator,
// and seenCommits is how many recent commits it searches for the validator's signatures.
const (
	checkVotesEvery = time.Second
	seenCommits     = 16
)

// openSigner loads the validator's key and last-sign state, and updates the state from the WAL.
func (n *Node) openSigner() error {
	validator, lost, err := n.loadValidator()
	if err != nil {
		return err
	}
	if lost != nil {
		n.log.Warn("the last-sign state is lost; it is rebuilt from the consensus WAL, or else voting is paused for a few blocks; "+
			"make sure that no other machine runs with this validator's key", "reason", lost)
	}
	n.signer = signer.New(validator, signer.Options{
		ChainID: n.genesis.Doc.ChainID, HoldFile: n.home.ValidatorHoldFile(), Lost: lost != nil, Began: n.born,
		Log: n.log, Stop: n.fail,
	})
	if n.remote != nil {
		n.signer.Remote = n.remote
	}
	if n.comet.PrivValidatorListenAddr != "" {
		return nil
	}
	return n.signer.ReadLog(filepath.Dir(n.home.ConsensusLogFile()), int64(n.store.Height()))
}

// guardVotes installs double-sign protection and fork protection. The chain must be open,
// and consensus must not have started.
func (n *Node) guardVotes() error {
	defer close(n.guarded)
	if err := n.installForkGuard(); err != nil {
		return err
	}
	reactor, ok := n.env.ConsensusReactor.(*consensus.Reactor)
	if !ok {
		return errors.New("open the chain: the consensus reactor is not CometBFT's")
	}
	if n.comet.PrivValidatorListenAddr != "" { // the external signer provides its own double-sign protection
		cometnode.CustomReactors(map[string]p2p.Reactor{"CONSENSUS": fork.Gate(reactor, nil)})(n.chain)
		return nil
	}
	if err := n.signer.Open(n.env.BlockStore); err != nil {
		return err
	}
	peers := signer.NewPeers(n.env.PubKey.Address(), n.signer.See, func(a types.Address) *types.Vote {
		return signer.Newest(n.consensus.GetRoundState(), n.env.BlockStore, a)
	})
	peers.SetLogger(newCometLogger(n.log, &n.quiet, n.consensusPanicked))
	cometnode.CustomReactors(map[string]p2p.Reactor{
		"SIGNER":    fork.Gate(peers, peers.Receive),
		"CONSENSUS": fork.Gate(signer.NewReactor(reactor, n.signer, peers, n.quit), n.previewVote),
	})(n.chain)
	return nil
}

// previewVote shows the signer a vote that is still waiting for a comparison of histories.
func (n *Node) previewVote(e p2p.Envelope) {
	if m, is := e.Message.(*cmtcons.Vote); is && m.Vote != nil {
		if vote, err := types.VoteFromProto(m.Vote); err == nil {
			n.signer.See(vote)
		}
	}
}

// watchVotes checks this validator's signatures in new commits, and logs when the chain is
// halted while voting is paused, until ctx ends.
func (n *Node) watchVotes(ctx context.Context) {
	n.reportMissingBlocks()
	markStarted := sync.OnceFunc(n.markStarted)
	ticker := time.NewTicker(checkVotesEvery)
	defer ticker.Stop()
	told, seen := "", int64(0)
	for {
		select {
		case <-ctx.Done():
			return
		case height := <-n.signed:
			markStarted()
			// The latest block's commit is included in the next block.
			if last := int64(height) - 1; n.comet.PrivValidatorListenAddr == "" && !n.CatchingUp() {
				n.signer.SeeCommits(max(seen, last-seenCommits)+1, last)
				seen = last
			}
		case <-ticker.C:
			if why := n.votesHeld(); why != "" && why != told && n.syncStatus().state == stalled {
				n.log.Warn("the chain is halted", "reason", why)
				told = why
			}
		}
	}
}

// votesHeld explains why this validator is not voting and what to do, or returns "".
func (n *Node) votesHeld() string {
	if err := n.missingBlocks(); err != nil {
		return "this validator is not voting: " + err.Error()
	}
	if n.remote != nil && !n.remote.Connected() {
		return fmt.Sprintf("this validator cannot vote: its signer is away: none with the key and ID of signer.key and signer.id has connected to signer.listen, %s", n.remote.Address())
	}
	reason, height := n.signer.Held()
	if reason == "" {
		return ""
	}
	return fmt.Sprintf("this validator holds back its vote on height %d, until some blocks are committed without it: %s; if the network needs that vote, "+
		"its operators can let it vote: see `tally resume-votes --help`", height, reason)
}

// ResumeVotes lets the validator in home, whose node is stopped, vote on height although it
// has lost the record of its earlier votes. It fails if voting is not paused at that height,
// or if the configured archive has that block or cannot be read.
func ResumeVotes(c config.Config, home nodehome.Dir, height ledger.Height) error {
	unlock, err := store.Lock(home.LedgerDir())
	if err != nil {
		return err
	}
	if err = checkNotArchived(c, home, int64(height)); err == nil {
		err = signer.Resume(home.ValidatorHoldFile(), int64(height))
	}
	return errors.Join(err, unlock())
}
