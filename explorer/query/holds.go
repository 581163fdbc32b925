package query

import (
	"context"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/visible"
)

// HoldFilter selects holds. A filter on Account or on Asset uses a database index, with or without Status. If
// both Account and Asset are set, a page can have fewer items than its limit.
type HoldFilter struct {
	Account *crypto.Address // the payer or payee
	Asset   *crypto.Address
	Status  string // open, captured, released or expired
}

// Hold is a hold, open or ended.
type Hold struct {
	Stamp
	Hold    crypto.Address  `json:"hold"`
	From    crypto.Address  `json:"from"`
	To      crypto.Address  `json:"to"`
	Arbiter *crypto.Address `json:"arbiter"`
	AssetRef
	Amount    ledger.Amount `json:"amount"` // the original amount
	Left      ledger.Amount `json:"left"`
	Captured  ledger.Amount `json:"captured"`
	Expiry    uint64        `json:"expiry"`
	Reference string        `json:"reference"`
	Status    string        `json:"status"`
	Committed bool          `json:"committed" doc:"True if the payer's bank sets reserves aside for the hold while it is open, because its payee had chosen another bank"`
	Created   Place         `json:"created"`
	Ended     *Place        `json:"ended"` // null while the hold is open
}

// Returned is the amount that went back to the payer when the hold was released or expired.
func (h *Hold) Returned() ledger.Amount {
	rest, _ := h.Amount.Sub(h.Captured)
	returned, _ := rest.Sub(h.Left)
	return returned
}

var holdStatuses = []store.HoldStatus{store.HoldOpen, store.HoldCaptured, store.HoldReleased, store.HoldExpired}

// Holds lists holds in order of creation.
func (r *Reader) Holds(ctx context.Context, f HoldFilter, p Page) (*List[Hold], error) {
	return view(ctx, r, func(q *reading) *List[Hold] {
		p := q.pin(q.matchCursor(p, f))
		rows := page(q, q.holdList(f), p, scanHold)
		if q.outdated() {
			for i, record := range recordsAt[store.HoldRecord](q, q.pinned.Height, store.KindHold, rows.Items, func(h holdRow) []byte { return h.hold[:] }) {
				rows.Items[i].HoldRecord = record
			}
			rows.Items = slices.DeleteFunc(rows.Items, func(h holdRow) bool { return f.Status != "" && h.Status.String() != f.Status })
		}
		return &List[Hold]{rows.Stamp, q.showHolds(rows.Items), rows.Next}
	})
}

// holdList builds the list query for a filter. If blocks were indexed after the pinned block, the list can also
// contain holds whose status at the pinned block does not match the filter.
func (q *reading) holdList(f HoldFilter) *list {
	l := &list{
		letter:  'h',
		what:    "holds",
		from:    "holds",
		where:   "1 = 1",
		numbers: []string{"created"},
		texts:   []string{"hold"},
		span:    span{0, q.end() - 1},
		columns: "d.hold, d.record",
	}
	switch l.accounts = q.scope(f.Account); {
	case l.accounts != nil:
		l.where, l.or = "payer = ?", "payee = ?"
		if f.Asset != nil {
			l.only("d.asset = ?", f.Asset[:])
		}
	case f.Asset != nil:
		l.where, l.args = "asset = ?", []any{f.Asset[:]}
	}
	if f.Status == "" {
		return l
	}
	wanted := status(q, f.Status, holdStatuses)
	if wanted == store.HoldOpen && q.outdated() {
		// The changes are mostly other customers', so a bound key does not inspect them.
		if q.binding() != nil || q.countUpTo(q.rewindLimit, "versions WHERE height > ?", int64(q.pinned.Height)) == q.rewindLimit {
			return l // too many changes to inspect: page through holds of every status
		}
		// Add the holds that were closed after the pinned block. "+ 0" and LIMIT make the query planner read the
		// recent rows of the versions table first.
		l.also = fmt.Sprintf("(SELECT * FROM holds WHERE status <> %d AND hold IN (SELECT key FROM versions WHERE height > %d AND kind + 0 = %d) LIMIT %d) h",
			store.HoldOpen, q.pinned.Height, store.KindHold, q.rewindLimit)
	}
	through := func(index string) string {
		return fmt.Sprintf("(SELECT * FROM holds%s WHERE status = %d) h", q.db.IndexedBy(index), wanted)
	}
	switch {
	case l.accounts != nil:
		l.from, l.orFrom = through("holds_payer_status"), through("holds_payee_status")
	case f.Asset != nil:
		l.from = through("holds_asset_status")
	default:
		l.from = through("holds_status")
	}
	return l
}

