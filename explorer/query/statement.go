package query

import (
	"context"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// StatementFilter chooses a statement. Times are block times: From included, To not;
// To nil is now, From nil the beginning.
type StatementFilter struct {
	Account, Asset crypto.Address
	From, To       *ledger.UnixTime
}

// Statement is what moved a balance in a period. Opening and closing are those of
// the whole period, on every page; lines go from the oldest, or the newest.
type Statement struct {
	Stamp
	Account crypto.Address `json:"account"`
	AssetRef
	From    uint64          `json:"from"`   // of the period, block times
	To      uint64          `json:"to"`     // its end, not included; 0 for none
	Newest  uint64          `json:"newest"` // the time of the newest block, which the closing balance reaches where the period is not over
	Opening BalancePoint    `json:"opening"`
	Closing BalancePoint    `json:"closing"`
	Items   []StatementLine `json:"items"`
	Next    *string         `json:"next"`
}

// Over tells whether the period has ended, so that its closing balance is final.
func (s *Statement) Over() bool { return s.To > 0 && s.To <= s.Newest }

// StatementLine is one movement as the account sees it.
type StatementLine struct {
	Place
	Order        uint32          `json:"order"`
	Hash         *crypto.Hash    `json:"hash"`
	Type         string          `json:"type"`
	Side         string          `json:"side"`         // in, out, hold (available to held), unhold (held to available) or heldOut (from held, to another)
	Counterparty *crypto.Address `json:"counterparty"` // null for an issue or redemption
	Amount       ledger.Amount   `json:"amount"`
	Reference    string          `json:"reference"`
	Memo         string          `json:"memo"`      // of its transaction
	Available    ledger.Amount   `json:"available"` // after it
	Held         ledger.Amount   `json:"held"`
}

// sideNames are the sides of entries, by their numbers.
var sideNames = [...]string{"out", "in", "hold", "unhold", "heldOut"}

// Statement is what moved an account's balance of one asset in a period.
func (r *Reader) Statement(ctx context.Context, f StatementFilter, p Page) (*Statement, error) {
	return view(ctx, r, func(q *reading) *Statement {
		p := q.pin(p)
		s := &Statement{Account: f.Account, AssetRef: q.known(f.Asset)}
		l := &list{letter: 's', what: "a statement", from: lines, where: "account = ? AND asset = ?", args: []any{f.Account[:], f.Asset[:]},
			numbers: []string{"position", "line"}, span: s.period(q, f), columns: "d.side, d.available, d.held, t.memo, " + movementColumns,
			joins: "JOIN movements m ON m.position = d.position AND m.n = d.n " + movementJoins}
		shown := page(q, l, p, scanLine)
		s.Stamp, s.Items, s.Next = shown.Stamp, shown.Items, shown.Next
		return s
	})
}

// period finds the positions of a period, and what was at its ends.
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
	q.requireBefore(f.From)
	q.requireBefore(f.To)
	s.Opening, _ = q.entryBefore(f.Account, f.Asset, start)
	s.Closing, _ = q.entryBefore(f.Account, f.Asset, end)
	s.Opening.Time, s.Closing.Time = s.From, s.To
	s.Newest = q.newest().Time
	return span{start, end - 1}
}

// lines are the entries, each with a number that tells it from others of its place: of the
// two that a payment to oneself has, each is a line.
const lines = "(SELECT *, n * 8 + side AS line FROM entries) e"

func scanLine(scan store.Scanner) (line StatementLine, err error) {
	var side uint64
	var memo *string // NULL where no transaction did it
	m, err := scanMovement(func(into ...any) error {
		return scan(append([]any{&side, store.Amount(&line.Available), store.Amount(&line.Held), &memo}, into...)...)
	})
	if err != nil {
		return line, err
	}
	if side >= uint64(len(sideNames)) {
		return line, errDamaged
	}
	line.Place, line.Order, line.Hash, line.Type, line.Amount, line.Reference = m.Place, m.Order, m.Hash, m.Type, m.Amount, m.Reference
	if memo != nil {
		line.Memo = *memo
	}
	line.Side, line.Counterparty = sideNames[side], m.To
	if sideNames[side] == "in" {
		line.Counterparty = m.From
	}
	return line, nil
}

// BalanceSeries is a balance over time, at most points samples, evenly spread,
// each what held at its time.
func (r *Reader) BalanceSeries(ctx context.Context, account, asset crypto.Address, s Span) ([]BalancePoint, error) {
	return view(ctx, r, func(q *reading) []BalancePoint {
		q.known(asset)
		times, ends := q.samples(s)
		had := q.balancesBefore(account, asset, ends)
		points := make([]BalancePoint, len(times))
		for i, end := range ends {
			points[i] = had[end]
			points[i].Time = times[i]
		}
		return points
	})
}

// samples are the times of a series, ascending, and the first position after each.
func (q *reading) samples(s Span) (times []uint64, ends []int64) {
	points := s.Points
	switch {
	case points == 0:
		points = 100
	case points < 1 || points > MaxPoints:
		q.fail(&InvalidError{"points", "it is from 1 to 400"})
	}
	q.requireBefore(&s.From)
	if s.To > 0 {
		q.requireThrough(s.To)
	}
	var begin, now ledger.UnixTime
	there := q.find("the chain's times", "SELECT (SELECT time_ms FROM blocks ORDER BY height LIMIT 1) / 1000, (SELECT time_ms FROM blocks ORDER BY height DESC LIMIT 1) / 1000 FROM progress WHERE id = 1", nil, &begin, &now)
	from, to := max(s.From, begin), s.To
	if to == 0 || to > now {
		to = now
	}
	if !there || from > to {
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

// SupplySeries is the supply of an asset over time, as BalanceSeries is a balance.
func (r *Reader) SupplySeries(ctx context.Context, asset crypto.Address, s Span) ([]SupplyPoint, error) {
	return view(ctx, r, func(q *reading) []SupplyPoint {
		q.known(asset)
		times, ends := q.samples(s)
		was := q.suppliesBefore(asset, ends)
		points := make([]SupplyPoint, len(times))
		for i, end := range ends {
			points[i] = SupplyPoint{times[i], was[end]}
		}
		return points
	})
}
