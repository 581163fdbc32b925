package query

import (
	"context"
	"math"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// MovementFilter chooses movements. Account with Asset, Account, Asset and Reference
// choose which index is read, the first of them in this order; with others beside it,
// and with Account alone, pages may be short.
type MovementFilter struct {
	Account   *crypto.Address // paid or was paid, or set aside or got back; a hold moves nothing of its payee's until it is captured
	Asset     *crypto.Address
	Reference string           // by its letters, in either case
	Type      string           // as in Movement.Type
	Kind      string           // of their transactions: what blocks moved by themselves is left out
	From, To  *ledger.UnixTime // block times, both included
}

// Movement is an amount of an asset that changed its place.
type Movement struct {
	Place
	Order uint32       `json:"order"` // among the events there
	Hash  *crypto.Hash `json:"hash"`  // of its transaction; null where the block or genesis did it
	// Type is the event's: transfer, issue, redeem, clawback, holdCreated,
	// holdCaptured or holdReleased.
	Type string `json:"type"`
	AssetRef
	From      *crypto.Address `json:"from"` // null for an issue
	To        *crypto.Address `json:"to"`   // null for a redemption
	Amount    ledger.Amount   `json:"amount"`
	Reference string          `json:"reference"`
	Hold      *crypto.Address `json:"hold"`
}

const (
	movementColumns = "m.position, b.time_ms, t.hash, " + firstColumns
	movementJoins   = "JOIN blocks b ON b.height = (m.position >> 20) LEFT JOIN transactions t ON t.position = m.position"
)

func scanMovement(scan store.Scanner) (m Movement, err error) {
	var at, ms int64
	var tx *crypto.Hash
	var raw movementRow
	if err := scan(append([]any{&at, &ms, hash{&tx}}, raw.into()...)...); err != nil {
		return m, err
	}
	if told := raw.movement(placeOf(at, ms), tx); told != nil {
		return *told, nil
	}
	return m, errDamaged
}

func (q *reading) movementType(name string) int64 {
	for _, t := range store.MovementTypes {
		if t.Name() == name {
			return int64(t)
		}
	}
	q.fail(&InvalidError{"type", "it is transfer, issue, redeem, clawback, holdCreated, holdCaptured or holdReleased"})
	return 0
}

// Movements lists what moved.
func (r *Reader) Movements(ctx context.Context, f MovementFilter, p Page) (*List[Movement], error) {
	return view(ctx, r, func(q *reading) *List[Movement] {
		p := q.pin(p)
		l := &list{letter: 'm', what: "movements", from: "movements", where: "1 = 1", numbers: []string{"position", "n"}, span: q.during(f.From, f.To), columns: movementColumns,
			joins: "JOIN movements m ON m.position = d.position AND m.n = d.n " + movementJoins}
		reference := store.ReferenceKey(f.Reference)
		switch {
		case f.Account != nil && f.Asset != nil: // an account that pays itself has two entries
			l.from, l.where, l.args = "entries", "account = ? AND asset = ?"+ownOnce, []any{f.Account[:], f.Asset[:]}
		case f.Asset != nil:
			l.where, l.args = "asset = ?", []any{f.Asset[:]}
		case f.Account == nil && reference != nil:
			l.where, l.args, reference = "reference_key = ?", []any{reference}, nil
		}
		if reference != nil {
			l.only("m.reference_key = ?", reference)
		}
		if f.Type != "" {
			l.only("m.type = ?", q.movementType(f.Type))
		}
		if f.Kind != "" {
			l.only("t.kind = ?", q.kind(f.Kind))
		}
		var out *List[Movement]
		if f.Account != nil && f.Asset == nil {
			out = q.accountMovements(*f.Account, l, p)
		} else {
			out = page(q, l, p, scanMovement)
		}
		nameAssets(q, out.Items, func(m *Movement) *AssetRef { return &m.AssetRef })
		return out
	})
}

// ownOnce takes of the two entries that a payment to oneself has the first.
const ownOnce = " AND (side <> 1 OR NOT EXISTS (SELECT 1 FROM entries o WHERE o.account = entries.account AND o.asset = entries.asset" +
	" AND o.position = entries.position AND o.n = entries.n AND o.side = 0))"

// How many places of an account one page of its movements looks at, and one query.
// There may be hundreds of movements at each.
const (
	placesAPage  = 200
	placesAtOnce = 25
)

// ofAccount is what moves an account's balance: a hold that is made or released
// leaves its payee with what it had.
const ofAccount = "(m.payer = ? OR m.payee = ? AND m.type NOT IN (22, 24))"

// accountMovements goes from one place of an account to the next, and takes the
// account's movements there that l's filter leaves.
func (q *reading) accountMovements(account crypto.Address, l *list, p Page) *List[Movement] {
	l.letter = 'a'
	limit, after := q.limit(p), q.after(l, p)
	op, behind, beyond := "<", int64(0), "" // behind is a number behind which a place has nothing
	if p.Ascending {
		op, behind = ">", math.MaxInt64
	}
	if after != nil {
		beyond = " AND (m.position <> ? OR m.n " + op + " ?)"
		if at := after[0].(int64); p.Ascending {
			l.span.low = max(l.span.low, at)
		} else {
			l.span.high = min(l.span.high, at)
		}
	}
	places := all(q, "an account's places", scanNumber, "SELECT position FROM subjects WHERE subject = ? AND position >= ? AND position <= ? ORDER BY position"+p.order()+" LIMIT ?",
		account[:], l.span.low, l.span.high, placesAPage)
	out := &List[Movement]{Stamp: q.stamp(q.end()), Items: []Movement{}}
	for part := range slices.Chunk(places, placesAtOnce) {
		there := all(q, "movements", scanMovement, "SELECT "+movementColumns+" FROM movements m "+movementJoins+" WHERE m.position IN ("+store.Marks(len(part))+")"+beyond+
			" AND "+ofAccount+l.filter+" ORDER BY m.position"+p.order()+", m.n"+p.order()+" LIMIT ?",
			slices.Concat(part, after, []any{account[:], account[:]}, l.filters, []any{limit + 1 - len(out.Items)})...)
		if out.Items = append(out.Items, there...); len(out.Items) > limit {
			out.Items = out.Items[:limit]
			last := &out.Items[limit-1]
			out.Next = q.next(l, []any{last.position(), int64(last.Order)})
			return out
		}
	}
	if len(places) == placesAPage {
		out.Next = q.next(l, []any{places[placesAPage-1], behind})
	}
	return out
}
