package eth

import (
	"cmp"
	"context"

	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// SubscriptionPolicies declares what a bound key gets from each kind of eth_subscribe. Any other kind is denied.
func SubscriptionPolicies() map[string]apikey.Policy {
	return map[string]apikey.Policy{FollowHeads: apikey.Filtered, FollowLogs: apikey.Filtered, FollowPending: apikey.Denied}
}

// subscribeOwn is subscribe for a bound key. The binding cannot become stale, because the server closes a
// WebSocket when its key's binding changes.
func (a *API) subscribeOwn(ctx context.Context, req *jsonrpc.Request, kind string) (any, error) {
	if !SubscriptionPolicies()[kind].Admits() {
		return nil, jsonrpc.KindUnavailableToBound.With("the subscription %s is not available to an API key that is bound to accounts", kind)
	}
	return a.subscribe(ctx, req, kind)
}

// boundNotifier encodes notifications for one bound key. It caches nothing in the block, which is shared.
type boundNotifier struct {
	api     *API
	binding *apikey.Binding
}

func (n boundNotifier) headJSON(b *feed.Block) ([]byte, error) {
	return encodeHeader(n.api.ownBlock(n.binding, b.Height))
}

func (n boundNotifier) logItems(b *feed.Block, f *Filter) ([]feed.Item, error) {
	logs, _, err := n.api.ownLogs(n.api.native.Stopping, n.binding, f, b.Height, b.Height)
	if err = cmp.Or(err, n.api.memory.Fit(0)); err != nil {
		return nil, err
	}
	items := make([]feed.Item, len(logs))
	for i, log := range logs {
		items[i] = feed.Item{Cursor: b.End(), JSON: func() ([]byte, error) { return log.appendJSON(nil), nil }, Bytes: logBytes}
	}
	return items, nil
}

// getOwnFilterChanges is getFilterChanges for a bound key. It applies the binding that the key has now.
func (a *API) getOwnFilterChanges(ctx context.Context, req *jsonrpc.Request, f *polledFilter) (any, error) {
	if f.logs == nil { // a block filter, because bound keys cannot create filters for pending transactions
		return a.getFilterChanges(ctx, req, f)
	}
	a = a.metered(req.Memory())
	f.mu.Lock()
	defer f.mu.Unlock()
	to := a.node.Height()
	if above(f.logs, to) {
		to = f.logs.To.Height
	}
	if f.height > to {
		return []*Log{}, nil
	}
	logs, last, err := a.ownLogs(ctx, req.Binding(), f.logs, f.height, to)
	if err != nil {
		return nil, err
	}
	return a.advancePastLogs(ctx, req, logs, f, last+1)
}
