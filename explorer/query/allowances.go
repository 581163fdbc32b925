package query

import (
	"context"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

// AllowanceFilter selects allowances. If a bound key sets any field, one of the fields must be its own account.
type AllowanceFilter struct {
	Owner, Spender *crypto.Address
}

// Allowance is an allowance as of the time of the newest indexed block.
type Allowance struct {
	wire.Allowance
	Symbol   string `json:"symbol" doc:"The asset's symbol; empty if the purpose is 'admit'"`
	Decimals uint8  `json:"decimals" doc:"The decimals of the amounts; 0 if they count operations"`
	Granted  Place  `json:"granted"` // the last grant or change of terms
}

// WillRenew reports whether another period starts before the allowance expires.
func (a Allowance) WillRenew() bool { return a.Renews != nil && *a.Renews < a.Expiry }

// Allowances lists the allowances that have neither ended nor expired, sorted by owner, spender, asset and purpose.
func (r *Reader) Allowances(ctx context.Context, f AllowanceFilter, p Page) (*List[Allowance], error) {
	p.Ascending = true
	return view(ctx, r, func(q *reading) *List[Allowance] {
		rows := page(q, q.allowanceList(f), q.matchCursor(p, f), func(scan store.Scanner) (a store.AllowanceRecord, err error) {
			err = scan(store.Record(&a))
			return a, err
		})
		return &List[Allowance]{rows.Stamp, q.showAllowances(rows.Items), rows.Next}
	})
}

// allowanceList checks that the request's key may use a filter, and chooses the index for it.
func (q *reading) allowanceList(f AllowanceFilter) *list {
	const byOwner, bySpender = "ended = 0 AND owner = ?", "ended = 0 AND spender = ?"
	l := &list{letter: 'l', what: "allowances", from: "allowances", where: "1 = 1", texts: []string{"allowance"}, columns: "d.record"}
	switch {
	case f.Owner != nil && f.Spender != nil:
		if !visible.Any(q.binding(), *f.Owner, *f.Spender) {
			q.fail(ErrForbidden)
		}
		first, last := store.AllowanceKeys(*f.Owner, *f.Spender)
		l.where, l.args = bySpender+" AND allowance BETWEEN ? AND ?", []any{f.Spender[:], first, last}
	case f.Owner != nil:
		q.requireOwn(*f.Owner)
		l.where, l.args = byOwner, []any{f.Owner[:]}
	case f.Spender != nil:
		q.requireOwn(*f.Spender)
		l.where, l.args = bySpender, []any{f.Spender[:]}
	default:
		if l.accounts = q.scope(nil); l.accounts != nil {
			l.where, l.or = byOwner, bySpender
		} else {
			l.only("d.ended = 0")
		}
	}
	return l
}

// showAllowances converts records to allowances in their current period. It omits allowances that have expired,
// which the ledger may not have removed yet.
func (q *reading) showAllowances(records []store.AllowanceRecord) []Allowance {
	var positions []store.Position
	var assets []crypto.Address
	for _, r := range records {
		positions, assets = append(positions, r.Granted), append(assets, r.Asset)
	}
	at, refs := q.places(positions...), q.refs(slices.DeleteFunc(assets, crypto.Address.IsZero)...)
	out := []Allowance{}
	for _, r := range records {
		if a, ok := r.At(ledger.UnixTime(q.newest().Time)); ok {
			ref := refs[a.Asset]
			if a.Purpose.Counts() {
				ref.Decimals = 0
			}
			out = append(out, Allowance{wire.AllowanceOf(a), ref.Symbol, ref.Decimals, at[r.Granted]})
		}
	}
	q.markDormant(out)
	return out
}

// forIssuer reports whether the allowance works only while its owner is the asset's issuer.
func (a Allowance) forIssuer() bool { return a.Purpose == ledger.PurposeIssue || a.Purpose.Delegated() }

// markDormant marks the allowances for an issuer's work whose owner is no longer the issuer.
func (q *reading) markDormant(list []Allowance) {
	var assets []any
	for _, a := range list {
		if a.forIssuer() {
			assets = append(assets, a.Asset[:])
		}
	}
	issuers := map[crypto.Address]crypto.Address{}
	for part := range slices.Chunk(assets, batchSize) {
		var asset crypto.Address
		var r store.AssetRecord
		statement := "SELECT asset, record FROM assets WHERE asset IN (" + store.Marks(len(part)) + ")"
		for range q.rows("assets", statement, part, store.Bytes(asset[:]), store.Record(&r)) {
			issuers[asset] = r.Issuer
		}
	}
	for i, a := range list {
		list[i].Dormant = a.forIssuer() && issuers[*a.Asset] != a.Owner
	}
}

// spenderColumn selects the sender of a transaction t that moves funds under an allowance, and otherwise NULL.
var spenderColumn = fmt.Sprintf("CASE WHEN t.kind IN (%d, %d) THEN t.sender END", ledger.KindTransferFrom, ledger.KindIssueFor)
