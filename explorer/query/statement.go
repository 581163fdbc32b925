package query

import (
	"cmp"
	"context"
	"fmt"
	"iter"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/internal/currency"
	"github.com/tallystick/tallystick/ledger"
)

// StatementFilter selects a statement. From is an inclusive block time and defaults to genesis. To
// is exclusive and defaults to now.
type StatementFilter struct {
	Account, Asset crypto.Address
	From, To       *ledger.UnixTime
	// SumUpTo is the largest number of lines for which the statement has totals, at most MaxSummedLines.
	SumUpTo int `json:"-"` // can differ between pages
}

// Statement lists the changes to a balance in a period. Every page has the opening and closing
// balances and the totals of the whole period.
type Statement struct {
	Stamp
	Account crypto.Address `json:"account"`
	AssetRef
	From    uint64           `json:"from"`   // the start of the period, inclusive
	To      uint64           `json:"to"`     // the end of the period, exclusive; 0 if open-ended
	Newest  uint64           `json:"newest"` // the newest block's time; if the period has not ended, Closing is the balance at this time
	Opening BalancePoint     `json:"opening"`
	Closing BalancePoint     `json:"closing"`
	Totals  *StatementTotals `json:"totals" doc:"The totals of the whole period; null if it has more than 100,000 lines"`
	Items   []StatementLine  `json:"items"`
	Next    *string          `json:"next"`

	ReserveSymbol string `json:"-"` // of a deposit asset's reserve asset; empty for any other asset
}

// Currency returns the ISO 4217 code that is the symbol of the asset or of its reserve asset, or "" if there is none.
func (s *Statement) Currency() string { return currency.Exact(s.Symbol, s.ReserveSymbol) }

// Statement.Over reports whether the period has ended, so that its closing balance is final.
func (s *Statement) Over() bool { return s.To > 0 && s.To <= s.Newest }

// StatementLine is one movement from the account's point of view.
type StatementLine struct {
	ID      string `json:"id" doc:"The payment ID. A payment to oneself has two lines with the same payment ID"`
	EntryID string `json:"entryId" doc:"The payment ID and the side, which is unique among the lines of all statements"`
	Place
	Order         uint32          `json:"order"`
	Hash          *crypto.Hash    `json:"hash"`
	Type          string          `json:"type"`
	Side          string          `json:"side"`         // in, out, hold (available to held), unhold (held to available) or heldOut (held to another account)
	Counterparty  *crypto.Address `json:"counterparty"` // null for an issue or redemption
	Amount        ledger.Amount   `json:"amount"`
	Reference     string          `json:"reference"`
	HoldReference string          `json:"holdReference"` // as in Movement
	Spender       *crypto.Address `json:"spender,omitempty" doc:"The account that paid or issued the amount under an allowance; omitted for other lines"`
	DirectDebit   bool            `json:"-"`         // as in Movement
	Memo          string          `json:"memo"`      // the transaction's memo
	Available     ledger.Amount   `json:"available"` // the balance after the movement
	Held          ledger.Amount   `json:"held"`
	Partial       bool            `json:"partial,omitempty" doc:"True if 'memo' is omitted because the API key can see only a part of the transaction"`

	Conversion *Conversion `json:"conversion,omitempty" doc:"Only in a payment between two deposit assets, one of which is the statement's"`
	Settled    *Settled    `json:"settled,omitempty" doc:"Only if the type is reservesMoved: the payment that the two banks settled"`
}

// StatementLine.ShownReference returns the line's own reference, or else its hold's.
func (l StatementLine) ShownReference() string { return cmp.Or(l.Reference, l.HoldReference) }

// Credit reports whether the line increases the total balance.
func (l StatementLine) Credit() bool { return l.Side == "in" }

// Debit reports whether the line decreases the total balance. Placing or releasing a hold is neither a credit nor
// a debit.
func (l StatementLine) Debit() bool { return l.Side == "out" || l.Side == "heldOut" }

// sideNames maps entries.side to its JSON name.
var sideNames = [...]string{"out", "in", "hold", "unhold", "heldOut"}

