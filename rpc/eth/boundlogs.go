package eth

import (
	"context"
	"math"
	"slices"
	"sync"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

// getOwnLogs is getLogs for a bound key. Its limits count only the key's own transactions and logs.
func (a *API) getOwnLogs(ctx context.Context, req *jsonrpc.Request, f *Filter) (any, error) {
	a = a.metered(req.Memory())
	from, to, err := a.logRange(f)
	if err != nil {
		return nil, err
	}
	logs, last, err := a.ownLogs(ctx, req.Binding(), f, from, to)
	if err == nil && last < to {
		err = tooManyLogs(from, last+1, limitOwn)
	}
	if err != nil {
		return nil, err
	}
	return a.logList(req, logs)
}

// ownLogs returns the key's logs that match a filter, from the blocks `from` to last. last is below `to` if the
// range exceeds a limit, but the first block is always complete.
func (a *API) ownLogs(ctx context.Context, b *apikey.Binding, f *Filter, from, to ledger.Height) (logs []*Log, last ledger.Height, err error) {
	logs = []*Log{}
	if f.Never() {
		return logs, to, nil
	}
	places, last, err := a.ownPlaces(b, from, to)
	if err != nil {
		return nil, 0, err
	}
	for len(places) > 0 && ctx.Err() == nil {
		height := places[0].Height
		transactions, later := firstBlock(places)
		found := logCollector{filter: f, memory: a.memory}
		if height == 0 {
			found.logs, err = a.genesisLogs(b, f)
			a.memory.Add(logBytes * len(found.logs))
		} else {
			err = a.eachOwnReceipt(b, transactions, func(r *wire.Receipt, _ uint32) { found.addReceipt(r) })
		}
		if err != nil {
			return nil, 0, err
		}
		if len(logs)+len(found.logs) > maxLogs && height > from {
			return logs, height - 1, nil
		}
		logs, places = append(logs, found.logs...), later
	}
	return logs, last, ctx.Err()
}

// ownPlaces returns the chain positions that involve the key's accounts, in order, from the blocks `from` to
// last. last is below `to` if the range has more than maxLogPlaces, but the first block is always complete.
func (a *API) ownPlaces(b *apikey.Binding, from, to ledger.Height) (places []ledger.Place, last ledger.Height, err error) {
	if to == 0 { // a pruned node has the genesis, but not its entries in the index
		return []ledger.Place{ledger.FirstPlace(0)}, 0, nil
	}
	limit := maxLogPlaces + 1
	if from == to {
		limit = math.MaxInt
	}
	accounts := b.Accounts()
	for i := range accounts {
		found, err := a.node.Places(native.PlaceQuery{Account: &accounts[i], From: ledger.FirstPlace(from), To: ledger.LastPlace(to), Limit: limit})
		if err != nil {
			return nil, 0, err
		}
		if len(found) > 0 {
			places = inChainOrder(append(places, found...))
			places = places[:min(len(places), limit)]
		}
	}
	if len(places) < limit {
		return places, to, nil
	}
	incomplete := places[limit-1].Height
	if incomplete == from {
		return a.ownPlaces(b, from, from)
	}
	return slices.DeleteFunc(places, func(p ledger.Place) bool { return p.Height == incomplete }), incomplete - 1, nil
}

// inChainOrder sorts positions and removes duplicates.
func inChainOrder(places []ledger.Place) []ledger.Place {
	slices.SortFunc(places, ledger.Place.Compare)
	return slices.Compact(places)
}

// eachOwnReceipt is like eachReceipt, but visits the key's part of each receipt, and numbers them from 0. It also
// passes the index in the whole block. It skips every freeze that can become hidden, so that the numbers never change.
func (a *API) eachOwnReceipt(b *apikey.Binding, places []ledger.Place, visit func(r *wire.Receipt, inBlock uint32)) error {
	var shown wire.Receipt
	index := uint32(0)
	return a.eachReceipt(places, func(r *wire.Receipt) {
		if visible.OthersFreeze(b, r.Sender, r.Events) != nil {
			return
		}
		shown = *visible.Receipt(b, r)
		shown.Index = index
		index++
		visit(&shown, r.Index)
	})
}

// balanceIndex indexes the genesis balances by account, so that a key's search from block 0 does not scan every
// account's balances. It is built on first use.
type balanceIndex struct {
	once      sync.Once
	byAccount map[crypto.Address][]int32 // indexes into the genesis events
}

// of returns the events among those of the genesis that credit the key's accounts, in order.
func (x *balanceIndex) of(b *apikey.Binding, genesis []ledger.Event) []ledger.Event {
	x.once.Do(func() {
		x.byAccount = map[crypto.Address][]int32{}
		for i := range genesis {
			if e := &genesis[i]; e.Type.Movement().ChangesOwner() {
				x.byAccount[e.To] = append(x.byAccount[e.To], int32(i))
			}
		}
	})
	var indexes []int32
	for _, account := range b.Accounts() {
		indexes = append(indexes, x.byAccount[account]...)
	}
	slices.Sort(indexes)
	own := make([]ledger.Event, len(indexes))
	for i, at := range indexes {
		own[i] = genesis[at]
	}
	return own
}