// holdRow is a row of the holds table.
type holdRow struct {
	hold crypto.Address
	store.HoldRecord
}

func scanHold(scan store.Scanner) (h holdRow, err error) {
	err = scan(store.Bytes(h.hold[:]), store.Record(&h.HoldRecord))
	return h, err
}

// showHolds converts rows to holds, adding block times and asset symbols.
func (q *reading) showHolds(list []holdRow) []Hold {
	out, positions := make([]Hold, len(list)), []store.Position{}
	for _, h := range list {
		positions = append(positions, h.Created, h.Ended) // Ended is 0 for an open hold, which resolves to genesis
	}
	at := q.places(positions...)
	for i, h := range list {
		out[i] = Hold{
			Hold:      h.hold,
			From:      h.From,
			To:        h.To,
			Arbiter:   notZero(h.Arbiter),
			AssetRef:  AssetRef{Asset: h.Asset},
			Amount:    h.Amount,
			Left:      h.Left,
			Captured:  h.Captured,
			Expiry:    uint64(h.Expiry),
			Reference: h.Reference,
			Status:    h.Status.String(),
			Committed: h.Committed,
			Created:   at[h.Created],
		}
		if h.Ended > 0 {
			out[i].Ended = new(at[h.Ended])
		}
	}
	nameAssets(q, out, func(h *Hold) *AssetRef { return &h.AssetRef })
	return out
}

// Hold returns an open or ended hold.
func (r *Reader) Hold(ctx context.Context, hold crypto.Address) (*Hold, error) {
	return view(ctx, r, func(q *reading) *Hold {
		h := one(q, "hold", scanHold, "SELECT hold, record FROM holds WHERE hold = ?", hold[:])
		q.hideStrangersHold(h)
		return &q.showHolds([]holdRow{*h})[0]
	})
}

// holdEntries joins the positions that involve a hold to entries, of which the caller selects the payer's. One position
// can have a movement for every customer, so the query must not start from movements. Sides 0 and 1 concern no hold.
// Entries of other holds are excluded here: as a filter of the page, they would change its length and cursor.
const holdEntries = "(SELECT s.subject, s.position, e.n, e.account, e.asset FROM subjects s CROSS JOIN entries e" +
	" WHERE e.position = s.position AND e.side > 1 AND (SELECT hold FROM movements WHERE position = e.position AND n = e.n) = s.subject) k"

// HoldHistory lists a hold's placement, captures and release. A bound key must have the payer or the payee: the events
// of captures and releases do not name the arbiter.
func (r *Reader) HoldHistory(ctx context.Context, h *Hold, p Page) (*List[Movement], error) {
	return view(ctx, r, func(q *reading) *List[Movement] {
		if !visible.Any(q.binding(), h.From, h.To) {
			q.fail(ErrForbidden)
		}
		l := &list{
			letter:  'L',
			what:    "a hold's history",
			from:    holdEntries,
			where:   "subject = ? AND account = ? AND asset = ?",
			args:    []any{h.Hold[:], h.From[:], h.Asset[:]},
			numbers: []string{"position", "n"},
			span:    everything,
			columns: movementColumns,
			joins:   q.db.JoinMovement() + " " + movementJoins,
		}
		out := page(q, l, q.matchCursor(p, h.Hold), scanMovement)
		q.present(viewpoint{}, pointersTo(out.Items)...)
		return out
	})
}
