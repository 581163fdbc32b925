package app

import (
	"bytes"
	"context"
	"fmt"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/crypto/ed25519"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
)

// genesis is the initial state, which is kept in memory until block 1 is committed.
type genesis struct {
	state ledger.SortedState
	root  [32]byte
}

// Info reports the store's last commit to CometBFT. It never reports state that exists
// only in memory. CometBFT uses the application version from this response only if it has
// not finished block 1. After a crash in that block, the store may already have committed
// it, and then InitChain is not called to set the version.
func (a *Application) Info(context.Context, *abci.RequestInfo) (*abci.ResponseInfo, error) {
	c := a.latest.Load()
	res := &abci.ResponseInfo{Data: "tallystick", Version: a.options.Version, AppVersion: c.protocol}
	if c.height > 0 {
		res.LastBlockHeight = int64(c.height)
		res.LastBlockAppHash = bytes.Clone(c.root[:])
	}
	return res, nil
}

// InitChain builds the initial state from app_state and returns its root. It writes
// nothing, so CometBFT calls it again after a crash before block 1 is committed. An
// invalid genesis document is rejected with an error that says what to change.
func (a *Application) InitChain(_ context.Context, req *abci.RequestInitChain) (*abci.ResponseInitChain, error) {
	defer a.leave()
	if err := a.enter(); err != nil {
		return nil, err
	}
	if height := a.store.Height(); height != 0 {
		return nil, fmt.Errorf("init chain: the store is already at height %d: it belongs to a chain that has already started", height)
	}
	doc, state, err := a.buildGenesis(req)
	if err != nil {
		return nil, fmt.Errorf("init chain: %w", err)
	}
	validators, err := FoundingValidators(doc.Members, req.Validators)
	if err == nil {
		err = CheckFoundingPowers(doc.InitialProtocol(), req.Validators)
	}
	if err != nil {
		return nil, fmt.Errorf("init chain: %w", err)
	}
	if err := a.holdGenesis(state, ledger.UnixTime(req.Time.Unix())); err != nil {
		return nil, a.fail(fmt.Errorf("init chain: %w", err))
	}
	// CometBFT ignores the document's application version for block 1's header, unless the response repeats it.
	params := versionUpdate(doc.InitialProtocol())
	return &abci.ResponseInitChain{ConsensusParams: params, Validators: validators, AppHash: bytes.Clone(a.genesis.root[:])}, nil
}

// buildGenesis validates the genesis document, except for its validators, and builds the initial state.
func (a *Application) buildGenesis(req *abci.RequestInitChain) (*ledger.Genesis, *ledger.GenesisState, error) {
	if err := checkGenesisRequest(req); err != nil {
		return nil, nil, err
	}
	doc, err := ledger.ParseGenesis(req.AppStateBytes)
	if err != nil {
		return nil, nil, err
	}
	build := doc.Build
	if doc.Predecessor != nil && a.options.SuccessorState != nil {
		build = a.options.SuccessorState
	}
	state, err := build()
	if err != nil {
		return nil, nil, err
	}
	protocol, stated := doc.InitialProtocol(), req.ConsensusParams.Version.GetApp()
	switch {
	case state.Network.ID != req.ChainId:
		return nil, nil, fmt.Errorf("chain_id %q and app_state.networkId %q differ: they must be identical", req.ChainId, state.Network.ID)
	case stated != 0 && stated != protocol:
		return nil, nil, fmt.Errorf("consensus_params.version.app is %d, but app_state starts the network "+
			"with protocol version %d: they must be identical",
			stated, protocol)
	case !a.supportsProtocol(protocol):
		return nil, nil, fmt.Errorf("the network starts with protocol version %d, but this binary supports only %s: "+
			"install a newer release",
			protocol, versions(a.options.Protocols))
	}
	return doc, state, nil
}

// CheckFoundingPowers returns an error if the protocol version requires even voting powers and a validator listed in
// the genesis document has an odd one. The ledger checks only its members' powers, and a network may have no members.
func CheckFoundingPowers(protocol uint64, listed []abci.ValidatorUpdate) error {
	for i, v := range listed {
		if protocol >= ledger.ProtocolAllowances && v.Power%2 != 0 {
			return fmt.Errorf("validators[%d].power: %d is odd, but voting powers must be even from protocol %d", i, v.Power, ledger.ProtocolAllowances)
		}
	}
	return nil
}

