package app

import (
	"context"

	abci "github.com/cometbft/cometbft/abci/types"
)

// ListSnapshots lists the snapshots that peers can download.
func (a *Application) ListSnapshots(context.Context, *abci.RequestListSnapshots) (*abci.ResponseListSnapshots, error) {
	res := &abci.ResponseListSnapshots{}
	if a.options.Snapshots != nil {
		res.Snapshots = a.options.Snapshots()
	}
	return res, nil
}

// LoadSnapshotChunk returns one snapshot chunk for a peer. The chunk is empty if it is
// no longer available.
func (a *Application) LoadSnapshotChunk(_ context.Context, req *abci.RequestLoadSnapshotChunk) (*abci.ResponseLoadSnapshotChunk, error) {
	res := &abci.ResponseLoadSnapshotChunk{}
	if a.options.SnapshotChunk != nil {
		res.Chunk = a.options.SnapshotChunk(req.Height, req.Chunk)
	}
	return res, nil
}
