package api

import (
	"fmt"
	"iter"
	"math/big"
	"strings"

	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

// This file fits a statement's amounts into ISO 20022's numbers. Balances are rounded down, and the entries of a
// payment add up to the change in the rounded balance. Any period therefore adds up, and continues the previous one.
// All numbers are in the asset's smallest unit.

// Limits of an amount in ISO 20022.
const (
	isoDecimals = 5
	isoDigits   = 18
)

// booking is one entry of a statement: a payment, or an adjustment that follows it.
type booking struct {
	line       *query.StatementLine
	amount     *big.Int // not negative, and within ISO 20022's limits
	credit     bool
	adjustment int // 0 for the payment; 1 or 2 for its adjustments
}

// bookings yields the entries for the credits and debits among the lines, and stops after an error.
func (c *camt) bookings(lines statementLines) iter.Seq2[booking, error] {
	return func(yield func(booking, error) bool) {
		balance := bigAmount(c.Opening.Total)
		for line, err := range lines {
			if err != nil {
				yield(booking{}, err)
				return
			}
			before := balance
			switch {
			case line.Credit():
				balance = new(big.Int).Add(before, bigAmount(line.Amount))
			case line.Debit():
				balance = new(big.Int).Sub(before, bigAmount(line.Amount))
			default:
				continue
			}
			for _, b := range book(line, before, balance, c.Decimals) {
				if !yield(b, nil) {
					return
				}
			}
		}
	}
}

// book returns the entries of a payment, given the exact balances around it. The payment's own entry absorbs only the
// rounding to five decimals, which never changes an amount that has at most five. The effect of the limit on digits is
// booked separately, so that a huge balance does not distort ordinary payments.
func book(line *query.StatementLine, before, after *big.Int, decimals uint8) []booking {
	low, high := before, after
	if line.Debit() {
		low, high = after, before
	}
	excess := int(decimals) - isoDecimals
	amount := isoFloor(new(big.Int).Sub(zeroLastDigits(high, excess), zeroLastDigits(low, excess)), decimals)
	list := []booking{{line: line, amount: amount, credit: line.Credit()}}

	rest := new(big.Int).Sub(isoFloor(high, decimals), isoFloor(low, decimals))
	rest.Sub(rest, amount)
	credit := (rest.Sign() > 0) == line.Credit()
	// The rest is at most the largest amount, so its first part leaves at most a fraction, which always fits.
	for rest.Abs(rest); rest.Sign() > 0; {
		part := isoFloor(rest, decimals)
		list = append(list, booking{line: line, amount: part, credit: credit, adjustment: len(list)})
		rest = new(big.Int).Sub(rest, part)
	}
	return list
}

// isoFloor returns the largest amount that ISO 20022 allows and that does not exceed `units`. It may return `units` itself.
func isoFloor(units *big.Int, decimals uint8) *big.Int {
	excess := len(units.String()) - isoDigits
	if excess > int(decimals) {
		return new(big.Int).Sub(pow10(isoDigits+int(decimals)), pow10(int(decimals)))
	}
	return zeroLastDigits(units, max(excess, int(decimals)-isoDecimals))
}

// zeroLastDigits rounds down to a multiple of 10^digits. It returns n itself if digits is not positive.
func zeroLastDigits(n *big.Int, digits int) *big.Int {
	if digits <= 0 {
		return n
	}
	return new(big.Int).Sub(n, new(big.Int).Mod(n, pow10(digits)))
}

func pow10(n int) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil) }

func bigAmount(a ledger.Amount) *big.Int { return a.Uint256().ToBig() }

// isoDecimal formats a number of smallest units exactly, and reports whether ISO 20022 allows the result.
func isoDecimal(units *big.Int, decimals uint8) (text string, ok bool) {
	digits := fmt.Sprintf("%0*d", int(decimals)+1, units)
	point := len(digits) - int(decimals)
	whole, fraction := digits[:point], strings.TrimRight(digits[point:], "0")
	for len(fraction) < min(2, int(decimals)) && len(whole+fraction) < isoDigits {
		fraction += "0"
	}
	return strings.TrimSuffix(whole+"."+fraction, "."), len(fraction) <= isoDecimals && len(whole+fraction) <= isoDigits
}
