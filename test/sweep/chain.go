package sweep

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/comet/chaindb"
)

// trace is a byte string that appears in a block only if a case's message was committed.
type trace struct {
	name       string
	bytes      []byte
	outOfRange bool
}

// Block returns a committed block, or nil if the member has not read it.
func (m *Member) Block(height int64) *types.Block {
	if height >= int64(len(m.blocks)) {
		return nil
	}
	return m.blocks[height]
}

// readBlock reads and checks the next block, and updates the state from which the member builds its blocks.
func (m *Member) readBlock(ctx context.Context) error {
	height := m.height()
	b, err := m.rpc.Block(ctx, &height)
	if err != nil {
		return err
	}
	results, err := m.rpc.BlockResults(ctx, &height)
	if err != nil {
		return err
	}
	s := &m.state
	next := m.state.NextValidators.Copy()
	updates := must(types.PB2TM.ValidatorUpdates(results.ValidatorUpdates))
	if len(updates) > 0 {
		if err := next.UpdateWithChangeSet(updates); err != nil {
			return err
		}
		s.LastHeightValidatorsChanged = height + 2
	}
	s.LastValidators = s.Validators
	s.Validators = s.NextValidators
	s.NextValidators = next.CopyIncrementProposerPriority(1)
	s.Version.Consensus = b.Block.Version
	s.LastBlockHeight = height
	s.LastBlockID = b.BlockID
	s.LastBlockTime = b.Block.Time
	s.AppHash, s.LastResultsHash = results.AppHash, sm.TxResultsHash(results.TxsResults)
	m.blocks = append(m.blocks, b.Block)
	for account := range m.nonces {
		for b.Block.Txs.Index(m.transfer(account)) >= 0 {
			m.nonces[account]++
		}
	}
	if err := m.checkBlock(b.Block); err != nil {
		return err
	}
	if s.Validators.HasAddress(m.address) && !next.HasAddress(m.address) {
		m.Reinstate()
	}
	return nil
}

// checkBlock records the cases that a block shows to be committed. It returns an error if the member has harmed the block.
func (m *Member) checkBlock(b *types.Block) (err error) {
	for _, offence := range b.Evidence.Evidence.ToABCI() {
		if !bytes.Equal(offence.Validator.Address, m.address) {
			return fmt.Errorf("block %d has evidence against the honest validator %X", b.Height, offence.Validator.Address)
		}
	}
	if b.Height > 1 && !slices.ContainsFunc(b.LastCommit.Signatures, func(s types.CommitSig) bool {
		return !bytes.Equal(s.ValidatorAddress, m.address) && !s.Timestamp.Before(b.Time)
	}) {
		return fmt.Errorf("the time of block %d, %s, is later than every honest vote", b.Height, b.Time)
	}
	encoded := marshal(must(b.ToProto()))
	m.mu.Lock()
	defer m.mu.Unlock()
	m.traces = slices.DeleteFunc(m.traces, func(t trace) bool {
		if !bytes.Contains(encoded, t.bytes) {
			return false
		}
		if m.Committed[t.name] = b.Height; t.outOfRange {
			err = fmt.Errorf("block %d shows that %s was committed, although ranges.txt allows only one value", b.Height, t.name)
		}
		return true
	})
	return err
}

// CheckStored returns an error if a node has stored a header or commit that does not belong to the chain. The validators
// must still be the founders.
func (m *Member) CheckStored(chain chaindb.Chain) error {
	for height := int64(1); height < m.state.LastBlockHeight; height++ {
		id := m.blocks[height+1].LastBlockID
		if meta := chain.LoadBlockMeta(height); meta != nil && (!meta.BlockID.Equals(id) || !bytes.Equal(meta.Header.Hash(), id.Hash)) {
			return fmt.Errorf("the node has stored a false header for block %d", height)
		}
		if commit := chain.LoadBlockCommit(height); commit != nil {
			if err := m.founders.VerifyCommit(m.Genesis.ChainID, id, height, commit); err != nil {
				return fmt.Errorf("the node has stored a false commit for block %d: %w", height, err)
			}
		}
	}
	return nil
}
