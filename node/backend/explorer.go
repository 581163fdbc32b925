package backend

import (
	"context"
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/node/genesis"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// explorerSource is the chain as an explorer in the node's own process reads it: up
// to the height that the whole node answers for, and from what the node has stored.
// It never waits for consensus, nor consensus for it.
type explorerSource struct {
	backend *Backend
	chain   *Source
	genesis *genesis.Document
	proving chan struct{} // has one turn
}

func NewExplorerSource(b *Backend, chain *Source, g *genesis.Document) *explorerSource {
	return &explorerSource{b, chain, g, make(chan struct{}, 1)}
}

func (s *explorerSource) Network() *ledger.Network { return s.backend.Net }

func (s *explorerSource) Height(context.Context) (ledger.Height, error) {
	return s.backend.Height(), nil
}

func (s *explorerSource) WaitHeight(ctx context.Context, height ledger.Height) error {
	return s.backend.WaitHeight(ctx, height)
}

func (s *explorerSource) Block(_ context.Context, height ledger.Height) (*explorer.Block, error) {
	if height > s.backend.Height() {
		return nil, nil
	}
	if height > 0 && height < s.chain.Base() {
		return nil, explorer.ErrPruned
	}
	header, err := s.backend.Header(height)
	if errors.Is(err, feed.ErrNotKept) { // of the first block the node has no results
		return nil, explorer.ErrPruned
	}
	if err != nil || header == nil {
		return nil, err
	}
	out, err := explorer.FromHeader(header)
	if err != nil {
		return nil, err
	}
	if height == 0 {
		out.Events = s.genesis.Events
		return out, nil
	}
	b, err := s.chain.Block(height)
	if err != nil {
		return nil, err
	}
	if b == nil || b.Hash != out.Hash {
		return nil, fmt.Errorf("block %d is not there any more", height)
	}
	out.Txs, out.Results, out.Events = b.Txs, b.Results, b.Events
	return out, nil
}

func (s *explorerSource) Proof(_ context.Context, key []byte) (*explorer.Proof, error) {
	p, err := s.backend.Prove(key)
	if errors.Is(err, native.ErrCatchingUp) {
		return nil, explorer.ErrNoProof
	}
	if err != nil {
		return nil, err
	}
	return &explorer.Proof{Height: ledger.Height(p.Height), Value: p.Value, Proof: p.Proof}, nil
}

// ReceiptProof makes one proof after the other: each reads and hashes a whole block with
// its results, and readers must leave processors and memory to consensus.
func (s *explorerSource) ReceiptProof(ctx context.Context, hash crypto.Hash) (*wire.ReceiptProof, error) {
	return proveInTurn(ctx, s, hash, s.backend.ReceiptProof)
}

// FullReceiptProof waits for its turn among those.
func (s *explorerSource) FullReceiptProof(ctx context.Context, hash crypto.Hash) (*wire.FullReceiptProof, error) {
	return proveInTurn(ctx, s, hash, s.backend.FullReceiptProof)
}

// Pruned implements explorer.Source.
func (s *explorerSource) Pruned(_ context.Context, height ledger.Height) (bool, error) {
	return s.backend.pruned(height), nil
}

func proveInTurn[T any](ctx context.Context, s *explorerSource, hash crypto.Hash, prove func(crypto.Hash) (*T, error)) (*T, error) {
	select {
	case s.proving <- struct{}{}:
		defer func() { <-s.proving }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	p, err := prove(hash)
	var early *native.NotYetProvableError
	switch {
	case errors.As(err, &early):
		return nil, fmt.Errorf("%w: %w", explorer.ErrNoProof, err)
	case errors.Is(err, native.ErrBlockPruned):
		return nil, fmt.Errorf("%w: %w", explorer.ErrPruned, err)
	}
	return p, err
}
