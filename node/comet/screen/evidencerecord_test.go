package screen

import (
	"slices"
	"testing"

	cometdb "github.com/cometbft/cometbft-db"
	"github.com/cometbft/cometbft/types"
	"pgregory.net/rapid"
)

// partialChain is the chain of a node that lacks the oldest headers and blocks.
type partialChain struct {
	evidence                map[int64]types.EvidenceList
	firstHeader, firstBlock int64
	reads                   int
}

func (c *partialChain) LoadBlockMeta(height int64) *types.BlockMeta {
	if c.reads++; height < c.firstHeader {
		return nil
	}
	return &types.BlockMeta{Header: types.Header{EvidenceHash: c.evidence[height].Hash()}}
}

func (c *partialChain) LoadBlock(height int64) *types.Block {
	if height < c.firstBlock {
		return nil
	}
	return &types.Block{Evidence: types.EvidenceData{Evidence: c.evidence[height]}}
}

// evidenceRecord tracks which evidence has been committed, on a node that may lack old blocks. Whenever covers returns
// true for some evidence, has must report correctly whether it was committed.
func TestNodeWithoutOldBlocksRecognizesAlreadyCommittedEvidence(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const top = 3 * scanBudget
		c := &partialChain{evidence: map[int64]types.EvidenceList{}, firstHeader: rapid.Int64Range(1, top).Draw(t, "first header")}
		c.firstBlock = rapid.Int64Range(c.firstHeader, top).Draw(t, "first block")
		r := &evidenceRecord{db: cometdb.NewMemDB(), blocks: c}
		r.above.Store(top)
		var all, committed types.EvidenceList
		unreadable := []int64{c.firstHeader - 1}
		for round := range int32(6) {
			vote := &types.Vote{Height: rapid.Int64Range(1, top-1).Draw(t, "offence"), Round: round}
			e := &types.DuplicateVoteEvidence{VoteA: vote, VoteB: vote}
			if all = append(all, e); rapid.Bool().Draw(t, "committed") {
				height := rapid.Int64Range(vote.Height+1, top).Draw(t, "block")
				if c.evidence[height], committed = append(c.evidence[height], e), append(committed, e); height < c.firstBlock {
					unreadable = append(unreadable, height)
				}
			}
		}
		for range top / scanBudget {
			c.reads = 0
			if r.extend(all...); c.reads > scanBudget {
				t.Fatalf("one call read %d headers", c.reads)
			}
			for _, e := range all {
				if r.has(e) != committed.Has(e) && (r.covers(e) || r.has(e)) {
					t.Fatalf("the record has the evidence for height %d: %t", e.Height(), r.has(e))
				}
			}
		}
		for _, e := range all {
			if want := e.Height() >= slices.Max(unreadable); r.covers(e) != want {
				t.Fatalf("the record covers height %d: %t, and cannot read the blocks %v", e.Height(), !want, unreadable)
			}
		}

		before := r.above.Swap(top) // simulates a restart after all blocks have been pruned
		c.firstBlock = top + 1
		for range top / scanBudget {
			r.extend(all...)
		}
		if after := r.above.Load(); after != before {
			t.Fatalf("the record was complete above height %d, and after pruning above %d", before, after)
		}
	})
}
