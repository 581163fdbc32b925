package approvals

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
)

var (
	groupedAmount   = regexp.MustCompile(`^[1-9]\d{0,2}(,\d{3})+(\.\d+)?$`) // as the pages print it
	ambiguousAmount = regexp.MustCompile(`^[1-9]\d{0,2},\d{3}$`)            // in many countries, its comma is a decimal mark
)

// ungrouped removes the thousands separators from a typed amount. It rejects a comma that could be anything else.
// hasDecimals is false only if the asset is known to have none.
func ungrouped(text string, hasDecimals bool) (string, error) {
	digits := strings.ReplaceAll(text, ",", "")
	switch {
	case hasDecimals && ambiguousAmount.MatchString(text):
		return "", fmt.Errorf("the amount %q is ambiguous: write %s if the comma separates thousands, or %s if it is a decimal mark",
			text, digits, strings.Replace(text, ",", ".", 1))
	case digits != text && !groupedAmount.MatchString(text):
		return "", fmt.Errorf("the amount %.64q is unclear: write it like 1234.56 or 1,234.56, with a point before the decimals", text)
	}
	return digits, nil
}

// parseAmount parses a typed amount of an asset.
func parseAmount(text string, decimals uint8) (ledger.Amount, error) {
	digits, err := ungrouped(text, decimals > 0)
	if err != nil {
		return ledger.Amount{}, err
	}
	return client.ParseDecimal(digits, decimals)
}

// ungroupedTotal is like ungrouped, for an expected total of the form AMOUNT or ASSET=AMOUNT.
func ungroupedTotal(line string) (string, error) {
	start := strings.Index(line, "=") + 1
	digits, err := ungrouped(line[start:], true)
	return line[:start] + digits, err
}
