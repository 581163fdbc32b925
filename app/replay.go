package app

import (
	"context"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/types"
)

// InitGenesis initialises the state from a genesis document and its initial validators, as CometBFT would through
// InitChain, and returns the state root.
func (a *Application) InitGenesis(doc *types.GenesisDoc, founders *types.ValidatorSet) (root []byte, err error) {
	params := doc.ConsensusParams.ToProto()
	response, err := a.InitChain(context.Background(), &abci.RequestInitChain{
		Time: doc.GenesisTime, ChainId: doc.ChainID, InitialHeight: doc.InitialHeight, ConsensusParams: &params,
		Validators: types.TM2PB.ValidatorUpdates(founders), AppStateBytes: doc.AppState,
	})
	if err != nil {
		return nil, err
	}
	return response.AppHash, nil
}

// ReplayBlock executes and commits the next block of an existing chain, as CometBFT
// would.
func (a *Application) ReplayBlock(b *types.Block) (*abci.ResponseFinalizeBlock, error) {
	ctx := context.Background() // once started, a block runs to completion
	response, err := a.FinalizeBlock(ctx, &abci.RequestFinalizeBlock{
		Hash: b.Hash(), NextValidatorsHash: b.NextValidatorsHash, ProposerAddress: b.ProposerAddress, Height: b.Height, Time: b.Time,
		DecidedLastCommit: abci.CommitInfo{Round: b.LastCommit.Round}, Misbehavior: b.Evidence.Evidence.ToABCI(), Txs: b.Txs.ToSliceOfBytes(),
	})
	if err != nil {
		return nil, err
	}
	_, err = a.Commit(ctx, &abci.RequestCommit{})
	return response, err
}
