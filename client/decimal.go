package client

import (
	"fmt"
	"strings"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/ledger"
)

// ParseDecimal parses a decimal amount such as "12.34", and returns it in the
// smallest unit of an asset with the given decimals (0..18). It accepts only
// digits and one decimal point. It returns an error, instead of rounding, if
// text has more decimals than the asset.
func ParseDecimal(text string, decimals uint8) (ledger.Amount, error) {
	whole, fraction, point := strings.Cut(text, ".")
	if whole == "" || (point && fraction == "") {
		return ledger.Amount{}, fmt.Errorf("amount %q: write digits before and after the point, such as 0.5", text)
	}
	for _, c := range whole + fraction {
		if c < '0' || c > '9' {
			return ledger.Amount{}, fmt.Errorf("amount %q: %q is neither a digit nor a decimal point; write it like 1234.56", text, c)
		}
	}
	if len(fraction) > int(decimals) {
		if decimals == 0 {
			return ledger.Amount{}, fmt.Errorf("amount %q: this asset has no decimals: write a whole number", text)
		}
		return ledger.Amount{}, fmt.Errorf("amount %q has %d decimals, but this asset allows only %d", text, len(fraction), decimals)
	}
	if len(whole) > 1 && whole[0] == '0' {
		return ledger.Amount{}, fmt.Errorf("amount %q has a leading zero", text)
	}
	digits := strings.TrimLeft(whole+fraction+strings.Repeat("0", int(decimals)-len(fraction)), "0")
	if digits == "" {
		return ledger.Amount{}, nil
	}
	amount, err := ledger.ParseAmount(digits)
	if err != nil {
		return ledger.Amount{}, fmt.Errorf("amount %q is too large: it must be below 2^128 smallest units", text)
	}
	return amount, nil
}

// FormatDecimal formats an amount in smallest units as a decimal number with up
// to decimals fractional digits, omitting trailing zeros.
func FormatDecimal(amount ledger.Amount, decimals uint8) string {
	text := describe.PlainDecimal(amount, decimals)
	if decimals == 0 {
		return text
	}
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
}
