package native

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Subscription kinds of ledger_subscribe.
const (
	FollowBlocks   = "newBlocks"
	FollowReceipts = "receipts"
)

var subscriptionKinds = []string{FollowBlocks, FollowReceipts}

// noticeMethod is the method name in notifications.
const noticeMethod = "ledger_subscription"

// MaxAhead is how many blocks a client's cursor may be ahead of this node. The client may have read those
// blocks from another node. If the cursor is further ahead, this node reports that it is catching up.
const MaxAhead = 1024

func (a *API) subscribe(ctx context.Context, req *jsonrpc.Request) (any, error) {
	kind := req.OneOf(subscriptionKinds...)
	filter, cursor := takeSubscribeOptions(req, kind)
	if req.Err != nil {
		return nil, req.Err
	}
	return a.follow(ctx, req, kind, cursor, func(behind wire.Cursor) *feed.Reader {
		if kind == FollowBlocks {
			return a.Feed.ReadHeads((*feed.Block).Whole, behind)
		}
		return a.Feed.ReadNotices(&filter, behind)
	})
}

// follow starts a subscription that sends the notices of a reader.
func (a *API) follow(ctx context.Context, req *jsonrpc.Request, kind string, cursor *wire.Cursor, read func(behind wire.Cursor) *feed.Reader) (any, error) {
	if err := req.NeedWebSocket(); err != nil {
		return nil, err
	}
	behind, err := a.CursorOf(ctx, cursor)
	if err != nil {
		return nil, err
	}
	return req.Subscribe(jsonrpc.Subscription{Kind: kind, Method: noticeMethod, ReportsError: true, Run: a.notices(read(behind), behind)})
}

func (a *API) unsubscribe(_ context.Context, req *jsonrpc.Request, id string) (any, error) {
	return req.Unsubscribe(id)
}

// CursorOf returns the cursor after which a subscription starts. If `given` is nil, that is the end of the
// latest block. Otherwise CursorOf checks that this node can resume from `given`, and returns it.
func (a *API) CursorOf(ctx context.Context, given *wire.Cursor) (wire.Cursor, error) {
	top := a.node.Height()
	if given == nil {
		block, err := a.Feed.Block(ctx, top)
		if err != nil {
			return wire.Cursor{}, PrunedError(err)
		}
		return block.End(), nil
	}
	if given.Height > uint64(top)+MaxAhead {
		return wire.Cursor{}, jsonrpc.KindCatchingUp.With(
			"the cursor is at height %d, but this node is at %d: the node is lagging, or the cursor belongs to another network",
			given.Height, top)
	}
	first := ledger.Height(given.Height)
	if given.Index >= wire.IndexBlockEnd {
		first++
	}
	if first <= top {
		if _, err := a.Feed.Block(ctx, first); err != nil {
			return wire.Cursor{}, PrunedError(err)
		}
	}
	return *given, nil
}

// sentOptions is the decoded form of wire.SubscribeOptions.
type sentOptions struct {
	Account   *crypto.Address `json:"account"`
	Asset     *crypto.Address `json:"asset"`
	Member    *crypto.Address `json:"member"`
	Reference *string         `json:"reference"`
	Cursor    *sentCursor     `json:"cursor"`
}

type sentCursor struct {
	Height *json.RawMessage `json:"height"`
	Index  *json.RawMessage `json:"index"`
}

// takeSubscribeOptions parses the options parameter for the given kind of subscription.
func takeSubscribeOptions(req *jsonrpc.Request, kind string) (filter feed.Filter, cursor *wire.Cursor) {
	var given sentOptions
	if !req.Object(req.Take(), &given) {
		return filter, nil
	}
	req.AboutOptional(given.Account, given.Member, given.Asset)
	filter = feed.Filter{Account: given.Account, Asset: given.Asset, Member: given.Member, Reference: given.Reference}
	if kind == FollowBlocks && filter != (feed.Filter{}) {
		req.Fail("has filters, which newBlocks does not support")
	}
	if r := given.Reference; r != nil && !wire.PossibleReference(*r) {
		req.Fail("has a reference of %d bytes, but the length must be 1 to %d", len(*r), ledger.MaxReferenceBytes)
	}
	if given.Cursor == nil {
		return filter, nil
	}
	if given.Cursor.Height == nil {
		req.Fail("has a cursor without height")
		return filter, nil
	}
	height, _ := req.NumberOf(*given.Cursor.Height)
	return filter, &wire.Cursor{Height: height, Index: cursorIndex(req, given.Cursor.Index)}
}

// cursorIndex parses a cursor's index, which defaults to the end of the block.
func cursorIndex(req *jsonrpc.Request, raw *json.RawMessage) int64 {
	switch {
	case raw == nil:
		return wire.IndexBlockEnd
	case bytes.Equal(*raw, []byte("-1")):
		return wire.IndexOwnEvents
	case bytes.Equal(*raw, []byte("-2")):
		return wire.IndexBlockBegin
	}
	n, ok := req.NumberOf(*raw)
	if ok && n > wire.IndexBlockEnd {
		req.Fail("has the cursor index %d, which is out of range", n)
	}
	return int64(min(n, wire.IndexBlockEnd))
}