// FoundingValidators returns the initial validator set, in the same order as the members argument.
// Genesis.Build must already have validated the members. The result is nil if there are no members, in which
// case CometBFT uses the validators listed in the genesis document. If the document lists both members and
// validators, they must match. Errors name the invalid field.
func FoundingValidators(members []ledger.GenesisMember, listed []abci.ValidatorUpdate) ([]abci.ValidatorUpdate, error) {
	powers := map[ledger.ConsensusKey]int64{}
	var validators []abci.ValidatorUpdate
	for _, m := range members {
		if m.Power > 0 {
			powers[m.ConsensusKey] = int64(m.Power)
			validators = append(validators, abci.UpdateValidator(m.ConsensusKey[:], int64(m.Power), ed25519.KeyType))
		}
	}
	if len(members) == 0 || len(listed) == 0 {
		return validators, nil
	}
	for i, v := range listed {
		var key ledger.ConsensusKey
		if raw := v.PubKey.GetEd25519(); len(raw) == len(key) {
			copy(key[:], raw)
		}
		power, known := powers[key]
		if !known {
			return nil, fmt.Errorf("validators[%d].pub_key: %s either is listed twice, "+
				"or is not the consensusKey of a member with voting power in app_state.members (%s)",
				i, key, omitValidatorsHint)
		}
		if power != v.Power {
			return nil, fmt.Errorf("validators[%d].power: is %d, but its member's power in app_state.members is %d (%s)", i, v.Power, power, omitValidatorsHint)
		}
		delete(powers, key)
	}
	if len(powers) > 0 {
		return nil, fmt.Errorf("validators: %d of the members with voting power in app_state.members are missing (%s)", len(powers), omitValidatorsHint)
	}
	return validators, nil
}

const omitValidatorsHint = "leave validators empty to use the members' validators"

// holdGenesis keeps the genesis state in memory, as the basis for reads and for block 1.
func (a *Application) holdGenesis(state *ledger.GenesisState, at ledger.UnixTime) error {
	a.drop()
	root := store.RootOf(state.Changes)
	c := &committed{time: at, root: root}
	if err := c.read(state.Network, ledger.SortedState(state.Changes)); err != nil {
		return err
	}
	a.genesis = &genesis{state: state.Changes, root: root}
	a.latest.Store(c)
	a.pending.mu.Lock()
	a.pending.setState(c)
	a.pending.mu.Unlock()
	return nil
}

// checkGenesisRequest validates CometBFT's part of the genesis document.
func checkGenesisRequest(req *abci.RequestInitChain) error {
	p := req.ConsensusParams
	switch {
	case req.InitialHeight > 1:
		return fmt.Errorf("initial_height is %d: the first block of this ledger is 1", req.InitialHeight)
	case req.Time.Unix() <= 0:
		return fmt.Errorf("genesis_time is %s: it must be set to a time after 1970", req.Time.Format(time.RFC3339))
	case p == nil || p.Block == nil:
		return fmt.Errorf("consensus_params.block is missing")
	case p.Block.MaxBytes != -1:
		return fmt.Errorf("consensus_params.block.max_bytes is %d: "+
			"it must be -1, because the ledger enforces the block size itself (app_state.params.maxBlockBytes), "+
			"so that large transactions do not delay small ones",
			p.Block.MaxBytes)
	case p.Block.MaxGas != -1:
		return fmt.Errorf("consensus_params.block.max_gas is %d: it must be -1, because this ledger has no gas", p.Block.MaxGas)
	case p.Abci != nil && p.Abci.VoteExtensionsEnableHeight != 0:
		return fmt.Errorf("consensus_params.abci.vote_extensions_enable_height is %d: "+
			"it must be 0, because this ledger has no vote extensions",
			p.Abci.VoteExtensionsEnableHeight)
	}
	return nil
}
