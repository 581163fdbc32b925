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
	h.Approved, h.Frozen, h.FrozenAmount = r.Approved, r.Frozen, r.FrozenAmount
}

// Holders lists the accounts that hold an asset, largest balance first.
func (r *Reader) Holders(ctx context.Context, asset crypto.Address, p Page) (*List[Holder], error) {
	p.Ascending = false
	return view(ctx, r, func(q *reading) *List[Holder] {
		p := q.pin(p)
		changed := q.changedHolders(asset)
		l := &list{letter: 'H', what: "holders", from: "balances", where: "asset = ? AND total > ? AND position < ?", args: []any{asset[:], zeroAmount, q.end()}, texts: []string{"total", "account"},
			columns: "d.account, d.available, d.held, d.total, a.member, h.record",
			joins:   "LEFT JOIN accounts a ON a.account = d.account LEFT JOIN holders h ON h.asset = d.asset AND h.account = d.account"}
		out := page(q, l, p, scanHolder)
		if q.outdated() && q.err == nil {
			q.mergeHolders(out, changed, l, p)
			q.rewindHolderRecords(asset, out.Items, q.pinned.Height)
		}
		return out
	})
}

func scanHolder(scan store.Scanner) (h Holder, err error) {
	var record store.HolderRecord
	err = scan(store.Bytes(h.Account[:]), store.Amount(&h.Available), store.Amount(&h.Held), store.Amount(&h.Total), store.OrNil(&h.Member), store.Record(&record))
	h.set(record)
	return h, err
}

// changedHolders finds the balances that changed after the pinned block, and returns their values at that
// block. It scans either the asset's later movements or all of the asset's balances, whichever are fewer.
func (q *reading) changedHolders(asset crypto.Address) []Holder {
	if !q.outdated() {
		return nil
	}
	const later = "movements WHERE asset = ? AND position >= ?"
	end := q.end()
	from, args := "balances b WHERE", []any{end, zeroAmount, end, zeroAmount}
	if movements := q.countUpTo(q.rewindLimit, later, asset[:], end); q.countUpTo(movements, "balances WHERE asset = ?", asset[:]) == movements {
		if movements == q.rewindLimit {
			q.fail(&InvalidError{"cursor", "has expired because too many balances changed after the first page; request the first page again"})
		}
		// CROSS JOIN fixes the join order in SQLite.
		from = "(SELECT payer AS account FROM " + later + " UNION SELECT payee FROM " + later + ") m CROSS JOIN balances b WHERE b.account = m.account AND"
		args = append(args, asset[:], end, asset[:], end)
	}
	return all(q, "past balances", scanPastBalance, "SELECT "+pastBalance+" FROM "+from+" b.asset = ? AND b.position >= ?", append(args, asset[:], end)...)
}

// pastBalance selects the account of a row b of balances, and its balance before a position. Its arguments are
// the position and zeroAmount, twice.
const (
	pastBalance = "b.account, coalesce((SELECT e.available" + lastEntry + "), ?), coalesce((SELECT e.held" + lastEntry + "), ?)"
	lastEntry   = " FROM entries e WHERE e.account = b.account AND e.asset = b.asset AND e.position < ?" +
		" ORDER BY e.position DESC, e.n DESC, e.side DESC LIMIT 1"
)

func scanPastBalance(scan store.Scanner) (h Holder, err error) {
	err = scan(store.Bytes(h.Account[:]), store.Amount(&h.Available), store.Amount(&h.Held))
	h.Total, _ = h.Available.Add(h.Held)
	return h, err
}

// mergeHolders merges changed balances into a page of unchanged balances.
func (q *reading) mergeHolders(out *List[Holder], changed []Holder, l *list, p Page) {
	after, limit := q.after(l, p), q.limit(p)
	for _, h := range changed {
		if !h.Total.IsZero() && cmp.Or(bytes.Compare(store.AmountBytes(h.Total), after[0].([]byte)), bytes.Compare(h.Account[:], after[1].([]byte))) < 0 {
			out.Items = append(out.Items, h)
		}
	}
	slices.SortFunc(out.Items, func(a, b Holder) int { return cmp.Or(b.Total.Cmp(a.Total), bytes.Compare(b.Account[:], a.Account[:])) })
	if len(out.Items) > limit {
		last := out.Items[limit-1]
		out.Items, out.Next = out.Items[:limit], q.next(l, []any{store.AmountBytes(last.Total), last.Account[:]})
	}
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
