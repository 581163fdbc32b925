package payfile

import (
	"math/big"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/csvfile"
)

const notComparable = "which cannot be compared with the amount"

// A span is the lowest and the highest reading of a number such as 1,200, in the smallest unit of an asset.
type span struct{ low, high *big.Int }

// number reads a cell as an amount of the row's asset, which may be zero or negative. ok is false if it is something else.
func (r *rowCheck) number(at cell) (s span, ok bool) {
	unsigned := strings.Map(func(c rune) rune {
		if c == '-' || c == '−' || c == '–' || c == '(' || c == ')' {
			return ' '
		}
		return c
	}, at.text)
	amount, signed := splitAmount(at.line, strings.TrimSpace(unsigned), r.row.Asset), unsigned != at.text
	if signed && amount.text == amount.unit && (amount.unit == "" || currencySigns[amount.unit] != nil) {
		amount.number = "0" // the accounting format of spreadsheets shows zero as a dash
	}
	readings := r.format.readings(amount.number)
	if len(readings) == 0 {
		return span{}, false
	}
	s.low = readings[0].rounded(r.row.Asset)
	if s.high = s.low; len(readings) > 1 {
		s.high = readings[1].rounded(r.row.Asset)
	}
	if signed {
		s = span{new(big.Int).Neg(s.low), new(big.Int).Neg(s.high)}
	}
	if s.low.Cmp(s.high) > 0 {
		s = span{s.high, s.low}
	}
	return s, s.high.Sign() == 0 || r.inRowAsset(amount.unit) && r.inRowAsset(at.column.unit)
}

// inRowAsset reports whether a number with this unit, which may be empty, is in the currency of the row's amount.
func (r *rowCheck) inRowAsset(unit string) bool {
	return unit == "" || strings.EqualFold(unit, r.unit) || r.assets.agrees(strings.ToUpper(unit), r.row.Asset)
}

// exceeds reports whether the row pays more than limit.
func (r *rowCheck) exceeds(limit *big.Int) bool { return r.row.Amount.Uint256().ToBig().Cmp(limit) > 0 }

func (r *rowCheck) openBalance(at cell) {
	if r.row.Amount.IsZero() {
		r.openStated = true
		return
	}
	amount := r.row.Amount.Uint256().ToBig()
	open, ok := span{amount, amount}, true
	if at.text != r.amount.text {
		open, ok = r.number(at)
	}
	switch {
	case !ok:
		r.doubt(at, notComparable)
		return
	case open.high.Sign() < 0:
		r.stop(at, "so the payee owes you money", deductCredit)
	case open.high.Sign() == 0:
		r.stop(at, "so nothing is owed", deleteRow)
	case r.exceeds(open.high):
		r.stop(at, "which is less than the amount", payBalance)
	case r.lineItemsExceed(at, amount, open.high):
		r.stop(at, "which is less than the sum of the rows with this reference", payLineItems)
	case r.exceeds(open.low):
		r.doubt(at, "which may be less than the amount")
	}
	r.openStated = true
}

// A billKey identifies the rows of one bill, which all state its open balance.
type billKey struct {
	to, asset          crypto.Address
	reference, balance string
}

type lineItems struct {
	sum      *big.Int
	itemised bool // a row pays only a part of the balance
}

// lineItemsExceed adds the row to its bill, and reports whether the bill's rows pay more than its open balance. Rows that
// all pay the whole balance are repeated rows, which may be separate bills.
func (r *rowCheck) lineItemsExceed(at cell, amount, open *big.Int) bool {
	if r.references == nil {
		r.references = referenceCounts(r.table.Rows)
	}
	if r.row.Reference == "" || r.references[r.row.Reference] == 1 {
		return false
	}
	key := billKey{r.row.To, r.row.Asset.Address, r.row.Reference, at.text}
	items := lineItems{amount, amount.Cmp(open) < 0}
	if at.column.bills == nil {
		at.column.bills = map[billKey]lineItems{}
	}
	if earlier, found := at.column.bills[key]; found {
		items = lineItems{new(big.Int).Add(earlier.sum, amount), earlier.itemised || items.itemised}
	}
	at.column.bills[key] = items
	return items.itemised && items.sum.Cmp(open) > 0
}

// referenceCounts returns the number of rows that have each reference.
func referenceCounts(rows []csvfile.Row) map[string]int {
	counts := make(map[string]int, len(rows))
	for _, row := range rows {
		counts[row.Cells[columnReference]]++
	}
	return counts
}

// balance only doubts the row, because the column may be a running balance, or what remains after this payment.
func (r *rowCheck) balance(at cell) {
	if at.text == r.amount.text {
		r.openStated = true
	} else if balance, ok := r.number(at); ok && r.exceeds(balance.low) {
		r.doubt(at, "so less than the amount may be owed")
	}
}

func (r *rowCheck) billTotal(at cell) { r.total = at }

// paid checks a column that says whether, when or how much of a bill has been paid.
func (r *rowCheck) paid(at cell) {
	if strings.Trim(at.text, "0.,") == "" || r.row.Amount.IsZero() || r.isNoDate(at.text) {
		return
	}
	switch paid, isNumber := r.number(at); {
	case isYes(at.text) && !(isNumber && strings.Contains(strings.ToLower(at.column.Header), "amount")):
		r.stopSettled(at)
	case isNumber && paid.high.Sign() < 0:
		r.amountPaid(at, paid.low.Abs(paid.low))
	case isNumber:
		r.amountPaid(at, paid.high)
	case r.readDate(at.text).past:
		r.paidOn(at)
	case !noWords.has(at.word()) || at.hasRemark():
		r.paymentStatus(at)
	}
}

// amountPaid stops unless the row shows that the earlier payment has been deducted from its amount.
func (r *rowCheck) amountPaid(at cell, paid *big.Int) {
	if paid.Sign() == 0 {
		return
	}
	total, hasTotal := r.number(r.total)
	bill := r.row.Amount.Uint256().ToBig()
	if hasTotal {
		bill = total.high
	}
	open := new(big.Int).Sub(bill, paid)
	amountMayBeRemainder := r.isOpen || r.openStated || open.Sign() < 0
	switch {
	case r.openStated && open.Sign() != 0: // otherwise the "open" amount may be one that a payment does not change
	case !hasTotal && amountMayBeRemainder:
		r.doubt(at, maybeSettled)
		return
	case open.Sign() <= 0:
		r.stopSettled(at)
	case r.exceeds(open):
		r.stopPartlyPaid(at)
	}
	r.openStated = true
}
