// Package chaintest builds signed test chains whose validator sets change.
package chaintest

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	cometdb "github.com/cometbft/cometbft-db"
	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/mempool"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/proxy"
	sm "github.com/cometbft/cometbft/state"
	cometstore "github.com/cometbft/cometbft/store"
	"github.com/cometbft/cometbft/types"
)

// ID is the chain ID.
const ID = "proof-test"

// Chain is a test chain. CometBFT's block executor produces its states.
type Chain struct {
	*cometstore.BlockStore
	sm.Store
	States   cometdb.DB // the database behind Store
	Genesis  *types.GenesisDoc
	Founders *types.ValidatorSet
	After    map[int64]sm.State             // the state after each height
	keys     map[string]types.PrivValidator // by address
}

// Base and Close resolve the ambiguity between the two embedded stores.
func (c *Chain) Base() int64  { return c.BlockStore.Base() }
func (c *Chain) Close() error { return nil }

// council is an application that occasionally changes the validator set.
type council struct {
	abci.BaseApplication
	r      *rand.Rand
	powers map[string]int64 // by public key
	more   func() ed25519.PubKey
	plan   map[int64]int64 // one validator's new power, by height; nil for random changes
}

func (a *council) FinalizeBlock(_ context.Context, req *abci.RequestFinalizeBlock) (*abci.ResponseFinalizeBlock, error) {
	out := &abci.ResponseFinalizeBlock{AppHash: fmt.Appendf(nil, "after %d", req.Height), TxResults: []*abci.ExecTxResult{{}}}
	if a.plan != nil {
		if power := a.plan[req.Height]; power > 0 {
			key := slices.Min(slices.Collect(maps.Keys(a.powers)))
			out.ValidatorUpdates = []abci.ValidatorUpdate{abci.Ed25519ValidatorUpdate([]byte(key), power)}
		}
		return out, nil
	}
	if a.r.IntN(4) != 0 {
		return out, nil
	}
	next := maps.Clone(a.powers)
	for _, key := range slices.Sorted(maps.Keys(next)) {
		switch a.r.IntN(6) {
		case 0:
			next[key] = 1 + a.r.Int64N(1000)
		case 1:
			delete(next, key)
		}
	}
	for range 1 + a.r.IntN(2) { // this can replace over a third of the power at once, which proofs must handle
		next[string(a.more())] = 1 + a.r.Int64N(2000)
	}
	for key, power := range next {
		if a.powers[key] != power {
			out.ValidatorUpdates = append(out.ValidatorUpdates, abci.Ed25519ValidatorUpdate([]byte(key), power))
		}
	}
	for key := range a.powers {
		if next[key] == 0 {
			out.ValidatorUpdates = append(out.ValidatorUpdates, abci.Ed25519ValidatorUpdate([]byte(key), 0))
		}
	}
	a.powers = next
	return out, nil
}

// New builds a chain of the given height, with random validator set changes.
func New(t testing.TB, r *rand.Rand, height int64) *Chain {
	t.Helper()
	return NewPlanned(t, r, height, nil)
}

// NewPlanned builds a chain that starts with three equal validators. plan gives the heights at which one
// validator's voting power changes, and the new power at each.
func NewPlanned(t testing.TB, r *rand.Rand, height int64, plan map[int64]int64) *Chain {
	t.Helper()
	return NewFaulty(t, r, height, plan, nil)
}

// Fault describes how a proposer damages a block. The zero value is an honest proposal.
type Fault struct {
	Round      int32               // in which the block is committed
	Padded     bool                // the block's encoding has an unknown field
	Short      bool                // the encoding omits the empty list of evidence; NewFaulty makes the omission save a part
	LastCommit func(*types.Commit) // if set, changes a copy of the last commit
	// OtherProposer makes NewFaulty name a validator in the header that is not the proposer of round 0.
	OtherProposer bool
}

// Apply damages a block, and returns the parts that its proposer sends.
func (f Fault) Apply(t testing.TB, block *types.Block) *types.PartSet {
	t.Helper()
	if f.LastCommit != nil {
		block.LastCommit = block.LastCommit.Clone()
		f.LastCommit(block.LastCommit)
	}
	message, err := block.ToProto()
	if err != nil {
		t.Fatal(err)
	}
	data, err := message.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	if f.Short {
		at := len(data) - (&cmtproto.Block{LastCommit: message.LastCommit}).Size() + (&cmtproto.Block{}).Size()
		data = slices.Delete(data, at-emptyEvidenceBytes, at)
	}
	if f.Padded {
		data = append(data, 0xa0, 0x06, 1) // field 100
	}
	return types.NewPartSetFromData(data, types.BlockPartSizeBytes)
}

// emptyEvidenceBytes is the size of an empty list of evidence, which precedes the last commit in a block's encoding.
const emptyEvidenceBytes = 2

// Fill lengthens the block's last transaction until a Short encoding has exactly one part, and the canonical one has two.
func (f Fault) Fill(t testing.TB, block *types.Block) {
	t.Helper()
	for excess := 1; excess != 0; {
		block.Data = types.Data{Txs: block.Txs} // without the cached hash
		block.DataHash = block.Data.Hash()
		excess = int(f.Apply(t, &types.Block{Header: block.Header, Data: block.Data, LastCommit: block.LastCommit}).ByteSize()) - int(types.BlockPartSizeBytes)
		last := &block.Txs[len(block.Txs)-1]
		*last = append(*last, make([]byte, max(0, -excess))...)[:len(*last)-excess]
	}
}

