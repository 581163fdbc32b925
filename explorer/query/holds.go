package query

import (
	"context"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// HoldFilter chooses holds. Account and Asset are each served by an index, alone and
// with Status; with both, pages may be short.
type HoldFilter struct {
	Account *crypto.Address // pays it or is paid by it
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
	Amount    ledger.Amount `json:"amount"` // at first
	Left      ledger.Amount `json:"left"`
	Captured  ledger.Amount `json:"captured"`
	Expiry    uint64        `json:"expiry"`
	Reference string        `json:"reference"`
	Status    string        `json:"status"`
	Created   Place         `json:"created"`
	Ended     *Place        `json:"ended"` // null while it is open
}

var holdStatuses = []store.HoldStatus{store.HoldOpen, store.HoldCaptured, store.HoldReleased, store.HoldExpired}

// Holds lists holds in order of creation.
func (r *Reader) Holds(ctx context.Context, f HoldFilter, p Page) (*List[Hold], error) {
	return view(ctx, r, func(q *reading) *List[Hold] {
		p := q.pin(p)
		made := page(q, q.holdList(f), p, scanHold)
		if q.outdated() {
			for i, record := range pinnedRecords[store.HoldRecord](q, store.KindHold, made.Items, func(h held) []byte { return h.hold[:] }) {
				made.Items[i].HoldRecord = record
			}
			made.Items = slices.DeleteFunc(made.Items, func(h held) bool { return f.Status != "" && h.Status.String() != f.Status })
		}
		return &List[Hold]{made.Stamp, q.showHolds(made.Items), made.Next}
	})
}

// holdList chooses the index for a filter. If the pinned block is outdated, the list can
// also contain holds that had another status in that block.
func (q *reading) holdList(f HoldFilter) *list {
	l := &list{letter: 'h', what: "holds", from: "holds", where: "1 = 1", numbers: []string{"created"}, texts: []string{"hold"}, span: span{0, q.end() - 1}, columns: "d.hold, d.record"}
	switch {
	case f.Account != nil:
		l.where, l.or, l.args = "payer = ?", "payee = ?", []any{f.Account[:]}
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
		if q.countUpTo(q.rewindLimit, "versions WHERE height > ?", int64(q.pinned.Height)) == q.rewindLimit {
			return l // too many changes to inspect: page through holds of every status
		}
		// Add the holds that have ended since. "+ 0" and LIMIT make the planner start from the recent versions.
		l.also = fmt.Sprintf("(SELECT * FROM holds WHERE status <> %d AND hold IN (SELECT key FROM versions WHERE height > %d AND kind + 0 = %d) LIMIT %d) h",
			store.HoldOpen, q.pinned.Height, store.KindHold, q.rewindLimit)
	}
	l.from = fmt.Sprintf("(SELECT * FROM holds WHERE status = %d) h", wanted)
	return l
}

// held is a hold as the tables have it.
type held struct {
	hold crypto.Address
	store.HoldRecord
}

func scanHold(scan store.Scanner) (h held, err error) {
	err = scan(store.Bytes(h.hold[:]), store.Record(&h.HoldRecord))
	return h, err
}

// showHolds adds what is beside their records.
func (q *reading) showHolds(list []held) []Hold {
	out, positions := make([]Hold, len(list)), []store.Position{}
	for _, h := range list {
		positions = append(positions, h.Created, h.Ended) // 0 while it is open: the genesis has it
	}
	at := q.places(positions...)
	for i, h := range list {
		out[i] = Hold{
			Hold: h.hold, From: h.From, To: h.To, Arbiter: notZero(h.Arbiter), AssetRef: AssetRef{Asset: h.Asset}, Amount: h.Amount, Left: h.Left, Captured: h.Captured,
			Expiry: uint64(h.Expiry), Reference: h.Reference, Status: h.Status.String(), Created: at[h.Created],
		}
		if h.Ended > 0 {
			ended := at[h.Ended]
			out[i].Ended = &ended
		}
	}
	nameAssets(q, out, func(h *Hold) *AssetRef { return &h.AssetRef })
	return out
}

// Hold is a hold, open or ended.
func (r *Reader) Hold(ctx context.Context, hold crypto.Address) (*Hold, error) {
	return view(ctx, r, func(q *reading) *Hold {
		h := one(q, "a hold", scanHold, "SELECT hold, record FROM holds WHERE hold = ?", hold[:])
		return &q.showHolds([]held{*h})[0]
	})
}
