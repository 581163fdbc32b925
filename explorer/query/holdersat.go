package query

import (
	"context"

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
	p.Ascending = false // as in Holders
	return view(ctx, r, func(q *reading) *HolderList {
		unpinned := q.pin(q.matchCursor(p, asset, at))
		end := min(q.before(at), q.end())
		out := &HolderList{AssetRef: q.known(asset), Supply: q.suppliesBefore(asset, []int64{end})[end]}
		if at != (Moment{}) {
			out.List = q.pastHolders(asset, end, unpinned)
		} else if current, err := r.Holders(context.WithValue(ctx, snapshotKey{}, q.snapshot), asset, p); err != nil {
			q.fail(err)
		} else {
			out.List = *current
		}
		return out
	})
}

// pastHolders returns a page of the accounts whose balance was not zero before a position. Every account that ever
// held the asset has a row in holdings, so the page checks the next `scanned` of those accounts.
func (q *reading) pastHolders(asset crypto.Address, end int64, p Page) List[Holder] {
	l := &list{letter: 'R', texts: []string{"account"}}
	limit, after := q.limit(p), []byte{}
	if keys := q.after(l, p); keys != nil {
		after = keys[0].([]byte)
	}
	checked := q.balancesOf(sqlOf(
		"SELECT account, asset FROM holdings WHERE asset = ? AND account > ? ORDER BY account LIMIT ?", asset[:], after,
		scanned), end)
	var last []byte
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
