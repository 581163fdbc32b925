package query

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// MovementFilter selects movements. The query uses the first index that applies: Account with
// Asset, Account, Asset, or Reference. If other fields are also set, or if only Account is set, a page can have
// fewer items than its limit.
type MovementFilter struct {
	Account   *crypto.Address  // the account whose balance changed; a hold affects its payee only when captured
	Asset     *crypto.Address  // matches both assets of a conversion or, with Account, the account's side
	Reference string           // normalized and case-insensitive; also matches the reference of a capture's hold
	Type      string           // as in Movement.Type
	Kind      string           // the transaction's kind; excludes block-level movements
	From, To  *ledger.UnixTime // inclusive block times
}

// Movement is a transfer or another change of balances.
type Movement struct {
	ID string `json:"id"` // the payment ID, which is unique within the network and never changes
	Place
	Order uint32       `json:"order"` // index among the events at this position
	Hash  *crypto.Hash `json:"hash"`  // the transaction's hash; null for a block-level movement
	// Type is the event type: transfer, issue, redeem, clawback, holdCreated, holdCaptured,
	// holdReleased or reservesMoved. A converted payment is a transfer or a holdCaptured.
	Type string `json:"type"`
	AssetRef
	From      *crypto.Address `json:"from"` // null for an issue
	To        *crypto.Address `json:"to"`   // null for a redemption
	Amount    ledger.Amount   `json:"amount"`
	Reference string          `json:"reference"`
	Hold      *crypto.Address `json:"hold"`
	// HoldReference is the reference of the hold that a capture draws on. It is empty for other movements.
	HoldReference string          `json:"holdReference"`
	Spender       *crypto.Address `json:"spender,omitempty" doc:"The account that paid or issued the amount under an allowance; omitted for other movements"`

	Conversion *Conversion `json:"conversion,omitempty" doc:"Only in a payment between two deposit assets. 'asset' is then one of the two: that of the requested account, asset or payee, and otherwise the paid one"`
	Settled    *Settled    `json:"settled,omitempty" doc:"Only if the type is reservesMoved: the payment that the two banks settled"`
}

// DirectDebit reports whether the payee collected the payment under an allowance.
func (m Movement) DirectDebit() bool { return m.From != nil && m.Spender != nil && *m.Spender == *m.To }

// ShownReference returns the reference for a place that shows only one: the movement's own, or else its hold's.
func (m Movement) ShownReference() string { return cmp.Or(m.Reference, m.HoldReference) }

var movementColumns = "m.position, b.time_ms, t.hash, " + spenderColumn + ", " + firstColumns

const movementJoins = "JOIN blocks b ON b.height = (m.position >> 20) LEFT JOIN transactions t ON t.position = m.position"

func scanMovement(scan store.Scanner) (m Movement, err error) {
	var at, ms int64
	var tx *crypto.Hash
	var raw movementRow
	if err := scan(append([]any{&at, &ms, store.OrNil(&tx), store.OrNil(&raw.spender)}, raw.into()...)...); err != nil {
		return m, err
	}
	if movement := raw.movement(placeOf(at, ms), tx); movement != nil {
		return *movement, nil
	}
	return m, ErrCorrupt
}

func (q *reading) movementType(name string) ledger.EventType {
	var names []string
	for _, t := range MovementTypes {
		if t.Name() == name {
			return t
		}
		names = append(names, t.Name())
	}
	q.fail(&InvalidError{"type", "must be one of " + strings.Join(names, ", ")})
	return 0
}

