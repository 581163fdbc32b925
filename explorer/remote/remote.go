// Package remote implements explorer.Source over JSON-RPC, for a standalone explorer. Subscriptions
// announce new blocks. All data is fetched with ordinary calls, which fail over to the next node.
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
	"github.com/tallystick/tallystick/explorer/limit"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	// pollInterval is how often the node's height is polled if no notifications arrive. Polling also detects an
	// unreachable node.
	pollInterval = time.Second
	// resubscribeDelay is the pause before a failed subscription is retried.
	resubscribeDelay = 5 * time.Second
	// concurrentDownloads limits the downloads for requests that decode the genesis document or a whole block.
	concurrentDownloads = 2
)

// ErrBoundKey means that a node denies whole blocks to the explorer's API key.
var ErrBoundKey = errors.New("the explorer needs the whole ledger, but its API key is bound to accounts")

// Source implements explorer.Source.
type Source struct {
	nodes  *client.Client
	blocks *client.BlockReader[wire.BlockContents]

	fetching *limit.Limit // of concurrentDownloads; API keys take turns

	mu       sync.Mutex
	genesis  string        // the document in the latest full proof, which its readers share; guarded by mu
	head     ledger.Height // the highest height that any node has reported; guarded by mu
	advanced chan struct{} // closed when head increases; guarded by mu
}

// New returns a source that reads from nodes. The caller must close nodes.
func New(nodes *client.Client) *Source {
	return &Source{nodes: nodes, blocks: nodes.ContentsReader(), fetching: limit.New(concurrentDownloads, concurrentDownloads), advanced: make(chan struct{})}
}

// Network implements explorer.Source.
func (s *Source) Network() *ledger.Network { return s.nodes.Network() }

// CheckKey returns ErrBoundKey if the node denies blocks to the API key. It ignores other errors, which the
// indexer reports and retries.
func (s *Source) CheckKey(ctx context.Context) error {
	const unreached = 1 << 40 // the node checks the key first, so it need not read a block
	if _, err := s.nodes.Contents(ctx, unreached); client.IsNotPermitted(err) {
		return ErrBoundKey
	}
	return nil
}

// Listen receives new-block notifications until ctx ends. It subscribes to every node, because any
// one of them could be stalled.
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
				break // polling continues without the subscription
			}
			if notice.Block != nil {
				s.observe(ledger.Height(notice.Block.Height))
			}
		}
		awake.Sleep(ctx, resubscribeDelay)
	}
}

func (s *Source) observe(height ledger.Height) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if height > s.head {
		s.head = height
		close(s.advanced)
		s.advanced = make(chan struct{})
	}
}

// Source.Heard returns the highest height that a node has reported, and a channel that is closed when that
// height rises.
func (s *Source) Heard() (ledger.Height, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.head, s.advanced
}

// Height implements explorer.Source. It returns index.ErrOtherNetwork if the node belongs to
// another network.
func (s *Source) Height(ctx context.Context) (ledger.Height, error) {
	status, err := s.nodes.Status(ctx)
	if e, ok := errors.AsType[*client.Error](err); ok && e.Name == client.NameNetwork {
		return 0, fmt.Errorf("%w: %w", index.ErrOtherNetwork, err)
	}
	if err != nil {
		return 0, err
	}
	s.observe(ledger.Height(status.Height))
	return ledger.Height(status.Height), nil
}

// WaitHeight implements explorer.Source. It returns after pollInterval at the latest, so that the
// caller polls the height.
func (s *Source) WaitHeight(ctx context.Context, height ledger.Height) error {
	poll := time.After(pollInterval)
	for {
		head, advanced := s.Heard()
		if head >= height {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-poll:
			return nil
		case <-advanced:
		}
	}
}