// Statement returns a page of an account's statement for one asset. It fails with ErrCorrupt if a line's entry and
// movement have different amounts, or if the totals contradict the balances.
func (r *Reader) Statement(ctx context.Context, f StatementFilter, p Page) (*Statement, error) {
	return view(ctx, r, func(q *reading) *Statement {
		q.requireOwn(f.Account)
		p := q.pin(q.matchCursor(p, f))
		s := &Statement{Account: f.Account, AssetRef: q.known(f.Asset)}
		if deposit := q.depositRecord(f.Asset); deposit != nil {
			s.ReserveSymbol = q.known(deposit.ReserveAsset).Symbol
		}
		l := &list{letter: 's', what: "a statement", from: lines, where: "account = ? AND asset = ?", args: []any{f.Account[:], f.Asset[:]},
			numbers: []string{"position", "line"}, span: s.period(q, f), columns: lineColumns, joins: lineJoins}
		shown := page(q, l, p, scanLine)
		s.Stamp = shown.Stamp
		s.Items = shown.Items
		s.Next = shown.Next
		q.hideMemos(s.Items)
		q.nameConversions(s.Items)
		if f.SumUpTo > 0 {
			s.Totals = q.statementTotals(f, l.span, s.Opening.Total, s.Closing.Total)
		}
		return s
	})
}

func (q *reading) nameConversions(lines []StatementLine) {
	var refs []*AssetRef
	for _, l := range lines {
		if c := l.Conversion; c != nil {
			refs = append(refs, &c.Paid, &c.Received)
		}
	}
	q.nameRefs(refs)
}

// StatementLines yields the lines of `first` and of all later pages, and stops after an error. `first` must be an
// ascending page of the statement f. Each later page is read in a separate transaction, pinned to the same block,
// so that a slow consumer holds no database connection. Do not iterate inside Together.
func (r *Reader) StatementLines(ctx context.Context, f StatementFilter, first *Statement) iter.Seq2[*StatementLine, error] {
	ctx, f.SumUpTo = context.WithValue(ctx, snapshotKey{}, nil), 0
	return func(yield func(*StatementLine, error) bool) {
		for part := first; ; {
			for i := range part.Items {
				if !yield(&part.Items[i], nil) {
					return
				}
			}
			if part.Next == nil {
				return
			}
			var err error
			if part, err = r.Statement(ctx, f, Page{Limit: MaxLimit, Ascending: true, Cursor: *part.Next}); err != nil {
				yield(nil, err)
				return
			}
		}
	}
}

// period sets the statement's bounds and balances, and returns the period's positions.
func (s *Statement) period(q *reading, f StatementFilter) span {
	start, end := int64(0), q.end()
	if f.From != nil {
		s.From, start = uint64(*f.From), min(q.firstAt(*f.From), end)
	}
	if f.To != nil {
		s.To, end = uint64(*f.To), min(q.firstAt(*f.To), end)
	}
	if f.From != nil && f.To != nil && *f.To < *f.From {
		q.fail(&InvalidError{"to", "the period ends before it begins"})
	}
	if o := q.origin(); o.predecessor != nil { // the opening balance is the predecessor's closing balance
		s.From, start = max(s.From, uint64(o.time)), max(start, q.firstPayment())
	}
	if f.To != nil {
		q.rejectPredecessorTime("to", max(*f.To, 1)-1)
	}
	q.requireBefore(f.From)
	q.requireBefore(f.To)
	s.Opening = q.entryBefore(f.Account, f.Asset, start)
	s.Closing = q.entryBefore(f.Account, f.Asset, end)
	s.Opening.Time, s.Closing.Time = s.From, s.To
	s.Newest = q.newest().Time
	return span{start, end - 1}
}

// The `lines` subquery gives each entry a number within its chain position, so that the two entries of a
// payment to oneself become separate statement lines.
const lines = "(SELECT *, n * 8 + side AS line FROM entries) e"

// An entry whose movement is missing must be an error. An inner join would omit the line, and end the statement early.
const lineJoins = "LEFT JOIN movements m ON m.position = d.position AND m.n = d.n " +
	"JOIN blocks b ON b.height = (d.position >> 20) LEFT JOIN transactions t ON t.position = d.position"

