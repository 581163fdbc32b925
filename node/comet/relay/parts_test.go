package relay

import (
	"testing"
	"testing/synctest"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	"github.com/cometbft/cometbft/types"
)

// proposed returns the state of a node that has another validator's block at height 7.
func proposed(blockBytes int) *cstypes.RoundState {
	parts := types.NewPartSetFromData(make([]byte, blockBytes), types.BlockPartSizeBytes)
	proposer := &types.Validator{Address: types.Address("proposer")}
	return &cstypes.RoundState{
		Height: 7, Proposal: types.NewProposal(7, 0, -1, types.BlockID{PartSetHeader: parts.Header()}), ProposalBlockParts: parts,
		Validators: &types.ValidatorSet{Validators: []*types.Validator{proposer}, Proposer: proposer},
	}
}

func TestNodeAcknowledgesABlockOnlyIfItIsCompleteAndNewlyProposed(t *testing.T) {
	for name, change := range map[string]func(*cstypes.RoundState){
		"a missing part": func(rs *cstypes.RoundState) {
			rs.ProposalBlockParts = types.NewPartSetFromHeader(rs.ProposalBlockParts.Header())
		},
		"a cited round":          func(rs *cstypes.RoundState) { rs.Round, rs.Proposal.POLRound = 1, 0 },
		"no proposal":            func(rs *cstypes.RoundState) { rs.Proposal = nil },
		"not the proposed block": func(rs *cstypes.RoundState) { rs.Proposal = proposed(2).Proposal },
	} {
		t.Run(name, func(t *testing.T) {
			f, rs := newFixture(t), proposed(1)
			change(rs)
			f.reactor.PartAdded(rs)
			f.expect()
			f.reactor.PartAdded(proposed(1))
			f.reactor.PartAdded(proposed(1))
			f.expect("NewValidBlock")
		})
	}
}

func TestSmallBlockIsNotAcknowledgedWhileGossipIsOff(t *testing.T) {
	for size, want := range map[int][]string{smallBlockBytes: nil, smallBlockBytes + 1: {"NewValidBlock"}} {
		f, _ := quiet(t)
		f.reactor.PartAdded(proposed(size))
		f.expect(want...)
	}
}

func TestBlockRelayDelayDependsOnArrivalTimeAndSize(t *testing.T) {
	const ms = time.Millisecond
	type state = cstypes.RoundState
	large := func(_ *fixture, rs *state) { *rs = *proposed(maxPushedParts*int(types.BlockPartSizeBytes) + 1) }
	for name, c := range map[string]struct {
		arrives, relayed time.Duration // when the block arrives and is relayed, measured from the start of the peer's round
		change           func(*fixture, *state)
	}{
		"an early block":          {10 * ms, 500 * ms, nil},
		"a block just in time":    {490 * ms, 500 * ms, nil},
		"a late block":            {600 * ms, 1100 * ms, nil},
		"a late, large block":     {600 * ms, 850 * ms, large},
		"a late, committed block": {600 * ms, 850 * ms, func(f *fixture, _ *state) { f.reactor.progress.height = 8 }},
		"a large block":           {10 * ms, 260 * ms, large},
		"a later large block":     {400 * ms, 500 * ms, large},
		"a short timeout":         {10 * ms, 150 * ms, func(f *fixture, _ *state) { f.reactor.SetProposeTimeout(300 * ms) }},
		"a peer is not meshed":    {0, 0, func(f *fixture, _ *state) { f.meshed = false }},
		"a peer catches up":       {0, 0, func(f *fixture, _ *state) { f.reactor.progress.height = 9 }},
		"an own block":            {0, 0, func(f *fixture, rs *state) { rs.Validators.Proposer = f.self }},
		"a later round":           {0, 0, func(_ *fixture, rs *state) { rs.Round = headStartRounds }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, rs := newFixture(t), proposed(1)
				if c.change != nil {
					c.change(f, rs)
				}
				f.enter(7, rs.Round, cstypes.RoundStepPropose)
				time.Sleep(c.arrives)
				f.reactor.PartAdded(rs)
				// A new step in the same round must not restart the relay delay.
				f.enter(7, rs.Round, cstypes.RoundStepPrevote)
				part := &cmtcons.BlockPart{Height: 7, Round: rs.Round}
				part.Part.Proof.Total = int64(rs.ProposalBlockParts.Total())
				if got := c.arrives + f.reactor.headStart(f.ID(), part, time.Now()); got != c.relayed {
					t.Errorf("the block is relayed after %s, want %s", got, c.relayed)
				}
			})
		})
	}
}
