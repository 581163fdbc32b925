package app

import (
	"context"

	abci "github.com/cometbft/cometbft/abci/types"
)

// This file contains the ABCI methods that the application does not support. Vote
// extensions and ReapTxs are handled by the embedded BaseApplication.

// OfferSnapshot rejects every snapshot, because a node restores its snapshot before it
// creates the application.
func (*Application) OfferSnapshot(context.Context, *abci.RequestOfferSnapshot) (*abci.ResponseOfferSnapshot, error) {
	return &abci.ResponseOfferSnapshot{Result: abci.ResponseOfferSnapshot_ABORT}, nil
}

// ApplySnapshotChunk refuses every chunk.
func (*Application) ApplySnapshotChunk(context.Context, *abci.RequestApplySnapshotChunk) (*abci.ResponseApplySnapshotChunk, error) {
	return &abci.ResponseApplySnapshotChunk{Result: abci.ResponseApplySnapshotChunk_ABORT}, nil
}

// InsertTx rejects every transaction. It is part of ABCI's application-side mempool
// interface, which this application does not use, so an accepted transaction would be lost.
func (*Application) InsertTx(context.Context, *abci.RequestInsertTx) (*abci.ResponseInsertTx, error) {
	return &abci.ResponseInsertTx{Code: CodeUnsupported}, nil
}
