package app

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
)

// proposed is a decoded block with its hash.
type proposed struct {
	hash []byte
	ledger.Block
}

func blockOf(hash []byte, height int64, at ledger.UnixTime, txs []*ledger.Tx, misbehavior []abci.Misbehavior) proposed {
	b := ledger.Block{Height: ledger.Height(height), Time: at, Txs: txs}
	b.Evidence, b.OffenceHeights = evidenceOf(misbehavior)
	return proposed{bytes.Clone(hash), b}
}

// execution is the execution of one block against the committed state. It has no
// durable effects. At most one exists at a time.
type execution struct {
	block   proposed
	genesis *genesis // set only for block 1
	stop    atomic.Bool
	done    chan struct{} // closed once the fields below are set

	response *abci.ResponseFinalizeBlock
	result   *ledger.BlockResult
	staged   *store.Staged
	err      error

	lastRound int32 // round in which the previous block was decided; set by FinalizeBlock
}

// The `is` method reports whether e executes the block with the given hash. It returns false if e is
// nil.
func (e *execution) is(hash []byte) bool {
	return e != nil && len(hash) > 0 && bytes.Equal(e.block.hash, hash)
}

// begin starts executing a block in the background, replacing any other execution. The
// caller must hold mu.
func (a *Application) begin(b proposed) {
	if a.decided != nil {
		return // FinalizeBlock has returned; Commit comes next
	}
	a.drop()
	e := a.newExecution(b)
	a.running = e
	c := a.latest.Load()
	go a.run(e, c)
}

func (a *Application) newExecution(b proposed) *execution {
	return &execution{block: b, genesis: a.genesis, done: make(chan struct{})}
}

// drop cancels the current execution, if any, and waits for it to finish. The caller
// must hold mu.
func (a *Application) drop() {
	e := a.running
	a.running, a.decided = nil, nil
	if e == nil {
		return
	}
	e.stop.Store(true)
	<-e.done
	if e.staged != nil {
		e.staged.Discard()
	}
	if e.err != nil && !errors.Is(e.err, errCancelled) {
		// An environment failure is fatal even in a block that consensus has not decided.
		a.fail(fmt.Errorf("execute block %d before it is decided: %w", e.block.Height, e.err))
	}
	a.metrics.executions.WithLabelValues("dropped").Inc()
}

// run executes e's block against the committed state c.
func (a *Application) run(e *execution, c *committed) {
	defer close(e.done)
	applied := a.timed("apply")
	result, err := ledger.Apply(c.net, e.block.Block, stoppableReader{c.reader, &e.stop})
	applied()
	if err != nil {
		e.err = err
		return
	}
	if e.staged, e.err = a.stage(e, result.Changes); e.err != nil {
		return
	}
	responded := a.timed("respond")
	e.response = toResponse(result)
	responded()
	root := e.staged.Root()
	e.response.AppHash = root[:]
	e.response.ValidatorUpdates = validatorUpdates(result.Validators)
	if announce(e.response, result.Upgrade, e.block.Height); e.block.WithoutUpgrade {
		// Revert the version that was announced one block earlier, so that headers keep the active version.
		e.response.ConsensusParamUpdates = versionUpdate(c.protocol)
	}
	e.result = result
}

// stage computes the state root that results from e's changes.
func (a *Application) stage(e *execution, changes []ledger.Change) (*store.Staged, error) {
	if e.stop.Load() {
		return nil, errCancelled
	}
	defer a.timed("stage")()
	if e.genesis != nil {
		changes = e.genesis.state.With(changes)
	}
	return a.store.Stage(changes)
}

