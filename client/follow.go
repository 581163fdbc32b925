package client

import (
	"context"
	"encoding/json"
	"errors"
	"iter"
	"math/rand/v2"
	"time"

	"github.com/tallystick/tallystick/client/awake"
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

// Follow streams the ledger from options.Cursor, or from the latest block,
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
// The caller may process notices slowly: nothing more is read in the meantime,
// and Follow resubscribes if the node drops the subscription. An error is an
// *Error and ends the sequence. It means that ctx has ended, that no node
// accepts the options, or that every node has pruned the requested blocks.
func (c *Client) Follow(ctx context.Context, kind string, options wire.SubscribeOptions) iter.Seq2[wire.Notice, error] {
	return func(yield func(wire.Notice, error) bool) {
		f := &follower{client: c, kind: kind, options: options, yield: yield}
		if err := f.run(ctx); err != nil && !f.done {
			yield(wire.Notice{}, err)
		}
	}
}

// follower is the state of one call of Follow.
type follower struct {
	client  *Client
	kind    string
	options wire.SubscribeOptions // holds the cursor of the last yielded notice
	yield   func(wire.Notice, error) bool
	began   bool // a notice has been yielded
	done    bool // yield returned false
}

// run follows one node after another until it hits a permanent error. It
// returns nil if the caller stops iterating.
func (f *follower) run(ctx context.Context) error {
	nodes := f.client.nodes
	next, delay := int(f.client.current.Load()), minRetryDelay
	tried, refused := 0, 0 // nodes tried in this round, and how many returned a permanent error
	for {
		before := f.options.Cursor
		err := f.followNode(ctx, nodes[next])
		if f.done {
			return nil
		}
		if ctx.Err() != nil {
			return &Error{Name: NameTimeout, Message: "the subscription's context ended", cause: ctx.Err()}
		}
		if f.options.Cursor != before { // each yielded notice replaces the pointer
			tried, refused, delay = 0, 0, minRetryDelay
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
		tried, refused, delay = 0, 0, min(2*delay, maxRetryDelay)
	}
}

// nodeSpecific reports whether another node might respond differently.
func (e *Error) nodeSpecific() bool {
	return e.Code == wire.CodeNotFound || e.Name == NameAnswer || e.Name == NameNetwork
}

// followNode follows the ledger over one connection to a node, until the connection is lost.
func (f *follower) followNode(ctx context.Context, n *node) error {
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
			return &Error{Code: e.Code, Name: e.Data.Name, Message: e.Message, Hint: e.Data.Hint, Node: n.url}
		}
		f.take(notice)
		if f.done {
			return nil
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
func (f *follower) take(n wire.Notice) {
	if f.began && n.Cursor.Compare(*f.options.Cursor) <= 0 {
		return
	}
	f.began, f.options.Cursor = true, &n.Cursor
	f.done = !f.yield(n, nil)
}
