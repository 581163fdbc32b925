package screen

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/evidence"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
)

// CometBFT's verdict on evidence depends on the node: on what is pending, on its record of committed evidence, and on
// its headers. This file puts three rules in front of CometBFT's pool:
//
//   - A block with a majority is accepted with whatever evidence it has.
//   - Otherwise, the node prevotes only for evidence that it can verify against the chain as it is now.
//   - The node proposes only evidence that it also knows to be uncommitted.

// evidenceStatus is what a node's chain says about a piece of evidence, apart from its signatures.
type evidenceStatus string

const (
	proposable   evidenceStatus = "is new"
	unrecorded   evidenceStatus = "may have been committed in a block that this node has not read"
	punished     evidenceStatus = "is for an offence that has been punished"
	committed    evidenceStatus = "has already been committed"
	expired      evidenceStatus = "has expired"
	unverifiable evidenceStatus = "refers to a header that this node does not have"
)

// pooled reports whether a node keeps and relays evidence with this status.
func (s evidenceStatus) pooled() bool { return s == proposable || s == unrecorded }

// evidencePool implements sm.EvidencePool for consensus.
type evidencePool struct {
	screen *Screen
	inner  *evidence.Pool
	record evidenceRecord
	// state is the state after the latest block. The inner pool's copy is locked and outdated while that pool stores the
	// evidence from conflicting votes.
	state atomic.Pointer[sm.State]
}

// AttachEvidence connects the checks to the pool that CometBFT has opened on the result of EvidenceDB. From then on,
// every block must be executed with ConsensusPool or SyncPool.
func (s *Screen) AttachEvidence(inner *evidence.Pool, blocks Blocks) {
	p, state := &s.pool, inner.State()
	p.screen = s
	p.inner = inner
	p.record.blocks = blocks
	p.state.Store(&state)
	p.record.above.Store(state.LastBlockHeight)
}

// ConsensusPool returns the evidence pool for the block executor of consensus.
func (s *Screen) ConsensusPool() sm.EvidencePool { return &s.pool }

// SyncPool returns the evidence pool for executing blocks whose commits the caller has verified.
func (s *Screen) SyncPool() sm.EvidencePool { return syncPool{&s.pool} }

type syncPool struct{ *evidencePool }

// CheckEvidence implements sm.EvidencePool.
func (syncPool) CheckEvidence(types.EvidenceList) error { return nil }

// status trusts the time and validators that the evidence states. If they are false, the inner pool rejects it.
func (p *evidencePool) status(e types.Evidence) evidenceStatus {
	state := p.state.Load()
	covered := p.record.covers(e) // read first, because another goroutine may be extending the record
	switch {
	case evidence.IsEvidenceExpired(state.LastBlockHeight, state.LastBlockTime, e.Height(), e.Time(), state.ConsensusParams.Evidence):
		return expired
	case p.record.has(e):
		return committed
	case lastHeightNeeded(e) > uint64(state.LastBlockHeight) || p.record.blocks.LoadBlockMeta(e.Height()) == nil:
		return unverifiable
	case p.allPunished(e.ABCI()):
		return punished
	case !covered:
		return unrecorded
	}
	return proposable
}

// lastHeightNeeded returns the height of the latest block that is needed to verify the evidence.
func lastHeightNeeded(e types.Evidence) uint64 {
	if attack, is := e.(*types.LightClientAttackEvidence); is {
		return uint64(attack.ConflictingBlock.Height) + 1 // the next block has the canonical commit
	}
	return uint64(e.Height())
}

func (p *evidencePool) allPunished(offences []abci.Misbehavior) bool {
	for _, m := range offences {
		if !p.screen.o.Punished(m.Validator.Address, m.Height) {
			return false
		}
	}
	return len(offences) > 0
}

// AddEvidence implements sm.EvidencePool. It returns no error for any evidence that an honest peer can send.
func (p *evidencePool) AddEvidence(e types.Evidence) error {
	if !p.status(e).pooled() {
		return nil
	}
	p.record.extend(e)
	err := p.inner.AddEvidence(e)
	if errors.Is(err, ErrEnoughEvidence) || !p.status(e).pooled() { // it may have expired meanwhile
		return nil
	}
	return err
}

// CheckEvidence implements sm.EvidencePool. Only the consensus goroutine calls it, for the round's ProposalBlock. Consensus
// prevotes nil after an error, and would panic if the block had a majority. The proposer is not blamed, because honest
// validators of earlier releases also propose expired and repeated evidence.
func (p *evidencePool) CheckEvidence(list types.EvidenceList) error {
	if len(list) == 0 {
		return nil
	}
	rs := p.screen.round
	if slices.ContainsFunc(majorities(rs.Votes), func(id types.BlockID) bool { return rs.ProposalBlock.HashesTo(id.Hash) }) {
		return nil
	}
	p.record.extend(list...)
	for _, e := range list {
		// Earlier releases keep proposing further evidence of a punished offence until it is committed.
		covered := p.record.covers(e)
		if status := p.status(e); !status.pooled() && !(status == punished && covered) {
			return fmt.Errorf("the evidence for height %d %s", e.Height(), status)
		}
	}
	return p.inner.CheckEvidence(list)
}

// PendingEvidence implements sm.EvidencePool. It returns the evidence to propose, and its encoded size.
func (p *evidencePool) PendingEvidence(maxBytes int64) (list []types.Evidence, size int64) {
	for _, e := range p.pending() {
		piece := types.EvidenceData{Evidence: types.EvidenceList{e}}
		if p.status(e) == proposable && size+piece.ByteSize() <= maxBytes {
			list, size = append(list, e), size+piece.ByteSize()
		}
	}
	return list, size
}

// Update implements sm.EvidencePool. The inner pool can remove evidence on request only by treating it as committed, so
// evidenceDB ignores that pool's entries for committed evidence.
func (p *evidencePool) Update(state sm.State, included types.EvidenceList) {
	if err := p.record.add(included); err != nil {
		p.screen.o.Log.Error("cannot update the evidence database", "err", err)
	}
	p.state.Store(&state)
	p.inner.Update(state, slices.DeleteFunc(p.pending(), func(e types.Evidence) bool { return p.status(e).pooled() }))
}

// pending returns all pending evidence, after extending the record for it.
func (p *evidencePool) pending() []types.Evidence {
	list, _ := p.inner.PendingEvidence(-1)
	if len(list) > 0 {
		p.record.extend(list...)
	}
	return list
}
