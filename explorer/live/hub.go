// Package live streams new blocks to clients as server-sent events.
//
// One goroutine (Hub.Run) reads each new block once, and reads no blocks while there are no
// clients. It appends each message to a linked list that all clients follow at their own pace, so
// an extra client needs no database reads and no buffer. A client that falls behind is
// disconnected, and can resume with Last-Event-ID. A client whose API key is bound to accounts
// receives only heights and its own payments (bound.go). The `account` parameter selects the same
// kind of stream for one account, and `notify` replaces its payments with a flag (notify.go).
package live

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/limit"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/budget"
)

const (
	// maxTransactions limits the transactions in one broadcast. The newest blocks have priority.
	maxTransactions = 10
	// maxReplay is how many blocks a resuming client can receive. A client that missed more gets a reset event.
	maxReplay = 1000
	// maxJump is how many blocks the hub may lag behind the index. If the lag is greater, as it can be while the
	// index catches up with the node, the hub skips blocks.
	maxJump = 100
	// statusInterval is how long the hub waits for a block before it checks the status again.
	statusInterval = 3 * time.Second
	// After each broadcast, the hub pauses for pausePerViewer per client, up to maxPause. Blocks that arrive
	// meanwhile are sent in one message. Without the pause, a thousand clients would need tens of thousands of
	// writes per second, which would slow down consensus on the same machine. With ten clients, the pause is
	// negligible.
	pausePerViewer = time.Millisecond
	maxPause       = 2 * time.Second
	// idlePause is the pause after each block while there are no clients.
	idlePause = 200 * time.Millisecond
	// maxBoundReads limits concurrent reads for clients with bound keys, so that database connections remain
	// available for the pages and the API. One key can use only one of them. All other clients share
	// maxUnboundReads, so customers never queue behind them.
	maxBoundReads   = 2
	maxUnboundReads = 1
	// retryDelay is the pause after a failed query.
	retryDelay = time.Second
)

// Queries is the part of *query.Reader that a hub uses.
type Queries interface {
	Status(context.Context) (*query.Status, error)
	WaitHeight(context.Context, ledger.Height) error
	Block(context.Context, ledger.Height) (*query.Block, error)
	Transactions(context.Context, query.TransactionFilter, query.Page) (*query.List[query.Transaction], error)
	Parties(context.Context, query.BlockRange) (map[crypto.Address]bool, error)
	Payments(context.Context, query.PaymentFilter, query.Page) (*query.PaymentList, error)
}

// Options configure a hub.
type Options struct {
	Queries Queries
	// MaxStreams limits concurrent clients in total. MaxPerAddress limits the clients that share an address, as
	// determined by the Address function.
	MaxStreams, MaxPerAddress int
	Address                   func(*http.Request) string
	// Refuse writes an error response.
	Refuse func(w http.ResponseWriter, status int, detail string)
	// Memory bounds the memory of payments that clients have not read yet. If it is nil, there is no bound.
	Memory *budget.Budget
	Log    *slog.Logger
}

// Hub is an http.Handler that streams new blocks.
type Hub struct {
	o            Options
	ended        chan struct{} // closed when Run has ended
	viewers      atomic.Int64  // number of connected clients
	boundViewers atomic.Int64  // number of those clients whose key is bound to accounts
	boundReads   *limit.Limit  // see maxBoundReads
	unboundReads *limit.Limit  // see maxUnboundReads

	streams *limit.Limit
	tail    atomic.Pointer[broadcast] // the newest broadcast, from which a new client continues; only Run changes it
}

// broadcast is a node in the list of messages that all clients share.
type broadcast struct {
	text      []byte // one or more encoded events; nil if there were no clients
	block     uint64 // the last block sent, including this message
	after     uint64 // the last block sent before this message
	hasBlocks bool   // the message covers blocks, as opposed to a status change
	bound     boundPart
	created   time.Time
	next      *broadcast    // set before ready is closed
	ready     chan struct{} // closed when next is set
}

// New returns a hub, which sends nothing until Run is called.
func New(o Options) *Hub {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	h := &Hub{o: o, ended: make(chan struct{}), streams: limit.New(o.MaxStreams, o.MaxPerAddress),
		boundReads: limit.New(maxBoundReads, 1), unboundReads: limit.New(maxUnboundReads, 1)}
	h.tail.Store(&broadcast{ready: make(chan struct{})})
	return h
}

// Event is the data of a `block` event.
type Event struct {
	Block        *query.Block        `json:"block"`
	Transactions []query.Transaction `json:"transactions"` // the first ten, or fewer if several blocks are sent together
	More         uint64              `json:"more"`         // number of omitted transactions
}

// Reset is the data of a `reset` event: the blocks between After and Next were skipped.
type Reset struct {
	After uint64 `json:"after"` // the last block sent
	Next  uint64 `json:"next"`  // the next block to be sent
}

// Run follows the index until ctx ends. Call it only once.
func (h *Hub) Run(ctx context.Context) {
	defer close(h.ended)
	var lastStatus string
	for ctx.Err() == nil {
		h.step(ctx, &lastStatus)
	}
}

