package screen

import (
	"bytes"
	"fmt"
	"sync"
	"sync/atomic"

	cometdb "github.com/cometbft/cometbft-db"
	"github.com/cometbft/cometbft/types"
	gogotypes "github.com/cosmos/gogoproto/types"
)

const (
	// scanBudget is the number of headers that one call of extend reads, so that old evidence cannot delay consensus.
	scanBudget = 1000
	// partCost is the cost of reading a block part, in headers.
	partCost = 10
)

// noEvidence is the evidence hash in the header of a block without evidence.
var noEvidence = types.EvidenceList{}.Hash()

// Blocks is a node's stored chain. A node that has joined or pruned has more headers than blocks.
type Blocks interface {
	// LoadBlockMeta returns nil if the header is missing.
	LoadBlockMeta(height int64) *types.BlockMeta
	// LoadBlock returns nil if the block is missing.
	LoadBlock(height int64) *types.Block
}

// evidenceRecord records which evidence the chain has committed, under CometBFT's keys in the evidence database.
//
// The stored entries are true, but may be incomplete after a join, a restore, a crash or the loss of the database.
// The record is therefore trusted to be complete only for the blocks that this process has executed or read. It reads
// earlier blocks when evidence needs them.
type evidenceRecord struct {
	db     cometdb.DB
	blocks Blocks

	scanning sync.Mutex   // held by the goroutine that lowers `above`
	above    atomic.Int64 // the record is complete for all blocks above this height
}

// covers reports whether the record is complete for every block that could contain the evidence.
func (r *evidenceRecord) covers(e types.Evidence) bool { return e.Height() >= r.above.Load() }

// has reports whether the evidence is known to be committed. A database that fails stops the node.
func (r *evidenceRecord) has(e types.Evidence) bool {
	found, _ := r.db.Has(committedKey(e))
	return found
}

// add records the evidence of a committed block.
func (r *evidenceRecord) add(list types.EvidenceList) error {
	if len(list) == 0 {
		return nil
	}
	for _, e := range list {
		value, err := gogotypes.StdInt64Marshal(e.Height())
		if err == nil {
			err = r.db.Set(committedKey(e), value)
		}
		if err != nil {
			return fmt.Errorf("record committed evidence: %w", err)
		}
	}
	return r.db.Set(listKey(list.Hash()), []byte{1}) // last, because a crash loses the latest writes
}

// hasList reports whether the record has all evidence of the block with the given evidence hash.
func (r *evidenceRecord) hasList(hash []byte) bool {
	if bytes.Equal(hash, noEvidence) {
		return true
	}
	found, _ := r.db.Has(listKey(hash))
	return found
}

// extend reads earlier blocks until the record covers the given evidence or scanBudget is spent. It also stops at a
// missing header, and at a missing block whose header shows that it has unrecorded evidence.
func (r *evidenceRecord) extend(list ...types.Evidence) {
	r.scanning.Lock()
	defer r.scanning.Unlock()
	budget := scanBudget
	for _, e := range list {
		for ; budget > 0 && !r.covers(e); budget-- {
			height := r.above.Load()
			meta := r.blocks.LoadBlockMeta(height)
			if meta == nil {
				return
			}
			if !r.hasList(meta.Header.EvidenceHash) {
				if block := r.blocks.LoadBlock(height); block == nil || r.add(block.Evidence.Evidence) != nil {
					return
				}
				budget -= partCost * int(meta.BlockID.PartSetHeader.Total)
			}
			r.above.Store(height - 1)
		}
	}
}

func listKey(hash []byte) []byte { return append([]byte{listPrefix}, hash...) }

func committedKey(e types.Evidence) []byte {
	return fmt.Appendf([]byte{committedPrefix}, "%0.16X/%X", e.Height(), e.Hash())
}
