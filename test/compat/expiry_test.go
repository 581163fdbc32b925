//go:build long

package compat

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/cometbft/cometbft/crypto/tmhash"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	cometrpc "github.com/cometbft/cometbft/rpc/client/http"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// expiry drives an attack with expired double-signing evidence. While the faulty validator is the proposer, it sends
// almost expired evidence to other validators, but omits it from its own block. The evidence therefore expires in their
// evidence pools, whatever the machine's speed.
type expiry struct {
	network    *exposed
	recipients []*cometrpc.HTTP
	signers    []types.MockPV      // indexed by node
	set        *types.ValidatorSet // the validator set before any penalty for double signing
	proposed   atomic.Int64        // the latest height at which the faulty validator proposed expired evidence

	recent, expiring types.Evidence // used only by the turn method, which is never called concurrently

	read  int64   // the last height that the committed method has read
	found []int64 // the heights of the blocks with expired evidence, so far
}

func newExpiry(m *exposed, recipients []*cometrpc.HTTP) *expiry {
	e := &expiry{network: m, recipients: recipients}
	var validators []*types.Validator
	for i := range newNode {
		key, err := nodehome.ReadValidatorKey(m.Home(i))
		check(m.t, err)
		e.signers = append(e.signers, types.NewMockPVWithParams(key.PrivKey, false, false))
		validators = append(validators, types.NewValidator(key.PrivKey.PubKey(), int64(exposedShares[i]*card.DefaultPower)))
	}
	e.set = types.NewValidatorSet(validators)
	return e
}

// turn is called with each block that the faulty validator proposes. Successive calls submit recent evidence, submit
// evidence that is about to expire, and then add the expired evidence to the block.
func (e *expiry) turn(b *cmtproto.Block) (err error) {
	switch last := b.Header.Height - 1; {
	case last < evidenceAge:
	case e.recent == nil:
		// First submit recent evidence, which postpones the next pruning of the evidence pools. The evidence accuses
		// accompliceNode, because the faulty validator could no longer propose if it were accused itself.
		e.recent, err = e.deliver(accompliceNode, last-1)
	case e.expiring == nil:
		e.expiring, err = e.deliver(faultyNode, last-evidenceAge)
	default:
		data := types.EvidenceData{Evidence: types.EvidenceList{e.expiring}}
		list, err := data.ToProto()
		if err != nil {
			return err
		}
		b.Evidence, b.Header.EvidenceHash = *list, data.Hash()
		e.proposed.Store(b.Header.Height)
	}
	return err
}

// deliver sends each recipient evidence that `node` double signed at the given height. It uses CometBFT's RPC, which
// confirms that the evidence was added to the pool. If a recipient has not reached that height, deliver waits.
func (e *expiry) deliver(node int, height int64) (evidence types.Evidence, err error) {
	ctx, deadline := e.network.t.Context(), time.Now().Add(patience)
	try := func(rpc *cometrpc.HTTP) error {
		result, err := rpc.Block(ctx, &height)
		if err != nil {
			return err
		}
		if evidence, err = types.NewDuplicateVoteEvidence(e.vote(node, result.Block, "a"),
			e.vote(node, result.Block, "b"), result.Block.Time, e.set); err != nil {
			return err
		}
		_, err = rpc.BroadcastEvidence(ctx, evidence)
		return err
	}
	for _, rpc := range e.recipients {
		for err = try(rpc); err != nil; err = try(rpc) {
			if ctx.Err() != nil || time.Now().After(deadline) {
				return nil, err
			}
			time.Sleep(20 * time.Millisecond)
		}
	}
	return evidence, nil
}

// vote returns a node's prevote for an imaginary block at the height of b.
func (e *expiry) vote(node int, b *types.Block, name string) *types.Vote {
	index, _ := e.set.GetByAddress(e.signers[node].PrivKey.PubKey().Address())
	hash := tmhash.Sum([]byte(name))
	id := types.BlockID{Hash: hash, PartSetHeader: types.PartSetHeader{Total: 1, Hash: hash}}
	vote, err := types.MakeVote(e.signers[node], b.ChainID, index, b.Height, 0, cmtproto.PrevoteType, id, b.Time)
	if err != nil {
		e.network.t.Error(err)
	}
	return vote
}

// committed returns the heights of the committed blocks that contain expired evidence. It reads them from upgradedNode.
func (e *expiry) committed() []int64 {
	for {
		result, err := e.network.rpc[upgradedNode].Block(e.network.t.Context(), new(e.read+1))
		if err != nil {
			return e.found // the node has no further block
		}
		e.read++
		if slices.ContainsFunc(result.Block.Evidence.Evidence, func(piece types.Evidence) bool { return e.read-1-piece.Height() > evidenceAge }) {
			e.found = append(e.found, e.read)
		}
	}
}