// step broadcasts new blocks and status changes, then waits for the next block. It recovers from
// panics, because an embedded explorer must never crash its node.
func (h *Hub) step(ctx context.Context, lastStatus *string) {
	defer func() {
		if crash := recover(); crash != nil {
			h.failed(ctx, "internal error, please report it", fmt.Errorf("%v\n%s", crash, debug.Stack()))
		}
	}()
	status, err := h.o.Queries.Status(ctx)
	if err != nil {
		h.failed(ctx, "status", err)
		return
	}
	if now := statusText(status); now != *lastStatus {
		if *lastStatus != "" {
			h.add(encode("status", 0, status), boundPart{status: encode("status", 0, status.ForBoundKey())}, 0)
		}
		*lastStatus = now
	}
	if h.advance(ctx, status.Height) || h.viewers.Load() == 0 {
		awake.Sleep(ctx, h.pause()) // leave CPU time for other work
	}
	wait, cancel := context.WithTimeout(ctx, statusInterval)
	defer cancel()
	if err := h.o.Queries.WaitHeight(wait, ledger.Height(h.tail.Load().block+1)); err != nil && wait.Err() == nil {
		h.failed(ctx, "wait", err)
	}
}

// statusText joins selected status fields into a string. When the string changes, clients are notified.
func statusText(s *query.Status) string {
	return fmt.Sprint(s.Behind, s.Differences, s.Error != "")
}

// Hub.failed logs a failed query and pauses before the retry.
func (h *Hub) failed(ctx context.Context, what string, err error) {
	if ctx.Err() != nil {
		return
	}
	h.o.Log.Warn("explorer: live updates failed; retrying", "what", what, "err", err)
	awake.Sleep(ctx, retryDelay)
}

// pause returns the pause between broadcasts for the current number of clients.
func (h *Hub) pause() time.Duration {
	if n := h.viewers.Load(); n > 0 {
		return min(time.Duration(n)*pausePerViewer, maxPause)
	}
	return idlePause
}

// advance sends the blocks up to height in one broadcast. It reports whether it sent anything.
func (h *Hub) advance(ctx context.Context, height uint64) bool {
	from := h.tail.Load().block
	if height <= from {
		return false
	}
	if h.viewers.Load() == 0 {
		h.add(nil, boundPart{}, height)
		return false
	}
	var text []byte
	after := from
	if height-from > maxJump {
		text, after = encode("reset", 0, Reset{from, height}), height-1
	}
	texts, left := make([][]byte, height-after), maxTransactions
	for i := range slices.Backward(texts) {
		one, included, err := h.message(ctx, after+1+uint64(i), left)
		if err != nil {
			h.failed(ctx, "block", err)
			return false
		}
		texts[i], left = one, left-included
	}
	bound, err := h.summarize(ctx, from, height)
	if err != nil {
		h.failed(ctx, "parties", err)
		return false
	}
	h.add(slices.Concat(append([][]byte{text}, texts...)...), bound, height)
	return true
}

// message returns a block's event with up to maxTxs transactions, and how many transactions it includes.
func (h *Hub) message(ctx context.Context, height uint64, maxTxs int) (text []byte, included int, err error) {
	b, err := h.o.Queries.Block(ctx, ledger.Height(height))
	if err != nil {
		return nil, 0, err
	}
	e := Event{Block: b, Transactions: []query.Transaction{}}
	if b.Transactions > 0 && maxTxs > 0 {
		list, err := h.o.Queries.Transactions(ctx, query.TransactionFilter{Height: new(ledger.Height(height))}, query.Page{Limit: maxTxs, Ascending: true})
		if err != nil {
			return nil, 0, err
		}
		e.Transactions = append(e.Transactions, list.Items...)
	}
	included = len(e.Transactions)
	e.More = b.Transactions - min(b.Transactions, uint64(included))
	return encode("block", height, e), included, nil
}

// Hub.add appends a broadcast. `block` is the height of the broadcast's last block, or 0 for a status change.
// If `text` is nil, the height advances but clients receive nothing.
func (h *Hub) add(text []byte, bound boundPart, block uint64) {
	last := h.tail.Load()
	last.next = &broadcast{text: text, bound: bound, block: max(block, last.block), after: last.block, hasBlocks: block > 0,
		created: time.Now(), ready: make(chan struct{})}
	h.tail.Store(last.next)
	close(last.ready)
}

// encode formats an event. A block event has its height as its ID. Other events have no ID, so they do not
// change the browser's last event ID.
func encode(event string, id uint64, data any) []byte {
	b := marshal(data)
	if id == 0 {
		return fmt.Appendf(nil, "event: %s\ndata: %s\n\n", event, b)
	}
	return fmt.Appendf(nil, "id: %d\nevent: %s\ndata: %s\n\n", id, event, b)
}

func marshal(data any) []byte {
	b, err := json.Marshal(data)
	if err != nil {
		panic("live: marshal event: " + err.Error())
	}
	return b
}
