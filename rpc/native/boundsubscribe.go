package native

import (
	"context"

	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// boundReaders declares the kinds of subscription that a bound key can start. Each function returns a reader
// whose notices are filtered for the key. Other kinds are denied.
var boundReaders = map[string]func(*API, *apikey.Binding, *feed.Filter, wire.Cursor) *feed.Reader{
	FollowReceipts: func(a *API, b *apikey.Binding, filter *feed.Filter, behind wire.Cursor) *feed.Reader {
		return a.Feed.ReadBoundNotices(b, a.Holding, filter, behind)
	},
	FollowBlocks: func(a *API, b *apikey.Binding, _ *feed.Filter, behind wire.Cursor) *feed.Reader {
		return a.Feed.ReadBoundBlocks(b, behind)
	},
}

// SubscriptionPolicies returns what a bound key gets from each kind of ledger_subscribe subscription.
func SubscriptionPolicies() map[string]apikey.Policy {
	policies := map[string]apikey.Policy{}
	for _, kind := range subscriptionKinds {
		policies[kind] = apikey.Undeclared
		if boundReaders[kind] != nil {
			policies[kind] = apikey.Filtered
		}
	}
	return policies
}

func (a *API) boundSubscribe(ctx context.Context, req *jsonrpc.Request) (any, error) {
	kind := req.OneOf(subscriptionKinds...)
	filter, cursor := takeSubscribeOptions(req, kind)
	if req.Err != nil {
		return nil, req.Err
	}
	b, read := req.Binding(), boundReaders[kind]
	if read == nil || filter.Member != nil || filter.Account != nil && !b.Allows(*filter.Account) {
		return nil, jsonrpc.KindBound.Plain()
	}
	if cursor == nil { // the default of CursorOf would reveal the number of transactions in the latest block
		cursor = &wire.Cursor{Height: uint64(a.node.Height()), Index: wire.IndexBlockEnd}
	}
	return a.follow(ctx, req, kind, cursor, func(behind wire.Cursor) *feed.Reader { return read(a, b, &filter, behind) })
}
