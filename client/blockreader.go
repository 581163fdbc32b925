package client

import (
	"context"
	"encoding/json"
	"maps"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Limits on reading ahead. Sizes are those of the JSON. If large blocks follow small ones, one response can reach a node's
// limit for a batch, which is 32 MiB.
const (
	firstBatchBlocks = 4
	batchGrowth      = 4 // the factor from one batch to the next
	maxBatchBlocks   = 256
	batchBytes       = 4 << 20   // the intended size of a response
	maxKeptBytes     = 8 << 20   // of one response; the remaining blocks are read again later
	largeBlockBytes  = 128 << 10 // concurrent calls are at least as fast for larger blocks
	pauseBlocks      = 128       // the blocks that are read singly after large blocks, or after batches have failed
	maxReaders       = 16        // the furthest that concurrent calls can be out of order
)

// BlockReader reads consecutive blocks without a round trip for each. It reads small blocks ahead in JSON-RPC batches, one
// batch at a time, and adapts their length to the node's limits. It makes an ordinary call for any block that a batch does not
// supply, so it also works if a gateway rejects batches. To hide the latency of those calls, read up to 16 consecutive heights
// concurrently.
type BlockReader[T any] struct {
	client   *Client
	method   string
	single   func(context.Context, ledger.Height) (*T, error)
	complete func(firstPart *T) bool

	lock       chan struct{} // a cancellable mutex that guards the fields below
	kept       map[ledger.Height]json.RawMessage
	from, next ledger.Height // the first heights of the last batch and of the next one
	fitting    int           // the length of a batch that suits the size of recent blocks
	allowed    int           // the length of a batch that the node is expected to accept
	pause      ledger.Height // pauseBlocks, doubled for each consecutive pause after a failure
	cutShort   error         // why the last batch was incomplete, or nil
}

// ContentsReader returns a reader with the results and errors of ContentsOfAny.
func (c *Client) ContentsReader() *BlockReader[wire.BlockContents] {
	return newBlockReader(c, "ledger_getBlockContents", c.ContentsOfAny, func(b *wire.BlockContents) bool { return b.Next == nil })
}

// SignedBlockReader returns a reader with the results and errors of SignedBlock.
func (c *Client) SignedBlockReader() *BlockReader[wire.SignedBlock] {
	return newBlockReader(c, "ledger_getSignedBlock", c.SignedBlock, func(b *wire.SignedBlock) bool { return b.Next == nil })
}

func newBlockReader[T any](c *Client, method string, single func(context.Context, ledger.Height) (*T, error), complete func(*T) bool) *BlockReader[T] {
	return &BlockReader[T]{
		client: c, method: method, single: single, complete: complete,
		lock: make(chan struct{}, 1), kept: map[ledger.Height]json.RawMessage{},
		next: 1, fitting: firstBatchBlocks, allowed: maxBatchBlocks, pause: pauseBlocks,
	}
}

// Read returns the block at a height. It may read ahead as far as the height `last`, which should exist.
func (r *BlockReader[T]) Read(ctx context.Context, height, last ledger.Height) (*T, error) {
	if block := r.Batched(ctx, height, last); block != nil && r.complete(block) {
		return block, nil
	}
	return r.single(ctx, height)
}

// Batched is like Read, but returns only the block's first part, or nil if no batch supplies it.
func (r *BlockReader[T]) Batched(ctx context.Context, height, last ledger.Height) (firstPart *T) {
	if json.Unmarshal(r.take(ctx, height, last), &firstPart) != nil {
		return nil
	}
	return firstPart
}

// take returns the first part of a block, or nil if no batch supplies it.
func (r *BlockReader[T]) take(ctx context.Context, height, last ledger.Height) json.RawMessage {
	select {
	case r.lock <- struct{}{}:
		defer func() { <-r.lock }()
	case <-ctx.Done():
		return nil
	}
	if height+maxReaders < r.from || height > r.next+maxReaders { // the caller has moved elsewhere
		clear(r.kept)
		r.from, r.next, r.fitting = height, max(height, 1), firstBatchBlocks
	}
	for r.next <= height && r.next < last && ctx.Err() == nil {
		r.fetch(ctx, int(min(last-r.next+1, ledger.Height(min(r.fitting, r.allowed)))))
	}
	r.next = max(r.next, height+1)
	part := r.kept[height]
	delete(r.kept, height)
	return part
}

// fetch requests the next blocks. Unless ctx ends, it either advances r.next or shortens the next batch.
func (r *BlockReader[T]) fetch(ctx context.Context, count int) {
	maps.DeleteFunc(r.kept, func(height ledger.Height, _ json.RawMessage) bool { return height+maxReaders < r.next })
	waitRetryAfter(ctx, r.cutShort)
	r.from, r.cutShort = r.next, nil
	var b batch
	for i := range count {
		b.args = append(b.args, []any{uint64(r.from) + uint64(i), 0})
	}
	switch err := r.client.read(ctx, &b, r.method); {
	case ctx.Err() != nil:
	case err == nil:
		r.keep(ctx, &b)
	case notFound(err): // another node may have the blocks
		r.next += ledger.Height(count)
	case count > maxReaders: // the batch may be too long for the node or the link
		r.allowed = count / 2
	default:
		r.next += r.pause
		r.fitting, r.allowed, r.pause = firstBatchBlocks, maxBatchBlocks, 2*r.pause
	}
}

// keep stores the results of a batch, and chooses the length of the next one.
func (r *BlockReader[T]) keep(ctx context.Context, b *batch) {
	size := 0
	for _, part := range b.results {
		if size += len(part); size <= maxKeptBytes {
			r.kept[r.next] = part
			r.next++
		}
	}
	mean := size/len(b.results) + 1
	r.fitting, r.pause = min(batchGrowth*r.fitting, batchBytes/mean, maxBatchBlocks), pauseBlocks
	switch {
	case size > maxKeptBytes || mean > largeBlockBytes:
		r.next += pauseBlocks
		r.fitting = firstBatchBlocks
	case b.failure != nil:
		r.allowed, r.cutShort = len(b.results), asError(ctx, "", b.failure)
	default: // grow slowly, so that few calls are refused
		r.allowed = min(r.allowed+r.allowed/16+1, maxBatchBlocks)
	}
}
