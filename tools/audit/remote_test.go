//go:build long

package audit

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/rpc/wire"
)

// signedBlocks has the JSON-RPC methods that an audit calls.
type signedBlocks struct{ m *maker }

func (signedBlocks) Status() wire.Status { return wire.Status{NetworkID: "test", ChainID: 7077} }

func (s signedBlocks) GetSignedBlock(height, _ int64) (*wire.SignedBlock, error) {
	block, blockErr := s.m.LoadBlock(height).ToProto()
	set, setErr := s.m.state.Validators.Copy().ToProto()
	if err := errors.Join(blockErr, setErr); err != nil {
		return nil, err
	}
	rawBlock, blockErr := block.Marshal()
	rawSet, setErr := set.Marshal()
	rawCommit, commitErr := s.m.LoadSeenCommit(height).ToProto().Marshal()
	return &wire.SignedBlock{Block: rawBlock, Commit: rawCommit, Validators: rawSet}, errors.Join(blockErr, setErr, commitErr)
}

func TestRemoteAuditReadsSmallBlocksInOrderWithFewRequests(t *testing.T) {
	const blocks = 80
	m, node := newMaker(t), gethrpc.NewServer()
	for range blocks {
		m.block()
	}
	if err := node.RegisterName("ledger", signedBlocks{m}); err != nil {
		t.Fatal(err)
	}
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		node.ServeHTTP(w, r)
	}))
	defer server.Close()
	nodes, err := client.Dial(t.Context(), server.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer nodes.Close()
	var height int64
	err = Remote{Nodes: nodes}.Blocks(t.Context(), 1, blocks, func(b *archive.Block) error {
		if height++; b.Height != height {
			t.Errorf("got block %d, want %d", b.Height, height)
		}
		return nil
	})
	if err != nil || height != blocks || requests.Load() > 5 {
		t.Errorf("%d blocks in %d requests: %v", height, requests.Load(), err)
	}
}
