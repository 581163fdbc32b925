package explorerhost

import (
	"context"
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/limit"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/api/backend"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/replay"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// nodeSource implements explorer.Source from the node's stores, up to the height that the Backend
// serves. It never blocks consensus or waits for it.
type nodeSource struct {
	*backend.Backend // provides Network and WaitHeight
	chain            *replay.Source
	genesis          *genesis.Document
	proving          *limit.Limit // allows one receipt proof at a time; API keys take turns
}

// NewSource returns the source for an embedded explorer.
func NewSource(b *backend.Backend, chain *replay.Source, g *genesis.Document) explorer.Source {
	return &nodeSource{b, chain, g, limit.New(1, 1)}
}

func (s *nodeSource) Height(context.Context) (ledger.Height, error) {
	return s.Backend.Height(), nil
}

func (s *nodeSource) Block(_ context.Context, height ledger.Height) (*explorer.Block, error) {
	if height > s.Backend.Height() {
		return nil, nil
	}
	if height > 0 && height < s.chain.Base() {
		return nil, explorer.ErrPruned
	}
	header, err := s.Backend.Header(height)
	if errors.Is(err, feed.ErrNotKept) { // the node has no results for its earliest block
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
		out.Events, out.Predecessor = s.genesis.Events, s.genesis.Ledger.Predecessor
		if out.Predecessor != nil {
			out.OpeningEvents = s.openingEvents
		}
		return out, nil
	}
	b, err := s.chain.Block(height)
	if err != nil {
		return nil, err
	}
	if b == nil || b.Hash != out.Hash {
		return nil, fmt.Errorf("block %d is no longer available", height)
	}
	out.Txs = b.Txs
	out.Results = b.Results
	out.Events = b.Events
	return out, nil
}

func (s *nodeSource) openingEvents(ctx context.Context, from int) ([]ledger.Event, bool, error) {
	opening := s.Backend.Genesis.Opening // reads the receipt index, so the initial state need not be in memory
	to := min(from+native.ContentsEvents, opening.Len())
	events, err := opening.Read(feed.Numbers(from, to))
	return events, to < opening.Len(), errors.Join(err, ctx.Err())
}

func (s *nodeSource) Proof(_ context.Context, key []byte) (*explorer.Proof, error) {
	p, err := s.Backend.Prove(key)
	if errors.Is(err, native.ErrCatchingUp) {
		return nil, explorer.ErrNoProof
	}
	if err != nil {
		return nil, err
	}
	return &explorer.Proof{Height: ledger.Height(p.Height), Value: p.Value, Proof: p.Proof}, nil
}

// ReceiptProof builds one proof at a time. Each proof reads and hashes a whole block with its results,
// and must not starve consensus of CPU or memory.
func (s *nodeSource) ReceiptProof(ctx context.Context, hash crypto.Hash) (*wire.ReceiptProof, error) {
	return proveInTurn(ctx, s, hash, s.Backend.ReceiptProof)
}

// FullReceiptProof shares ReceiptProof's limit of one proof at a time.
func (s *nodeSource) FullReceiptProof(ctx context.Context, hash crypto.Hash) (*wire.FullReceiptProof, error) {
	return proveInTurn(ctx, s, hash, s.Backend.FullReceiptProof)
}

// Pruned implements explorer.Source.
func (s *nodeSource) Pruned(_ context.Context, height ledger.Height) (bool, error) {
	return s.Backend.Pruned(height), nil
}

func proveInTurn[T any](ctx context.Context, s *nodeSource, hash crypto.Hash, prove func(crypto.Hash) (*T, error)) (*T, error) {
	release, ok := s.proving.Acquire(ctx, limit.KeyOf(ctx))
	if !ok {
		return nil, ctx.Err()
	}
	defer release()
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