// NewFaulty is like NewPlanned, but the validators also commit the given faults, by height.
func NewFaulty(t testing.TB, r *rand.Rand, height int64, plan map[int64]int64, faults map[int64]Fault) *Chain {
	t.Helper()
	return build(t, r, 1, height, plan, faults)
}

// NewFrom builds blocks `first` to `last` of a chain that starts at `first`, and whose validators never change.
func NewFrom(t testing.TB, r *rand.Rand, first, last int64) *Chain {
	t.Helper()
	return build(t, r, first, last, map[int64]int64{}, nil)
}

func build(t testing.TB, r *rand.Rand, first, height int64, plan map[int64]int64, faults map[int64]Fault) *Chain {
	t.Helper()
	c := &Chain{States: cometdb.NewMemDB(), keys: map[string]types.PrivValidator{}, After: map[int64]sm.State{}}
	c.BlockStore, c.Store = cometstore.NewBlockStore(cometdb.NewMemDB()), sm.NewStore(c.States, sm.StoreOptions{})
	app := &council{r: r, powers: map[string]int64{}, plan: plan}
	app.more = func() ed25519.PubKey {
		key := ed25519.GenPrivKeyFromSecret(fmt.Appendf(nil, "%d", r.Uint64()))
		c.keys[string(key.PubKey().Address())] = types.NewMockPVWithParams(key, false, false)
		return key.PubKey().(ed25519.PubKey)
	}
	c.Genesis = &types.GenesisDoc{ChainID: ID, InitialHeight: first, GenesisTime: time.Unix(1_700_000_000, 0)}
	for range 3 {
		key, power := app.more(), 1+r.Int64N(1000)
		if plan != nil {
			power = 1000
		}
		app.powers[string(key)] = power
		c.Genesis.Validators = append(c.Genesis.Validators, types.GenesisValidator{PubKey: key, Power: power})
	}
	if err := c.Genesis.ValidateAndComplete(); err != nil {
		t.Fatal(err)
	}
	state, err := sm.MakeGenesisState(c.Genesis)
	if err != nil {
		t.Fatal(err)
	}
	c.Founders = state.Validators.Copy()
	conns := proxy.NewAppConns(proxy.NewLocalClientCreator(app), proxy.NopMetrics())
	if err := conns.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conns.Stop() })
	executor := sm.NewBlockExecutor(c.Store, log.NewNopLogger(), conns.Consensus(), &mempool.NopMempool{}, sm.EmptyEvidencePool{}, c.BlockStore)
	if err := c.Store.Save(state); err != nil {
		t.Fatal(err)
	}
	c.After[0] = state
	commit := &types.Commit{}
	for h := first; h <= height; h++ {
		proposer, _ := state.Validators.GetByAddress(state.Validators.GetProposer().Address)
		if faults[h].OtherProposer {
			proposer = (proposer + 1) % int32(state.Validators.Size())
		}
		block, err := state.MakeBlock(h, []types.Tx{fmt.Appendf(nil, "tx %d", h)}, commit, nil, state.Validators.Validators[proposer].Address)
		if err != nil {
			t.Fatal(err)
		}
		if faults[h].Short {
			faults[h].Fill(t, block)
		}
		if err := executor.ValidateBlock(state, block); err != nil {
			t.Fatal(err)
		}
		parts := faults[h].Apply(t, block)
		id := types.BlockID{Hash: block.Hash(), PartSetHeader: parts.Header()}
		commit = c.sign(t, state.Validators, id, h, faults[h].Round, block.Time.Add(time.Second))
		c.SaveBlock(block, parts, commit)
		if state, err = executor.ApplyVerifiedBlock(state, id, block); err != nil {
			t.Fatal(err)
		}
		c.After[h] = state
	}
	return c
}

// sign returns a commit for a block, signed by all validators.
func (c *Chain) sign(t testing.TB, set *types.ValidatorSet, id types.BlockID, height int64, round int32, at time.Time) *types.Commit {
	t.Helper()
	votes := types.NewVoteSet(ID, height, round, 2, set)
	signers := make([]types.PrivValidator, len(set.Validators))
	for i, v := range set.Validators {
		signers[i] = c.keys[string(v.Address)]
	}
	commit, err := types.MakeExtCommit(id, height, round, votes, signers, at, false)
	if err != nil {
		t.Fatal(err)
	}
	return commit.ToCommit()
}

// DoubleVote returns evidence that a validator signed two blocks at a height.
func (c *Chain) DoubleVote(t testing.TB, height int64) *types.DuplicateVoteEvidence {
	t.Helper()
	set, err := c.LoadValidators(height)
	if err != nil {
		t.Fatal(err)
	}
	signer := c.keys[string(set.Validators[0].Address)]
	out, err := types.NewMockDuplicateVoteEvidenceWithValidator(height, c.LoadBlockMeta(height).Header.Time, signer, ID)
	if err != nil {
		t.Fatal(err)
	}
	out.ValidatorPower, out.TotalVotingPower = set.Validators[0].VotingPower, set.TotalVotingPower()
	return out
}
