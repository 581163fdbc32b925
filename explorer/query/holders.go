package query

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// Holder is an account that holds an asset.
type Holder struct {
	Account   crypto.Address  `json:"account"`
	Member    *crypto.Address `json:"member"`
	Available ledger.Amount   `json:"available"`
	Held      ledger.Amount   `json:"held"`
	Total     ledger.Amount   `json:"total"`
	// The issuer controls the following fields.
	Approved     bool          `json:"approved"`
	Frozen       bool          `json:"frozen"`
	FrozenAmount ledger.Amount `json:"frozenAmount"`
}

func (h *Holder) set(r store.HolderRecord) {
	h.Approved = r.Approved
	h.Frozen = r.Frozen
	h.FrozenAmount = r.FrozenAmount
}

// Holders lists the accounts that hold an asset, largest balance first.
func (r *Reader) Holders(ctx context.Context, asset crypto.Address, p Page) (*List[Holder], error) {
	p.Ascending = false
	return view(ctx, r, func(q *reading) *List[Holder] {
		p := q.pin(q.matchCursor(p, asset, Moment{}))
		l := &list{letter: 'H', texts: []string{"total", "account"}}
		limit := q.limit(p)
		var below []byte
		if after := q.after(l, p); after != nil {
			below = bytes.Join([][]byte{after[0].([]byte), after[1].([]byte)}, nil)
		}
		out := &List[Holder]{Stamp: q.stamp(q.end()), Items: q.largestHolders(asset, below, limit+1)}
		if len(out.Items) > limit {
			last := out.Items[limit-1]
			out.Items, out.Next = out.Items[:limit], q.next(l, []any{store.AmountBytes(last.Total), last.Account[:]})
		}
		q.rewindHolderRecords(asset, out.Items, out.AsOf.Height)
		return out
	})
}

// largestHolders returns the balances, at the pinned block, of the n largest holders whose rank sorts before `below`.
// The ranking is current, so it serves only for the accounts that have not changed since that block.
func (q *reading) largestHolders(asset crypto.Address, below []byte, n int) []Holder {
	holders, changed := []Holder{}, map[crypto.Address]bool{}
	for _, h := range q.changedHolders(asset) {
		changed[h.Account] = true
		if rank := store.NewRank(h.Total, h.Account); !h.Total.IsZero() && (below == nil || bytes.Compare(rank[:], below) < 0) {
			holders = append(holders, h)
		}
	}
	if q.err != nil {
		return nil
	}
	ranks, err := store.TopRanks(q.ctx, q.v, asset, below, n, changed)
	q.fail(err)
	for part := range slices.Chunk(ranks, batchSize) {
		holdings := sqlOf(q.db.SelectForEach("v.column1 AS account, CAST(? AS {bytes}) AS asset", len(part)), asset[:])
		for _, rank := range part {
			account := rank.Account()
			holdings.args = append(holdings.args, account[:])
		}
		holders = append(holders, q.balancesOf(holdings, q.end())...)
	}
	slices.SortFunc(holders, func(a, b Holder) int { return cmp.Or(b.Total.Cmp(a.Total), b.Account.Compare(a.Account)) })
	return holders[:min(n, len(holders))]
}

// changedHolders returns balances at the pinned block, including all that changed after it. It scans either the
// asset's later movements or all of the asset's holdings, whichever are fewer.
func (q *reading) changedHolders(asset crypto.Address) []Holder {
	if !q.outdated() {
		return nil
	}
	const later = "movements WHERE asset = ? AND position >= ?"
	end := q.end()
	movements := q.countUpTo(q.rewindLimit, later, asset[:], end)
	changed := sqlOf("SELECT payer AS account, asset FROM "+later+" AND payer IS NOT NULL UNION SELECT payee, asset FROM "+later+
		" AND payee IS NOT NULL", asset[:], end, asset[:], end)
	if q.isDeposit(&asset) { // supplies has the payments that converted into the asset
		const received = "supplies WHERE asset = ? AND position >= ?"
		movements = max(movements, q.countUpTo(q.rewindLimit, received, asset[:], end))
		changed = changed.inside("", " UNION SELECT m.payee, d.asset FROM (SELECT * FROM "+received+") d "+q.db.JoinMovement()+
			" WHERE m.payee IS NOT NULL", asset[:], end)
	}
	if q.countUpTo(movements, "holdings WHERE asset = ?", asset[:]) < movements {
		return q.balancesOf(sqlOf("SELECT account, asset FROM holdings h WHERE asset = ? AND"+
			" (SELECT position FROM entries e WHERE e.account = h.account AND e.asset = h.asset ORDER BY position DESC LIMIT 1) >= ?", asset[:], end), end)
	}
	if movements == q.rewindLimit {
		q.fail(&InvalidError{"cursor", "has expired because too many balances changed after the first page; request the first page again"})
	}
	return q.balancesOf(changed, end)
}

// balancesOf returns balances before a position, sorted by account. The query `holdings` selects the columns account
// and asset.
func (q *reading) balancesOf(holdings fragment, end int64) []Holder {
	return all(q, "holders' balances", func(scan store.Scanner) (h Holder, err error) {
		err = scan(store.Bytes(h.Account[:]), store.Amount(&h.Available), store.Amount(&h.Held))
		h.Total, _ = h.Available.Add(h.Held)
		return h, err
	}, "SELECT d.account, "+balanceColumns+" FROM ("+holdings.text+") d ORDER BY d.account", append(balanceArgs(end), holdings.args...)...)
}

// rewindHolderRecords sets each holder's member, approval and freeze as of the block at a height.
func (q *reading) rewindHolderRecords(asset crypto.Address, holders []Holder, height uint64) {
	accounts := recordsAt[store.AccountRecord](q, height, store.KindAccount, holders, func(h Holder) []byte { return h.Account[:] })
	records := recordsAt[store.HolderRecord](q, height, store.KindHolder, holders, func(h Holder) []byte { return slices.Concat(asset[:], h.Account[:]) })
	for i := range holders {
		holders[i].Member = notZero(accounts[i].Member)
		holders[i].set(records[i])
	}
}