// FinalizeBlock returns the results of the decided block. They usually come from the
// execution that ProcessProposal started. Repeated calls return the same results, and
// nothing is persisted before Commit.
func (a *Application) FinalizeBlock(_ context.Context, req *abci.RequestFinalizeBlock) (*abci.ResponseFinalizeBlock, error) {
	if err := a.checkDecidedBlock(req.Txs); err != nil {
		return nil, err
	}
	defer a.leave()
	if err := a.enter(); err != nil {
		return nil, err
	}
	defer a.timed("finalize")()
	c := a.latest.Load()
	if c.net == nil || req.Height != c.next() || req.Time.Unix() < 0 {
		return nil, a.fail(fmt.Errorf("finalize block %d with time %s: the block does not follow the committed height %d", req.Height, req.Time, c.height))
	}
	for _, m := range req.Misbehavior {
		a.log.Warn("block contains evidence of validator misbehaviour; the validator loses its voting power, unless it was already punished",
			"kind", m.Type.String(), "validator", hex.EncodeToString(m.Validator.Address), "height", m.Height)
	}
	kind := "joined"
	if !a.running.is(req.Hash) {
		kind = "late"
		a.drop()
		block := a.decodeBlock(c.net, req.Txs)
		a.recoverBlock(block, false)
		decided := blockOf(req.Hash, req.Height, blockTime(req.Time), block.txs, req.Misbehavior)
		decided.WithoutUpgrade = c.skipped(req.Txs)
		e := a.newExecution(decided)
		a.running = e
		a.run(e, c)
	}
	e := a.running
	<-e.done
	if e.err != nil {
		return nil, a.fail(fmt.Errorf("finalize block %d: %w", req.Height, e.err))
	}
	e.lastRound = req.DecidedLastCommit.Round
	if kind == "late" {
		a.cacheIncludable(e)
	}
	a.decided = e
	a.timeGuard.decided(time.Now(), req.ProposerAddress)
	a.metrics.executions.WithLabelValues(kind).Inc()
	return e.response, nil
}

// cacheIncludable caches the includable transactions of a block that did not go through
// ProcessProposal.
func (a *Application) cacheIncludable(e *execution) {
	for i, tx := range e.block.Txs {
		if e.result.Results[i].Code.SpendsNonce() {
			a.cache.put(tx)
		}
	}
}

// Commit makes the finalized block durable. The store's synced batch is the only write
// that this package makes for a block. If the write reports an error, the application
// stops, whether or not the batch reached the disk. After a restart, Info reports what
// was actually committed.
func (a *Application) Commit(context.Context, *abci.RequestCommit) (*abci.ResponseCommit, error) {
	defer a.leave()
	if err := a.enter(); err != nil {
		return nil, err
	}
	defer a.timed("commit")()
	e := a.decided
	if e == nil {
		return nil, a.fail(errors.New("commit: no block is finalized"))
	}
	if err := a.store.Commit(e.block.Height, e.block.Time, e.staged); err != nil {
		return nil, a.fail(fmt.Errorf("commit block %d: %w", e.block.Height, err))
	}
	a.running = nil
	a.decided = nil
	a.genesis = nil
	now, err := a.load()
	if err != nil {
		return nil, a.fail(fmt.Errorf("read back block %d: %w", e.block.Height, err))
	}
	before := a.latest.Load()
	a.lingerPolicy.recordCommit(now.root != before.root, len(e.block.Txs))
	if err := a.updatePool(e, before, now); err != nil {
		return nil, a.fail(fmt.Errorf("after block %d: %w", e.block.Height, err))
	}
	a.logUpgradeStatus(e, before, now)
	a.lower()
	a.countResults(e)
	a.recent.add(e.executed())
	if a.options.StateGrew != nil && len(e.result.Growth) > 0 {
		a.options.StateGrew(e.block.Time, e.result.Growth)
	}
	if a.options.Committed != nil {
		a.options.Committed(e.block.Height)
	}
	if a.options.MembersChanged != nil && membersChanged(e.result.Changes) {
		a.options.MembersChanged()
	}
	return &abci.ResponseCommit{}, nil
}

// countResults records the result codes of a block's transactions in the metrics.
func (a *Application) countResults(e *execution) {
	counts := make(map[ledger.Code]int)
	for i := range e.result.Results {
		counts[e.result.Results[i].Code]++
	}
	for code, n := range counts {
		a.metrics.results.WithLabelValues(code.String()).Add(float64(n))
	}
}
