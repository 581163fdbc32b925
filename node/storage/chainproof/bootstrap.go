package chainproof

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	cometdb "github.com/cometbft/cometbft-db"
	sm "github.com/cometbft/cometbft/state"
	cometstore "github.com/cometbft/cometbft/store"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/comet/chaindb"
)

// Bootstrap initializes CometBFT's empty stores from p and the state that Verify returned. The stores then look
// as if all earlier blocks had been pruned, except for the headers needed to verify evidence.
func (p *Proof) Bootstrap(state sm.State, blocks, states cometdb.DB) error {
	parts, err := p.Block.MakePartSet(types.BlockPartSizeBytes)
	if err != nil {
		return err
	}
	var earlier []*types.LightBlock
	for _, h := range p.Headers[1:] {
		earlier = append(earlier, &types.LightBlock{SignedHeader: h, ValidatorSet: p.validators(h.Height)})
	}
	if err := chaindb.SaveHeaders(blocks, states, earlier); err != nil {
		return err
	}
	cometstore.NewBlockStore(blocks).SaveBlock(p.Block, parts, p.Headers[0].Commit)
	return sm.NewStore(states, sm.StoreOptions{}).Bootstrap(state)
}

// validators returns the validator set at a height. That height must not exceed the height of p.Block.
func (p *Proof) validators(height int64) *types.ValidatorSet {
	i := slices.IndexFunc(p.Signed, func(s *types.LightBlock) bool { return s.Height >= height })
	return p.Signed[i].ValidatorSet
}

// An Older writes backfilled headers and their validator sets to CometBFT's stores.
type Older struct {
	blocks, states cometdb.DB
	sets           map[string]*types.ValidatorSet // by hash
}

// Older returns a writer of backfilled headers, which looks up validator sets in the links l and the chain c.
func (l Links) Older(c Chain, blocks, states cometdb.DB) (*Older, error) {
	o := &Older{blocks: blocks, states: states, sets: map[string]*types.ValidatorSet{}}
	links, err := l.read(math.MaxInt64)
	if err != nil {
		return nil, err
	}
	latest, err := Validators(c, c.Base()) // a set that is still current has no link
	if err != nil {
		return nil, err
	}
	o.sets[string(latest.Hash())] = latest
	for _, link := range links {
		o.sets[string(link.ValidatorSet.Hash())] = link.ValidatorSet
	}
	return o, nil
}

// Save atomically writes headers that have passed CheckBelow, which must be in descending order. No hash covers a
// commit's round, so Save stores the round that the votes were signed in.
func (o *Older) Save(list []*types.SignedHeader) error {
	headers := make([]*types.LightBlock, len(list))
	for i, h := range list {
		set := o.sets[string(h.ValidatorsHash)]
		if set == nil {
			return fmt.Errorf("save header %d: no stored link has its validator set", h.Height)
		}
		commit := CommitFor(h.ChainID, set, h.Commit.BlockID, h.Height, h.Commit)
		if commit == nil {
			return fmt.Errorf("save header %d: its commit has a wrong round", h.Height)
		}
		if i+1 < len(list) && bytes.Equal(h.ValidatorsHash, list[i+1].ValidatorsHash) {
			set = nil
		}
		headers[i] = &types.LightBlock{SignedHeader: &types.SignedHeader{Header: h.Header, Commit: commit}, ValidatorSet: set}
	}
	return chaindb.SaveHeaders(o.blocks, o.states, headers)
}
