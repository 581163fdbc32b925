package web

import (
	"math/big"
	"regexp"
	"strings"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/explorer/query"
)

// amountFormats are the accepted ways to write an amount. The first match applies, so 1,200 means 1200, as it does
// everywhere on these pages. Spaces and apostrophes have been replaced by underscores.
var amountFormats = []*regexp.Regexp{
	regexp.MustCompile(`^([1-9]\d{0,2}(?:,\d{3})+)(?:\.(\d+))?$`),   // 1,200.50
	regexp.MustCompile(`^([1-9]\d{0,2}(?:\.\d{3})+)(?:,(\d+))?$`),   // 1.200,50
	regexp.MustCompile(`^([1-9]\d{0,2}(?:_\d{3})+)(?:[.,](\d+))?$`), // 1 200,50 and 1'200.50
	regexp.MustCompile(`^([1-9]\d?(?:,\d\d)+,\d{3})(?:\.(\d+))?$`),  // 1,20,000.50
	regexp.MustCompile(`^(\d+)(?:[.,](\d*))?$`),                     // 1200.50 and 1200,50
	regexp.MustCompile(`^()[.,](\d+)$`),                             // .50
}

var (
	ambiguousAmount = regexp.MustCompile(`^[1-9]\d{0,2}\.\d{3}$`)
	groupSeparators = strings.NewReplacer(" ", "_", "\u00a0", "_", "\u202f", "_", "'", "_", "’", "_")
	notDigit        = regexp.MustCompile(`\D`)
)

// parameters.amount parses an amount in whole units, as people type it. It returns nil if the parameter is empty.
func (p *parameters) amount(name string) *big.Rat {
	text := p.text(name, 60)
	if text == "" {
		return nil
	}
	if ambiguousAmount.MatchString(text) {
		p.fail(name, text+" is ambiguous; write "+strings.ReplaceAll(text, ".", "")+" if the point separates thousands, or "+text+"0 if it is a decimal point")
		return nil
	}
	for _, format := range amountFormats {
		if parts := format.FindStringSubmatch(groupSeparators.Replace(text)); parts != nil {
			amount, _ := new(big.Rat).SetString("0" + notDigit.ReplaceAllString(parts[1], "") + "." + parts[2] + "0")
			return amount
		}
	}
	p.fail(name, "must be a number such as 1200 or 1,200.50, without a sign or currency")
	return nil
}

// aboutPercent is how far an amount can differ from the `about` parameter.
const aboutPercent = 10

// parameters.amountRange parses `min` and `max`, or their alternative `about`. A bound is nil if it is omitted.
func (p *parameters) amountRange() (least, most *big.Rat) {
	least = p.amount("min")
	most = p.amount("max")
	about := p.amount("about")
	switch {
	case about != nil && (least != nil || most != nil):
		p.fail("about", "cannot be combined with a least or greatest amount; clear one of them")
	case about != nil:
		least = new(big.Rat).Mul(about, big.NewRat(100-aboutPercent, 100))
		most = new(big.Rat).Mul(about, big.NewRat(100+aboutPercent, 100))
	case least != nil && most != nil && least.Cmp(most) > 0:
		p.fail("max", "must not be less than the least amount")
	}
	return least, most
}

// plainNumber formats a decimal fraction exactly, with at least minDecimals decimals. It returns "" for nil.
func plainNumber(n *big.Rat, minDecimals int) string {
	if n == nil {
		return ""
	}
	decimals, _ := n.FloatPrec()
	return n.FloatString(max(decimals, minDecimals))
}

// shownNumber is like plainNumber, with thousands separators.
func shownNumber(n *big.Rat, minDecimals int) string {
	text := plainNumber(n, minDecimals)
	digits, _, _ := strings.Cut(text, ".")
	return describe.Thousands(digits) + text[len(digits):]
}

// shownTotal formats a sum of smallest units like describe.Decimal. A sum can exceed the range of ledger.Amount.
func shownTotal(units string, asset query.AssetRef) string {
	n, _ := new(big.Int).SetString(units, 10)
	return shownNumber(asset.WholeUnits(n), min(int(asset.Decimals), 2))
}
