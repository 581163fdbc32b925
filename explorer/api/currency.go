package api

import (
	"regexp"

	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/internal/currency"
)

var threeLetters = regexp.MustCompile(`^[A-Z]{3}$`)

// defaultCurrency returns the asset's currency, or else its symbol if that resembles a currency code but is not in use, or
// else the code for no currency.
func defaultCurrency(s *query.Statement) string {
	if code := s.Currency(); code != "" {
		return code
	}
	if threeLetters.MatchString(s.Symbol) && currency.Decimals(s.Symbol) < 0 {
		return s.Symbol
	}
	return "XXX"
}
