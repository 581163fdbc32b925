package query

import (
	"context"
	"math"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// HolderList is a page of an asset's holders.
type HolderList struct {
	List[Holder]
	AssetRef
	Supply ledger.Amount `json:"supply" doc:"The supply at the same moment, which equals the sum of the holders' totals on all pages"`
}

// HoldersAt lists the accounts that held an asset at a moment. Current holders are sorted by balance, largest first.
// Past holders are sorted by address, because sorting them by balance would require reading all of them. A page of
// past holders can be short or empty without being the last.
func (r *Reader) HoldersAt(ctx context.Context, asset crypto.Address, at Moment, p Page) (*HolderList, error) {
	return view(ctx, r, func(q *reading) *HolderList {
		unpinned := q.pin(p)
		end := min(q.before(at), q.end())
		out := &HolderList{AssetRef: q.known(asset), Supply: q.suppliesBefore(asset, []int64{end})[end]}
		if at != (Moment{}) {
			out.List = q.pastHolders(asset, end, unpinned, holderWindow)
		} else if current, err := r.Holders(context.WithValue(ctx, snapshotKey{}, q.snapshot), asset, p); err != nil {
			q.fail(err)
		} else {
			out.List = *current
		}
		return out
	})
}

// holderWindow limits the rows of balances that one page of past holders reads.
const holderWindow = 20_000

// pastHolders returns a page of the accounts whose balance was not zero before a position. Every account that ever
// held the asset has a row in balances, so the page checks the next `scanned` of those accounts.
func (q *reading) pastHolders(asset crypto.Address, end int64, p Page, window int) List[Holder] {
	l := &list{letter: 'R', texts: []string{"account"}}
	limit, after := q.limit(p), []byte{}
	if keys := q.after(l, p); keys != nil {
		after = keys[0].([]byte)
	}
	rows, args, last := q.balancesAfter(asset, after, window)
	checked := all(q, "past holders", scanPastBalance,
		"SELECT "+pastBalance+" FROM (SELECT * FROM ("+rows+") w WHERE asset = ? AND account > ? ORDER BY account LIMIT ?) b ORDER BY b.account",
		append(append([]any{end, zeroAmount, end, zeroAmount}, args...), asset[:], after, scanned)...)
	if len(checked) == scanned {
		last = checked[scanned-1].Account[:]
	}
	out := List[Holder]{Stamp: q.stamp(end), Items: []Holder{}}
	for _, h := range checked {
		if h.Total.IsZero() {
			continue
		}
		if len(out.Items) == limit {
			last = out.Items[limit-1].Account[:]
			break
		}
		out.Items = append(out.Items, h)
	}
	if last != nil {
		out.Next = q.next(l, []any{last})
	}
	q.rewindHolderRecords(asset, out.Items, out.AsOf.Height)
	return out
}

// balancesAfter returns a query for about `window` rows of balances. They include the asset's rows from the
// address `after` through the address `last`, which is nil if no rows follow.
//
// No index orders an asset's balances by account, because it would slow down indexing. If the asset has few balances,
// the query selects all of them. Otherwise the query scans the balances of all assets in primary key order, because the
// asset's rows are then frequent enough. Each LIMIT stops the planner from merging the query into its caller's.
func (q *reading) balancesAfter(asset crypto.Address, after []byte, window int) (query string, args []any, last []byte) {
	const columns = "SELECT account, asset FROM balances WHERE "
	if q.countUpTo(window, "balances WHERE asset = ?", asset[:]) < window {
		return columns + "asset = ? ORDER BY total, account LIMIT ?", []any{asset[:], window}, nil
	}
	if !q.find("balances", "SELECT account FROM balances WHERE account > ? ORDER BY account LIMIT 1 OFFSET ?", []any{after, window}, &last) {
		return columns + "account > ? ORDER BY account LIMIT ?", []any{after, window}, nil
	}
	return columns + "account > ? AND account <= ? ORDER BY account LIMIT ?", []any{after, last, math.MaxInt32}, last
}