// Movements lists movements in chain order. A bound key must name one of its accounts.
func (r *Reader) Movements(ctx context.Context, f MovementFilter, p Page) (*List[Movement], error) {
	return view(ctx, r, func(q *reading) *List[Movement] {
		if b := q.binding(); b != nil && (f.Account == nil || !b.Allows(*f.Account)) {
			q.fail(ErrForbidden)
		}
		p := q.pin(q.matchCursor(p, f))
		l := &list{
			letter:  'm',
			what:    "movements",
			from:    "movements",
			where:   "1 = 1",
			numbers: []string{"position", "n"},
			span:    q.during(f.From, f.To),
			columns: movementColumns,
			joins:   "JOIN movements m ON m.position = d.position AND m.n = d.n " + movementJoins,
		}
		reference := store.ReferenceKey(f.Reference)
		switch {
		case f.Account != nil && f.Asset != nil:
			l.from = "entries"
			l.where = "account = ? AND asset = ?" + selfPaymentOnce
			l.args = []any{f.Account[:], f.Asset[:]}
		case f.Asset != nil:
			l.where, l.args = "asset = ?", []any{f.Asset[:]}
			if q.isDeposit(f.Asset) { // supplies has the payments that converted into the asset
				l.from, l.orFrom = "(SELECT asset, position, n FROM movements) k", "(SELECT asset, position, n FROM supplies) k"
				l.or, l.overlaps = l.where, true
			}
		case f.Account == nil && reference != nil:
			every := q.db.EverySegment(store.Movements)
			l.from, l.where = "movements"+q.db.IndexedBy("movements_reference"), every+" AND reference_key = ?"
			l.orFrom = "movements" + q.db.IndexedBy("movements_hold_reference")
			l.or = every + " AND hold_reference_key = ? AND (reference_key IS NULL OR reference_key <> hold_reference_key)"
			l.segmented = true
			l.args = []any{reference}
			reference = nil
		}
		if reference != nil {
			matches := q.withVisibleReference(sqlOf("(m.reference_key = ? OR m.hold_reference_key = ?)", reference, reference))
			l.only(matches.text, matches.args...)
		}
		if f.Type != "" {
			l.only(hasType(q.movementType(f.Type)))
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
		q.present(viewpoint{accounts: q.scope(f.Account), asset: f.Asset}, pointersTo(out.Items)...)
		return out
	})
}

// selfPaymentOnce keeps only the first of the two entries of a payment to oneself.
const selfPaymentOnce = " AND (side <> 1 OR NOT EXISTS (SELECT 1 FROM entries o WHERE o.account = entries.account AND o.asset = entries.asset" +
	" AND o.position = entries.position AND o.n = entries.n AND o.side = 0))"

// These constants limit how many chain positions (see store.Position) are scanned for an account, per page of
// results and per SQL query. Each position can have hundreds of movements.
const (
	placesPerPage  = 200
	placesPerQuery = 25
)

// ofAccount matches movements that change an account's balance. Creating or releasing a hold does
// not change the payee's balance.
const ofAccount = "(m.payer = ? OR m.payee = ? AND m.type NOT IN (22, 24))"

// movementsAt returns the query for an account's first `limit` movements that match l's filter, at some consecutive
// positions of the account. `after` has the keys of the cursor, if there is one.
//
// A bound key finds them through the account's entries, because one position can have a movement for every customer, as
// the genesis block does. Other requests do the same if the positions include that block.
func (q *reading) movementsAt(account crypto.Address, positions []int64, after []any, l *list, p Page, limit int) fragment {
	w, filter := windowOf(span{slices.Min(positions), slices.Max(positions)}), sqlOf(l.filter, l.filters...)
	if q.binding() == nil && w.low.position > 0 {
		where := sqlOf(" WHERE m.position IN (" + store.Marks(len(positions)) + ")")
		for _, position := range positions {
			where.args = append(where.args, position)
		}
		where = where.inside("", " AND "+ofAccount, account[:], account[:])
		if after != nil {
			op := "<"
			if p.Ascending {
				op = ">"
			}
			where = where.inside("", " AND (m.position <> ? OR m.n "+op+" ?)", after...)
		}
		return joinSQL([]fragment{where, filter}, "").inside("SELECT "+movementColumns+" FROM movements m "+movementJoins, l.order("m.", p)+" LIMIT ?", limit)
	}
	if after != nil {
		w = w.after(movementKey{after[0].(int64), after[1].(int64)}, p.Ascending)
	}
	entries, joins := entriesPerLeg*limit, ""
	if l.filter != "" {
		entries, joins = allEvents, q.db.JoinMovement()+" "+movementJoins
	}
	// The keys are limited first, because reading a movement's columns takes several lookups.
	keys := joinSQL([]fragment{q.firstEntries(account, w, l.order("", p), entries), filter}, ") d "+joins+" WHERE 1 = 1").
		inside("SELECT DISTINCT d.position, d.n FROM (", l.order("d.", p)+" LIMIT ?", limit)
	return keys.inside("SELECT "+movementColumns+" FROM (", ") d "+q.db.JoinMovement()+" "+movementJoins+l.order("d.", p))
}

// firstEntries selects the position and n of an account's first `limit` entries in a window. It merges the entries of
// the account's balances, so that the database can stop early, unless there are more than maxMergedBalances.
func (q *reading) firstEntries(account crypto.Address, w window, orderBy string, limit int) fragment {
	const assets = "SELECT asset FROM holdings WHERE account = ?"
	var ranges []string
	var args []any
	add := func(asset string, arg crypto.Address) {
		r := w.condition().inside("SELECT position, n FROM entries WHERE ", " AND account = ? AND asset "+asset, account[:], arg[:])
		ranges, args = append(ranges, r.text), append(args, r.args...)
	}
	var asset crypto.Address
	for range q.rows("an account's balances", assets+" LIMIT ?", []any{account[:], maxMergedBalances + 1}, store.Bytes(asset[:])) {
		add("= ?", asset)
	}
	if len(ranges) == 0 || len(ranges) > maxMergedBalances {
		ranges, args = nil, nil
		add("IN ("+assets+")", account)
	}
	return sqlOf(q.db.Merge(ranges, orderBy, limit)+orderBy+" LIMIT ?", append(args, limit)...)
}

// accountMovements scans the chain positions that involve an account, and collects the movements that match l's
// filter.
func (q *reading) accountMovements(account crypto.Address, l *list, p Page) *List[Movement] {
	l.letter = 'a'
	limit, after := q.limit(p), q.after(l, p)
	behind := int64(0) // the last possible event index in the scan direction
	if p.Ascending {
		behind = math.MaxInt64
	}
	if after != nil {
		l.span = l.span.from(after[0].(int64), p.Ascending)
	}
	places := q.positionsOf([]crypto.Address{account}, l.span, p, placesPerPage)
	out := &List[Movement]{Stamp: q.stamp(q.end()), Items: []Movement{}}
	for part := range slices.Chunk(places, placesPerQuery) {
		query := q.movementsAt(account, part, after, l, p, limit+1-len(out.Items))
		batch := all(q, "movements", scanMovement, query.text, query.args...)
		if out.Items = append(out.Items, batch...); len(out.Items) > limit {
			out.Items = out.Items[:limit]
			last := &out.Items[limit-1]
			out.Next = q.next(l, []any{last.position(), int64(last.Order)})
			return out
		}
	}
	if len(places) == placesPerPage {
		out.Next = q.next(l, []any{places[placesPerPage-1], behind})
	}
	return out
}
