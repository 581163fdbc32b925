// Package remote is the chain as nodes elsewhere tell it over JSON-RPC, for an explorer that
// runs apart from them. New blocks are announced by a subscription; everything is read by
// calls, from the next node where one fails.
package remote

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/index"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	// lookEvery is how often a node is asked for its height where no news comes:
	// so it is noticed when it is away.
	lookEvery = time.Second
	// listenAgain is the pause before a node that refused to tell news is asked for it
	// again.
	listenAgain = 5 * time.Second
)

// Source implements explorer.Source.
type Source struct {
	nodes *client.Client

	mu   sync.Mutex
	head ledger.Height // the highest that any node was heard to have; owned by mu
	news chan struct{} // closed when head grows; owned by mu
}

// New asks nodes, which it does not close.
func New(nodes *client.Client) *Source { return &Source{nodes: nodes, news: make(chan struct{})} }

// Network implements explorer.Source.
func (s *Source) Network() *ledger.Network { return s.nodes.Network() }

// Listen hears of new blocks until ctx ends. It listens to every node: one that stands still
// says nothing of what the others have.
func (s *Source) Listen(ctx context.Context) {
	var nodes sync.WaitGroup
	for i := range s.nodes.URLs() {
		nodes.Go(func() { s.listenTo(ctx, s.nodes.At(i)) })
	}
	nodes.Wait()
}

func (s *Source) listenTo(ctx context.Context, node *client.Client) {
	for ctx.Err() == nil {
		for notice, err := range node.Follow(ctx, client.NewBlocks, wire.SubscribeOptions{}) {
			if err != nil {
				break // it tells no news: the height is asked for all the same
			}
			if notice.Block != nil {
				s.heard(ledger.Height(notice.Block.Height))
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(listenAgain):
		}
	}
}

func (s *Source) heard(height ledger.Height) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if height > s.head {
		s.head = height
		close(s.news)
		s.news = make(chan struct{})
	}
}

// Heard is the highest block heard of, and what is closed when there is a higher one.
func (s *Source) Heard() (ledger.Height, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.head, s.news
}

// Height implements explorer.Source. Error: index.ErrOtherNetwork.
func (s *Source) Height(ctx context.Context) (ledger.Height, error) {
	status, err := s.nodes.Status(ctx)
	if e, ok := errors.AsType[*client.Error](err); ok && e.Name == client.NameNetwork {
		return 0, fmt.Errorf("%w: %w", index.ErrOtherNetwork, err)
	}
	if err != nil {
		return 0, err
	}
	s.heard(ledger.Height(status.Height))
	return ledger.Height(status.Height), nil
}

// WaitHeight implements explorer.Source. It returns early where no news comes, so
// that the height is asked for.
func (s *Source) WaitHeight(ctx context.Context, height ledger.Height) error {
	silent := time.NewTimer(lookEvery)
	defer silent.Stop()
	for {
		head, news := s.Heard()
		if head >= height {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-silent.C:
			return nil
		case <-news:
		}
	}
}

// Block implements explorer.Source.
func (s *Source) Block(ctx context.Context, height ledger.Height) (*explorer.Block, error) {
	head, _ := s.Heard()
	if 0 < head && head < height {
		return nil, nil
	}
	contents, err := s.nodes.ContentsOfAny(ctx, height)
	if e, ok := errors.AsType[*client.Error](err); ok && e.Name == client.NamePruned {
		return nil, fmt.Errorf("%w: %w", explorer.ErrPruned, err)
	}
	if err != nil {
		return nil, err
	}
	if contents != nil {
		return explorer.FromContents(s.Network(), contents)
	}
	if head >= height { // a node that had it does not answer now
		select {
		case <-ctx.Done():
		case <-time.After(lookEvery):
		}
	}
	return nil, nil
}

// Proof implements explorer.Source.
func (s *Source) Proof(ctx context.Context, key []byte) (*explorer.Proof, error) {
	p, err := s.nodes.StateProof(ctx, key)
	if e, ok := errors.AsType[*client.Error](err); ok && e.Code == wire.CodeUnavailable {
		return nil, explorer.ErrNoProof
	}
	if err != nil {
		return nil, err
	}
	return &explorer.Proof{Height: ledger.Height(p.Height), Value: p.Value, Proof: p.Proof}, nil
}

// ReceiptProof implements explorer.Source. It tells the two reasons for which there is no
// proof, ErrNoProof and ErrPruned, from a node that fails.
func (s *Source) ReceiptProof(ctx context.Context, hash crypto.Hash) (*wire.ReceiptProof, error) {
	p, err := s.nodes.ReceiptProof(ctx, hash)
	return p, proofError(err)
}

// FullReceiptProof implements explorer.Source, with the same errors.
func (s *Source) FullReceiptProof(ctx context.Context, hash crypto.Hash) (*wire.FullReceiptProof, error) {
	p, err := s.nodes.FullReceiptProof(ctx, hash)
	return p, proofError(err)
}

// Pruned implements explorer.Source. It is true only if every node has pruned the block, and
// fails if a node that might have the block is unreachable.
func (s *Source) Pruned(ctx context.Context, height ledger.Height) (bool, error) {
	_, err := s.nodes.ContentsOfAny(ctx, height)
	if e, ok := errors.AsType[*client.Error](err); ok && e.Name == client.NamePruned {
		return true, nil
	}
	return false, err
}

func proofError(err error) error {
	if refused, ok := errors.AsType[*client.Error](err); ok {
		switch refused.Name {
		case "notYetProvable":
			return errors.Join(explorer.ErrNoProof, err)
		case client.NamePruned:
			return errors.Join(explorer.ErrPruned, err)
		}
	}
	return err
}
