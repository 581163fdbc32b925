package query

import (
	"fmt"

	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// MaxSummedLines limits the lines that one request adds up.
const MaxSummedLines = 100_000

// StatementTotals reconcile a statement's balances: the opening total plus In minus Out is the closing total. A payment
// to oneself counts in both directions. A hold counts only when it is captured.
type StatementTotals struct {
	Lines   int    `json:"lines" doc:"The number of lines, including holds that were placed or released"`
	Credits int    `json:"credits" doc:"The number of lines that increase the total balance"`
	Debits  int    `json:"debits" doc:"The number of lines that decrease the total balance"`
	In      string `json:"in" pattern:"^[0-9]+$" doc:"The sum of the credits, in the smallest unit; it can exceed 2^128"`
	Out     string `json:"out" pattern:"^[0-9]+$" doc:"The sum of the debits, in the smallest unit; it can exceed 2^128"`
}

// statementTotals adds up the entries in a period, or returns nil if there are more than f.SumUpTo. The sums
// include lines of other pages, so it checks them against the opening and closing totals.
func (q *reading) statementTotals(f StatementFilter, period span, opening, closing ledger.Amount) *StatementTotals {
	const entries = "entries WHERE account = ? AND asset = ? AND position >= ? AND position <= ?"
	args := []any{f.Account[:], f.Asset[:], period.low, period.high}
	t := &StatementTotals{Lines: q.countUpTo(f.SumUpTo+1, entries, args...)}
	if t.Lines > f.SumUpTo {
		return nil
	}
	var side int64
	var amount ledger.Amount
	in := amount.Uint256()
	out := amount.Uint256()
	into := []any{&side, store.Amount(&amount)}
	q.each("a statement's totals", func(scan store.Scanner) error {
		if err := scan(into...); err != nil {
			return err
		}
		if uint64(side) >= uint64(len(sideNames)) {
			return ErrCorrupt
		}
		switch line := (StatementLine{Side: sideNames[side]}); {
		case line.Credit():
			t.Credits++
			in.Add(in, amount.Uint256())
		case line.Debit():
			t.Debits++
			out.Add(out, amount.Uint256())
		}
		return nil
	}, "SELECT side, amount FROM "+entries, args...)
	t.In, t.Out = in.Dec(), out.Dec()
	if t.Lines > 0 && !in.Add(in, opening.Uint256()).Eq(out.Add(out, closing.Uint256())) {
		q.fail(fmt.Errorf("the entries of %s in asset %s do not add up to its balance: %w", f.Account, f.Asset, ErrCorrupt))
	}
	return t
}
