package backend

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
	"github.com/tallystick/tallystick/rpc/native"
)

// After a power cut, the index can list blocks that the block store has pruned. The earliest stored block then lacks the
// validators of its votes.
func TestPrunedBlocksThatTheIndexStillListsAreNotKept(t *testing.T) {
	const base, top = 5, 8
	genesis, err := ledgertest.Genesis(ledger.PolicyOpen, "payer").Build()
	if err != nil {
		t.Fatal(err)
	}
	indexed := &crowdedChain{genesis.Network.Settlement, ledgertest.Address("payer"), payee, customerPayments, top}
	c := chaintest.NewFrom(t, rand.New(rand.NewPCG(1, 1)), 1, top)
	state := c.After[top]
	state.ConsensusParams.Evidence = types.EvidenceParams{} // every header has expired
	_, _, err = c.PruneBlocks(base, state)
	if err := errors.Join(err, c.PruneStates(1, base, base)); err != nil {
		t.Fatal(err)
	}
	b := &Backend{Index: indexed.index(t, genesis), Blocks: c.BlockStore, States: c.Store, Failed: func(err error) { t.Error(err) }}
	for height := ledger.Height(1); height <= base; height++ {
		_, err := b.Header(height)
		if gone, ok := errors.AsType[*native.NotKeptError](err); !ok || gone.From != base+1 {
			t.Errorf("block %d: %v", height, err)
		}
	}
	if header, err := b.Header(base + 1); err != nil || len(header.Votes) != c.Founders.Size() {
		t.Errorf("the earliest block is %+v: %v", header, err)
	}
}
