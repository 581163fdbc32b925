package client

import (
	"context"
	"encoding/json"
	"errors"
	"iter"
	"math/rand/v2"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Subscription kinds for Follow.
const (
	NewBlocks = "newBlocks" // every block
	Receipts  = "receipts"  // receipts and block-level events
)

// Reconnection delays of Follow.
const (
	// minRetryDelay is the delay after all nodes have failed once. It doubles up to
	// maxRetryDelay.
	minRetryDelay = 100 * time.Millisecond
	maxRetryDelay = 10 * time.Second
)

// Follow streams the ledger after options.Cursor,
// until ctx ends or the caller stops iterating. It yields every notice exactly
// once and in order, even if connections or nodes are lost: it resumes from the
// cursor of the last yielded notice, on the same node or the next. A program
// that stores that cursor with the effects of the notice can stop at any point
// and resume later on any node.
//
// kind is NewBlocks or Receipts; only Receipts accepts filters. Follow also
// yields notices that contain only a cursor: the first gives the starting
// position, and later ones report progress through blocks with no matches.
//
// Receipts requires a cursor, so that a program that has lost its cursor cannot skip deposits. To start at block
// h, pass &wire.Cursor{Height: h, Index: wire.IndexBlockBegin}. NewBlocks without a cursor starts after the latest block.
//
// The caller may process notices slowly: nothing more is read in the meantime,
// and Follow resubscribes if the node drops the subscription. An error is an
// *Error and ends the sequence. It means that ctx has ended, that the cursor is missing (NameStartRequired), that no node
// accepts the options, that every node has pruned the requested blocks, or that
// a recovery has replaced the block of a yielded notice (NameHistoryChanged).
// A cursor alone cannot show such a change, so use FollowChecked if you store it.
func (c *Client) Follow(ctx context.Context, kind string, options wire.SubscribeOptions) iter.Seq2[wire.Notice, error] {
	return c.FollowChecked(ctx, kind, options, nil)
}

// Checkpoint identifies the last block that a cursor has entered. The zero value means that the block is unknown.
type Checkpoint struct {
	Height uint64      `json:"height"`
	Hash   crypto.Hash `json:"hash"`
}

// FollowChecked is like Follow, and updates *checkpoint before it yields each notice. Store the checkpoint with the
// notice's cursor, and pass both to resume. If a recovery has replaced that block, the sequence ends with
// NameHistoryChanged instead of skipping the new blocks up to the cursor. A notice with only a cursor costs one more call.
func (c *Client) FollowChecked(ctx context.Context, kind string, options wire.SubscribeOptions, checkpoint *Checkpoint) iter.Seq2[wire.Notice, error] {
	options = wire.SubscribeOptions{Account: clone(options.Account), Asset: clone(options.Asset), Member: clone(options.Member),
		Reference: clone(options.Reference), Cursor: clone(options.Cursor)}
	var start Checkpoint
	if checkpoint != nil {
		start = *checkpoint
	}
	return func(yield func(wire.Notice, error) bool) {
		f := &follower{client: c, kind: kind, options: options, yield: yield, passed: start, checkpoint: checkpoint}
		if err := f.run(ctx); err != nil && !f.done {
			yield(wire.Notice{}, err)
		}
	}
}

// clone copies an argument that an iterator uses after its method has returned.
func clone[T any](v *T) *T {
	if v == nil {
		return nil
	}
	return new(*v)
}

// follower is the state of one call of Follow.
type follower struct {
	client  *Client
	kind    string
	options wire.SubscribeOptions // holds the cursor of the last yielded notice
	yield   func(wire.Notice, error) bool
	began   bool // a notice has been yielded
	done    bool // yield returned false

	passed     Checkpoint
	verified   bool        // the current connection's node has been asked for the block in passed
	checkpoint *Checkpoint // the caller's copy of passed, or nil
}

// run follows one node after another until it hits a permanent error. It
// returns nil if the caller stops iterating.
func (f *follower) run(ctx context.Context) error {
	if f.kind == Receipts && f.options.Cursor == nil {
		return &Error{Name: NameStartRequired, Message: "following receipts without a cursor could skip deposits",
			Hint: "set Cursor to the stored cursor, or to &wire.Cursor{Height: h, Index: wire.IndexBlockBegin}, " +
				"with h = 1 to read all receipts, or the height from Status plus 1 to skip the existing ones"}
	}
	nodes := f.client.nodes
	next, delay := int(f.client.current.Load()), minRetryDelay
	tried, refused := 0, 0 // nodes tried in this round, and how many returned a permanent error
	for {
		before := f.options.Cursor
		err := f.followNode(ctx, f.client.At(next))
		if f.done {
			return nil
		}
		if ctx.Err() != nil {
			return &Error{Name: NameTimeout, Message: "the subscription's context ended", cause: ctx.Err()}
		}
		if e, is := errors.AsType[*Error](err); is && e.Name == NameHistoryChanged {
			return err
		}
		if f.options.Cursor != before { // each yielded notice replaces the pointer
			tried = 0
			refused = 0
			delay = minRetryDelay
			continue // retry the same node: the others may be lagging
		}
		if e, is := errors.AsType[*Error](err); is && !e.Temporary() {
			if !e.nodeSpecific() {
				return err
			}
			refused++
		}
		next = (next + 1) % len(nodes)
		if tried++; tried < len(nodes) {
			continue
		}
		if refused == len(nodes) {
			return err
		}
		awake.Sleep(ctx, delay/2+rand.N(delay)) // the next round reports a cancelled context
		tried = 0
		refused = 0
		delay = min(2*delay, maxRetryDelay)
	}
}

// nodeSpecific reports whether another node might respond differently.
func (e *Error) nodeSpecific() bool {
	return e.Code == wire.CodeNotFound || e.Name == NameAnswer || e.Name == NameNetwork
}

// followNode follows the ledger over one connection to a node, until the connection is lost.
func (f *follower) followNode(ctx context.Context, one *Client) error {
	n := one.nodes[0]
	f.verified = false
	socket, err := n.openSocket(ctx)
	if err != nil {
		return asError(ctx, n.url, err)
	}
	defer socket.Close()
	defer context.AfterFunc(ctx, socket.Close)()
	if err := f.begin(socket); err != nil {
		return asError(ctx, n.url, err)
	}
	for {
		message, err := socket.read(idleTimeout)
		if err != nil {
			return asError(ctx, n.url, err)
		}
		if message.Method != "ledger_subscription" {
			continue
		}
		var notice wire.Notice
		if err := json.Unmarshal(message.Params.Result, &notice); err != nil {
			return badAnswer(n.url, err)
		}
		if e := notice.Error; e != nil {
			return &Error{Code: e.Code, Name: e.Data.Name, Message: e.Message, Hint: e.Data.Hint, Node: n.url,
				EarliestHeight: earliestHeight(e.Data, e.Message)}
		}
		if err := f.take(ctx, one, notice); err != nil || f.done {
			return err
		}
	}
}

func (f *follower) begin(w *socket) error {
	var status wire.Status
	if err := w.call(&status, "ledger_status"); err != nil {
		return err
	}
	if err := f.client.sameNetwork(w.node, &status); err != nil {
		return err
	}
	var id string
	return w.call(&id, "ledger_subscribe", f.kind, f.options)
}

// take yields a notice unless it is a duplicate. Every connection starts with a notice of its starting
// position, so each reconnection produces a duplicate.
func (f *follower) take(ctx context.Context, one *Client, n wire.Notice) error {
	if f.began && n.Cursor.Compare(*f.options.Cursor) <= 0 {
		return nil
	}
	// The starting position can be ahead of the node, so only a later notice shows that the node has the block.
	moved := f.options.Cursor == nil || n.Cursor.Compare(*f.options.Cursor) > 0
	if moved {
		if err := f.pass(ctx, one, n); err != nil {
			return err
		}
	}
	if f.checkpoint != nil {
		*f.checkpoint = f.passed
	}
	f.began, f.options.Cursor = true, &n.Cursor
	f.done = !f.yield(n, nil)
	return nil
}

// pass checks once per connection that the node has the block that was passed last, and then records the notice's block.
func (f *follower) pass(ctx context.Context, one *Client, n wire.Notice) error {
	if !f.verified && f.passed.Height > 0 && f.passed.Hash != (crypto.Hash{}) {
		block, err := one.retainedBlock(ctx, f.passed.Height)
		if err != nil {
			return err
		}
		if changed := historyChanged(one.nodes[0].url, block, f.passed.Hash); changed != nil {
			return changed
		}
	}
	f.verified = true
	height := n.Cursor.Height
	if n.Cursor.Index == wire.IndexBlockBegin {
		height = max(height, 1) - 1
	}
	switch {
	case n.Receipt != nil:
		f.passed = Checkpoint{n.Receipt.Height, n.Receipt.BlockHash}
	case n.Block != nil:
		f.passed = Checkpoint{n.Block.Height, n.Block.Hash}
	case n.Own != nil:
		f.passed = Checkpoint{n.Own.Height, n.Own.BlockHash}
	case f.checkpoint != nil && height > f.passed.Height:
		block, err := one.retainedBlock(ctx, height)
		if err != nil {
			return err
		}
		if block.Hash != (crypto.Hash{}) {
			f.passed = Checkpoint{height, block.Hash}
		}
	}
	return nil
}

// retainedBlock returns a zero block if the node does not serve the block. It fails if a retry may succeed, or if the
// node rejects the API key.
func (c *Client) retainedBlock(ctx context.Context, height uint64) (*wire.Block, error) {
	block, err := c.block(ctx, height)
	if err == nil {
		return block, nil
	}
	if e := asError(ctx, "", err); e.Temporary() || e.Name == NameTimeout || e.accessDenied() && !IsNotPermitted(e) {
		return nil, e
	}
	return &wire.Block{}, nil
}
