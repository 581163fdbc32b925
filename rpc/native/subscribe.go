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

// MaxAhead is how many blocks a cursor may be ahead of the node, because the
// client may have read them from another node. Beyond that, this node is
// considered to be catching up.
const MaxAhead = 1024

func (a *API) subscribe(ctx context.Context, req *jsonrpc.Request) (any, error) {
	kind := req.OneOf(FollowBlocks, FollowReceipts)
	filter, cursor := takeSubscribeOptions(req, kind)
	if req.Err != nil {
		return nil, req.Err
	}
	if err := req.NeedWebSocket(); err != nil {
		return nil, err
	}
	behind, err := a.CursorOf(ctx, cursor)
	if err != nil {
		return nil, err
	}
	what := jsonrpc.Subscription{Kind: kind, Method: "ledger_subscription", TellsError: true, Run: a.Notices(nil, behind)}
	if kind == FollowReceipts {
		what.Run = a.Notices(&filter, behind)
	}
	return req.Subscribe(what)
}

func (a *API) unsubscribe(_ context.Context, req *jsonrpc.Request, id string) (any, error) {
	return req.Unsubscribe(id)
}

// CursorOf returns the cursor after which a subscription starts: given, if this
// node can resume from it, or the end of the latest block if given is nil.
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
		return wire.Cursor{}, jsonrpc.KindCatchingUp.With("the cursor is at height %d and this node only at %d: it is behind the network, or the cursor is another network's", given.Height, top)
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

// takeSubscribeOptions takes the options of a kind of subscription.
func takeSubscribeOptions(req *jsonrpc.Request, kind string) (filter feed.Filter, cursor *wire.Cursor) {
	raw := req.Take()
	var given sentOptions
	if raw == nil || !req.Object(raw, &given) {
		return filter, nil
	}
	filter = feed.Filter{Account: given.Account, Asset: given.Asset, Member: given.Member, Reference: given.Reference}
	if kind == FollowBlocks && filter != (feed.Filter{}) {
		req.Fail("has conditions, which newBlocks does not take")
	}
	if r := given.Reference; r != nil && !wire.PossibleReference(*r) {
		req.Fail("has a reference of %d bytes; one has 1 to %d", len(*r), ledger.MaxReferenceBytes)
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
		req.Fail("has the cursor's index %d, which no block has", n)
	}
	return int64(min(n, wire.IndexBlockEnd))
}