// Block implements explorer.Source.
func (s *Source) Block(ctx context.Context, height ledger.Height) (*explorer.Block, error) {
	head, _ := s.Heard()
	if 0 < head && head < height {
		return nil, nil
	}
	if height == 0 {
		if b, err := s.successorGenesis(ctx); b != nil || err != nil {
			return b, err
		}
	}
	contents, err := s.contents(ctx, height, head)
	if e, ok := errors.AsType[*client.Error](err); ok && e.Name == client.NamePruned {
		return nil, fmt.Errorf("%w: %w", explorer.ErrPruned, err)
	}
	if err != nil {
		return nil, blockError(err)
	}
	if contents != nil {
		b, err := explorer.FromContents(s.Network(), contents)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", explorer.ErrInvalidResponse, err)
		}
		return b, nil
	}
	if head >= height { // the node that reported the block is not responding
		awake.Sleep(ctx, pollInterval)
	}
	return nil, nil
}

var errLarge = errors.New("the block is too large to read ahead")

// contents reads a block. While the caller is reading ahead, it reads at most one part, because a whole block of batches
// takes 60 MiB.
func (s *Source) contents(ctx context.Context, height, head ledger.Height) (part *wire.BlockContents, err error) {
	if !explorer.IsReadingAhead(ctx) {
		return s.blocks.Read(ctx, height, head)
	}
	if part = s.blocks.Batched(ctx, height, head); part == nil {
		part, err = s.nodes.ContentsPart(ctx, height, 0)
	}
	if err == nil && part.Next != nil {
		return nil, errLarge
	}
	return part, err
}

// blockError adds the cause to an error in reading a block, if a node did respond.
func blockError(err error) error {
	if client.IsNotPermitted(err) {
		return fmt.Errorf("%w: %w", ErrBoundKey, err)
	}
	if e, ok := errors.AsType[*client.Error](err); ok && e.Name == client.NameAnswer && !errors.Is(err, wire.ErrUnknownEvent) {
		return fmt.Errorf("%w: %w", explorer.ErrInvalidResponse, err)
	}
	return err
}

// successorGenesis returns block 0 without its events, or nil if the network is not a successor.
func (s *Source) successorGenesis(ctx context.Context) (*explorer.Block, error) {
	status, err := s.nodes.Status(ctx)
	if err != nil || status.Predecessor == nil {
		return nil, err
	}
	first, err := s.nodes.ContentsPart(ctx, 0, 0)
	if err != nil {
		return nil, blockError(err)
	}
	b, err := explorer.FromHeader(first)
	if err != nil {
		return nil, err
	}
	b.Predecessor, b.OpeningEvents = status.Predecessor, s.openingEvents
	return b, nil
}

func (s *Source) openingEvents(ctx context.Context, from int) ([]ledger.Event, bool, error) {
	part, err := s.nodes.ContentsPart(ctx, 0, uint64(from))
	if err != nil {
		return nil, false, blockError(err)
	}
	if part.Next != nil && (len(part.Events) == 0 || *part.Next != uint64(from+len(part.Events))) {
		return nil, false, fmt.Errorf("the node returned %d events, but its next part starts at %d", len(part.Events), *part.Next)
	}
	return explorer.FromEvents(part.Events), part.Next != nil, nil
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

// ReceiptProof implements explorer.Source. It distinguishes ErrNoProof and ErrPruned from node
// failures.
func (s *Source) ReceiptProof(ctx context.Context, hash crypto.Hash) (*wire.ReceiptProof, error) {
	p, err := s.nodes.ReceiptProofNow(ctx, hash)
	return p, proofError(err)
}

// FullReceiptProof implements explorer.Source, with the same errors as ReceiptProof.
func (s *Source) FullReceiptProof(ctx context.Context, hash crypto.Hash) (*wire.FullReceiptProof, error) {
	release, ok := s.fetching.Acquire(ctx, limit.KeyOf(ctx))
	if !ok {
		return nil, ctx.Err()
	}
	defer release()
	p, err := s.nodes.FullReceiptProofNow(ctx, hash)
	if p == nil || err != nil {
		return nil, proofError(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.Genesis != s.genesis {
		s.genesis = p.Genesis
	}
	p.Genesis = s.genesis
	return p, nil
}

// Pruned implements explorer.Source. It is true only if every node has pruned the block, and
// fails if a node that might have the block is unreachable.
func (s *Source) Pruned(ctx context.Context, height ledger.Height) (bool, error) {
	release, ok := s.fetching.Acquire(ctx, limit.KeyOf(ctx))
	if !ok {
		return false, ctx.Err()
	}
	defer release()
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
