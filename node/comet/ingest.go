package comet

import (
	"cmp"
	"errors"
	"fmt"
	"sync"

	"github.com/cometbft/cometbft/consensus"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/comet/blocksync"
)

// OnFetchedCommit sets a function that sees the commit of each fetched block before running consensus does. The votes of
// such a commit bypass the consensus reactor. OnFetchedCommit must be called before Start.
func (e *Engine) OnFetchedCommit(see func(*types.Commit)) { e.seeCommit = see }

// ProvenHeight returns a height that the network is known to have committed, from the commits that this node has fetched.
// It may be below the node's own height.
func (e *Engine) ProvenHeight() int64 { return e.fetcher.ProvenHeight() }

// ingester implements blocksync.Consensus.
type ingester struct {
	e     *Engine
	fail  func(error)
	ended func() <-chan struct{} // the channel is closed when consensus has ended
}

func newIngester(e *Engine, fail func(error)) ingester {
	return ingester{e, fail, sync.OnceValue(func() <-chan struct{} {
		ended := make(chan struct{})
		go func() {
			e.Consensus.Wait()
			close(ended)
		}()
		return ended
	})}
}

// State implements blocksync.Consensus.
func (i ingester) State() sm.State { return i.e.Consensus.GetState() }

// Outdated implements blocksync.Consensus.
func (i ingester) Outdated() bool { return i.e.app.Outdated() != nil }

// Ingest implements blocksync.Consensus.
func (i ingester) Ingest(state sm.State, block *types.Block, parts *types.PartSet, commit *types.Commit) error {
	e := i.e
	if e.Syncing() || !e.Consensus.IsRunning() { // the node was stopped before consensus could start
		return blocksync.ErrNoConsensus
	}
	validated := func(sm.State, *types.Block) error { return nil }
	candidate, err := consensus.NewIngestCandidate(block, parts, commit, nil, validated)
	if err != nil {
		return err
	}
	if err := candidate.Verify(state); err != nil {
		return err
	}
	if e.seeCommit != nil {
		e.seeCommit(commit)
	}
	// After a panic of consensus, such as the halt for an upgrade, IngestVerifiedBlock returns only when the node stops.
	result := make(chan error, 1)
	go func() { result <- e.Consensus.IngestVerifiedBlock(candidate) }()
	select {
	case <-i.ended():
		return blocksync.ErrNoConsensus
	case err = <-result:
	}
	if err != nil && !errors.Is(err, consensus.ErrAlreadyIncluded) {
		return err
	}
	// Peers keep sending votes for the heights that the node passes. Consensus adds none of them, so it renews no allowance.
	e.screen.RenewAllowances(block.Height+1, 0)
	return nil
}

// Invalid implements blocksync.Consensus. The advice is the same as if consensus had received the block.
func (i ingester) Invalid(height int64, reason error) {
	advice := cmp.Or(panicAdvice(reason.Error(), i.e.Config.Consensus.BlockTimeTolerance), "; restart the node"+panicRunbook)
	i.fail(fmt.Errorf("consensus stopped at height %d: +2/3 committed an invalid block: %s%s", height, shorten(reason.Error()), advice))
}
