package eth

import (
	"context"
	"encoding/json"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Subscription kinds of eth_subscribe.
const (
	FollowHeads   = "newHeads"
	FollowLogs    = "logs"
	FollowPending = "newPendingTransactions"
)

func takeKind(req *jsonrpc.Request) string { return req.OneOf(FollowHeads, FollowLogs, FollowPending) }

// notifier encodes a block's notifications. API does so for unbound keys, and boundNotifier for a bound key.
type notifier interface {
	headJSON(b *feed.Block) ([]byte, error)
	logItems(b *feed.Block, f *Filter) ([]feed.Item, error)
}

func (a *API) subscribe(ctx context.Context, req *jsonrpc.Request, kind string) (any, error) {
	what := jsonrpc.Subscription{Kind: kind, Method: "eth_subscription"}
	var filter *Filter
	switch kind {
	case FollowLogs:
		if filter = takeLiveFilter(req); filter == nil {
			filter = &Filter{From: Latest, To: Latest}
		}
	case FollowPending:
		full := takeFlag(req)
		// Record the subscription's starting point before responding, so that the client is notified of
		// everything that happens after the response.
		_, newest := a.node.Admitted(math.MaxUint64, 1)
		what.Run = func(ctx context.Context, to *jsonrpc.Subscriber) error {
			return a.metered(to.Memory()).notifyPending(ctx, newest, full, to)
		}
	}
	if req.Err != nil {
		return nil, req.Err
	}
	if err := req.NeedWebSocket(); err != nil {
		return nil, err
	}
	behind, err := a.native.CursorOf(ctx, nil)
	if err != nil {
		return nil, err
	}
	if binding := req.Binding(); kind != FollowPending {
		what.Run = a.native.Items(func(memory *budget.Reservation) *feed.Reader { return a.metered(memory).read(binding, filter, behind) })
	}
	if filter != nil {
		if what.Release, err = a.filtersOf(req).reserve(filter.Words()); err != nil {
			return nil, err
		}
	}
	return req.Subscribe(what)
}

// read returns a reader of the logs that match a filter, or of headers if it is nil.
func (a *API) read(b *apikey.Binding, f *Filter, behind wire.Cursor) *feed.Reader {
	var n notifier = a
	if b != nil {
		n = boundNotifier{a, b}
	}
	switch {
	case f == nil:
		return a.native.Feed.ReadHeads(pickHead(n), behind)
	case b != nil: // it finds its receipts in the history index
		return a.native.Feed.ReadHeads(pickLogs(n, f), behind)
	}
	return a.native.Feed.Read(pickLogs(n, f), behind)
}

// takeLiveFilter parses a filter for future logs. The filter must not have a blockHash.
func takeLiveFilter(req *jsonrpc.Request) *Filter {
	f := takeFilter(req)
	if f != nil && f.Block != nil {
		req.Fail("cannot have a blockHash: use eth_getLogs for the logs of one block")
	}
	return f
}

func (a *API) unsubscribe(_ context.Context, req *jsonrpc.Request, id string) (any, error) {
	ended, err := req.Unsubscribe(id)
	if err == nil && !ended {
		err = jsonrpc.KindNoSubscription.Plain()
	}
	return ended, err
}

// pickHead selects a block's header.
func pickHead(n notifier) feed.Pick {
	return func(b *feed.Block, after int64) ([]feed.Item, error) {
		if b.Height == 0 || after >= b.End().Index {
			return nil, nil
		}
		return []feed.Item{{Cursor: b.End(), JSON: func() ([]byte, error) { return n.headJSON(b) }}}, nil
	}
}

// headJSON returns a block's header, which is encoded once per block.
func (a *API) headJSON(b *feed.Block) ([]byte, error) {
	return feed.Memo(b, "newHeads", func() ([]byte, error) { return encodeHeader(a.block(b.Height)) })
}

// encodeHeader encodes the result of looking up a committed block, which is nil if the block has been pruned.
func encodeHeader(block *Block, err error) ([]byte, error) {
	if err == nil && block == nil {
		err = feed.ErrNotKept
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(block.Header)
}

// segmentLogs holds the logs of a segment of a block, with an index for fast filtering.
type segmentLogs struct {
	logs []*sharedLog
	of   map[common.Address]bool // the assets that have logs
}

// sharedLog is a log whose JSON all subscriptions share. It does not refer to its segment.
type sharedLog struct {
	*Log
	text feed.Fragment
}

func (l *sharedLog) json() ([]byte, error) {
	return l.text.Get(func() ([]byte, error) { return l.appendJSON(make([]byte, 0, logJSONBytes)), nil })
}

// logsOfSegment returns a segment's logs, which are computed once.
func (a *API) logsOfSegment(b *feed.Block) (*segmentLogs, error) {
	return feed.Memo(b, "logs", func() (*segmentLogs, error) {
		var earlier hexutil.Uint64
		if b.Before > 0 && len(b.Receipts) > 0 {
			err := a.node.SkimReceipts(b.Height, b.Before, isApproval, func(_ ledger.Code, logs uint32) { earlier += hexutil.Uint64(logs) })
			if err != nil {
				return nil, err
			}
		}
		l := &segmentLogs{of: map[common.Address]bool{}}
		for _, log := range NewLogs(&b.BlockResults) {
			log.LogIndex += earlier
			l.logs, l.of[log.Address] = append(l.logs, &sharedLog{Log: log}), true
		}
		return l, nil
	})
}

func (l *segmentLogs) matching(f *Filter) iter.Seq[*sharedLog] {
	return func(yield func(*sharedLog) bool) {
		if len(f.Addresses) > 0 && !slices.ContainsFunc(f.Addresses, func(a common.Address) bool { return l.of[a] }) {
			return
		}
		for _, log := range l.logs {
			if f.Matches(log.Log) && !yield(log) {
				return
			}
		}
	}
}

// pickLogs selects a block's logs that match a filter.
func pickLogs(n notifier, f *Filter) feed.Pick {
	return func(b *feed.Block, after int64) ([]feed.Item, error) {
		if f.Never() || outside(f, b.Height) || after >= b.End().Index && after != wire.IndexBlockBegin {
			return nil, nil
		}
		return n.logItems(b, f)
	}
}

func (a *API) logItems(b *feed.Block, f *Filter) ([]feed.Item, error) {
	l, err := a.logsOfSegment(b)
	if err != nil {
		return nil, err
	}
	var items []feed.Item
	for log := range l.matching(f) {
		items = append(items, feed.Item{Cursor: b.End(), JSON: log.json, Bytes: logBytes + logJSONBytes})
	}
	return items, nil
}

// outside reports whether a height is outside a filter's range.
func outside(f *Filter, height ledger.Height) bool {
	return !f.From.Latest && height < f.From.Height || above(f, height)
}

// above reports whether a height is past the end of a filter's range.
func above(f *Filter, height ledger.Height) bool {
	return !f.To.Latest && height > f.To.Height
}

// Pending transactions are reported in batches, so that subscribers are not woken once per transaction.
const (
	pendingPause = 50 * time.Millisecond
	pendingBatch = 1000
	pendingBytes = 16 << 20 // a batch of whole transactions ends at this size
)

// notifyPending sends a notification for each transaction that this node admits to its mempool after the given
// sequence number.
func (a *API) notifyPending(ctx context.Context, number uint64, full bool, to *jsonrpc.Subscriber) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(a.native.Stopping, cancel)()
	for {
		if err := a.node.AwaitAdmission(ctx, number); err != nil {
			return err
		}
		var texts []json.RawMessage
		var upTo uint64
		err := a.memory.Do(ctx, 0, func() (err error) {
			texts, upTo, err = a.pendingTexts(number, full)
			return err
		})
		if err != nil {
			return err
		}
		for i, text := range texts {
			if err := to.Send(text, i < len(texts)-1); err != nil {
				return err
			}
		}
		a.memory.Release()
		pause := max(pendingPause, to.Pause())
		if upTo-number >= pendingBatch { // use the shortest pause, or the subscription would fall behind
			pause = pendingPause
		}
		number = upTo
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// pendingTexts encodes the next batch of admissions after a sequence number, as hashes or, if `full` is true, as whole
// transactions. It also returns the sequence number of the batch's last admission.
func (a *API) pendingTexts(after uint64, full bool) ([]json.RawMessage, uint64, error) {
	hashes, upTo := a.node.Admitted(after, pendingBatch)
	out, size := make([]json.RawMessage, 0, len(hashes)), 0
	for i, hash := range hashes {
		if size >= pendingBytes {
			return out, upTo - uint64(len(hashes)-i), nil
		}
		var what any = hash
		if full {
			found, err := a.node.Transaction(hash)
			if err != nil {
				return nil, 0, err
			}
			if found == nil {
				continue // it left the mempool and will never be included
			}
			what = NewTransaction(a.node.Network(), found.Raw, hash, nil)
		}
		text, err := json.Marshal(what)
		if err != nil {
			return nil, 0, err
		}
		out, size = append(out, text), size+len(text)
		a.memory.Add(2 * len(text)) // it is copied once more for sending
	}
	return out, upTo, nil
}