var lineColumns = "d.side, d.amount, d.available, d.held, coalesce(t.memo, ''), d.position, b.time_ms, t.hash, " + spenderColumn + ", " + firstColumns

func scanLine(scan store.Scanner) (line StatementLine, err error) {
	var side uint64
	var stored []byte
	m, err := scanMovement(func(into ...any) error {
		return scan(append([]any{&side, &stored, store.Amount(&line.Available), store.Amount(&line.Held), &line.Memo}, into...)...)
	})
	if err != nil {
		return line, err
	}
	if side >= uint64(len(sideNames)) {
		return line, ErrCorrupt
	}
	if amount, ok := store.ParseAmountBytes(stored); !ok || amount != m.Amount {
		return line, fmt.Errorf("the two copies of the amount of payment %s differ: %w", m.ID, ErrCorrupt)
	}
	line.Place = m.Place
	line.Order = m.Order
	line.Hash = m.Hash
	line.Type = m.Type
	line.Amount = m.Amount
	line.Reference = m.Reference
	line.Side, line.Counterparty = sideNames[side], m.To
	line.ID = m.ID
	line.EntryID = m.ID + "-" + line.Side
	line.HoldReference = m.HoldReference
	line.Spender, line.DirectDebit = m.Spender, m.DirectDebit()
	line.Conversion, line.Settled = m.Conversion, m.Settled
	if line.Credit() {
		line.Counterparty = m.From
	}
	return line, nil
}

// BalanceSeries samples a balance at up to s.Points evenly spaced times.
func (r *Reader) BalanceSeries(ctx context.Context, account, asset crypto.Address, s Span) ([]BalancePoint, error) {
	return view(ctx, r, func(q *reading) []BalancePoint {
		q.requireOwn(account)
		q.known(asset)
		times, ends := q.samples(s)
		balances := q.balancesBefore(account, asset, ends)
		points := make([]BalancePoint, len(times))
		for i, end := range ends {
			points[i] = balances[end]
			points[i].Time = times[i]
		}
		return points
	})
}

// reading.samples returns the sample times in ascending order, and the first chain position after each time.
func (q *reading) samples(s Span) (times []uint64, ends []int64) {
	points := s.Points
	switch {
	case points == 0:
		points = 100
	case points < 1 || points > MaxPoints:
		q.fail(&InvalidError{"points", "must be from 1 to 400"})
	}
	q.requireBefore(&s.From)
	if s.To > 0 {
		q.requireThrough(s.To)
	}
	var begin, now ledger.UnixTime
	found := q.find("the chain's times",
		"SELECT (SELECT time_ms FROM blocks ORDER BY height LIMIT 1) / 1000, (SELECT time_ms FROM blocks "+
			"ORDER BY height DESC LIMIT 1) / 1000 FROM progress WHERE id = 1",
		nil, &begin, &now)
	from, to := max(s.From, begin), s.To
	if to == 0 || to > now {
		to = now
	}
	if !found || from > to {
		return nil, nil
	}
	points = int(min(uint64(points), uint64(to-from)+1))
	after := make([]ledger.UnixTime, 0, points)
	for i := range points {
		t := to
		if points > 1 {
			t = from + ledger.UnixTime(uint64(to-from)*uint64(i)/uint64(points-1))
		}
		times, after = append(times, uint64(t)), append(after, t+1)
	}
	return times, q.firstsAt(after)
}

// SupplySeries samples an asset's supply at up to s.Points evenly spaced times.
func (r *Reader) SupplySeries(ctx context.Context, asset crypto.Address, s Span) ([]SupplyPoint, error) {
	return view(ctx, r, func(q *reading) []SupplyPoint {
		q.known(asset)
		times, ends := q.samples(s)
		supplies := q.suppliesBefore(asset, ends)
		points := make([]SupplyPoint, len(times))
		for i, end := range ends {
			points[i] = SupplyPoint{times[i], supplies[end]}
		}
		return points
	})
}
