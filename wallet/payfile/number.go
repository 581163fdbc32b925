package payfile

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// maxAmountBytes exceeds the length of any valid amount with separators and a currency.
const maxAmountBytes = 128

// A decimal is an exact non-negative number, as the digits before and after its decimal mark.
type decimal struct{ whole, fraction string }

func (d decimal) String() string {
	return strings.TrimSuffix(d.whole+"."+strings.TrimRight(d.fraction, "0"), ".")
}

// in converts d to the smallest unit of an asset. Trailing zeros may exceed the asset's decimals.
func (d decimal) in(asset Asset) (ledger.Amount, error) {
	fraction := strings.TrimRight(d.fraction, "0")
	if len(fraction) > int(asset.Decimals) {
		return ledger.Amount{}, fmt.Errorf("amount %s has more decimals than %s, which has %d: amounts are never rounded",
			d, asset.Symbol, asset.Decimals)
	}
	digits := strings.TrimLeft(d.whole+fraction+strings.Repeat("0", int(asset.Decimals)-len(fraction)), "0")
	if digits == "" {
		return ledger.Amount{}, errors.New("the amount is zero: correct it, or remove the payment")
	}
	amount, err := ledger.ParseAmount(digits)
	if err != nil {
		return ledger.Amount{}, fmt.Errorf("amount %s is too large", d)
	}
	return amount, nil
}

// rounded converts d to the smallest unit of an asset, for comparisons only.
func (d decimal) rounded(asset Asset) *big.Int {
	fraction := d.fraction + strings.Repeat("0", int(asset.Decimals)+1)
	digits, units := d.whole+fraction[:asset.Decimals], new(big.Int)
	if small, err := strconv.ParseUint(digits, 10, 64); err == nil {
		units.SetUint64(small)
	} else {
		units.SetString(digits, 10)
	}
	if fraction[asset.Decimals] >= '5' {
		units.Add(units, big.NewInt(1))
	}
	return units
}

// A decimalMark is a number format. Its thousands separator is the other mark, a space or an apostrophe.
type decimalMark struct {
	name, example, mark string
	pattern             *regexp.Regexp // captures the digits before and after the mark
}

var (
	point        = newDecimalMark("point", "1,234.56", ".", `,`)
	comma        = newDecimalMark("comma", "1.234,56", ",", `\.`)
	decimalMarks = map[string]*decimalMark{"point": point, "comma": comma}
)

func newDecimalMark(name, example, mark, separator string) *decimalMark {
	grouped := `[1-9]\d{0,2}(?:(?:` + separator + `\d{3})+|(?:[\p{Zs}'’]\d{3})+)`
	indian := `[1-9]\d?(?:` + separator + `\d\d)+` + separator + `\d{3}`
	return &decimalMark{name, example, mark, regexp.MustCompile(`^(0|[1-9]\d*|` + grouped + `|` + indian + `)?(?:` + regexp.QuoteMeta(mark) + `(\d+))?$`)}
}

func (m *decimalMark) parse(number string) (d decimal, ok bool) {
	// Most numbers have one mark and no thousands separator, and need no pattern.
	if whole, rest := cutDigits(number); whole != "" && whole[0] != '0' {
		if rest == "" {
			return decimal{whole: whole}, true
		}
		if fraction, end := cutDigits(rest[1:]); end == "" && len(fraction) != 3 {
			return decimal{whole, fraction}, fraction != "" && rest[:1] == m.mark
		}
	}
	return m.parsePattern(number)
}

func cutDigits(text string) (digits, rest string) {
	end := 0
	for end < len(text) && text[end] >= '0' && text[end] <= '9' {
		end++
	}
	return text[:end], text[end:]
}

func (m *decimalMark) matches(number string) bool {
	_, ok := m.parse(number)
	return ok
}

func (m *decimalMark) parsePattern(number string) (d decimal, ok bool) {
	parts := m.pattern.FindStringSubmatch(number)
	if parts == nil || number == "" {
		return decimal{}, false
	}
	whole := strings.Map(func(r rune) rune {
		if r < '0' || r > '9' {
			return -1
		}
		return r
	}, parts[1])
	return decimal{cmp.Or(whole, "0"), parts[2]}, true
}

// An amountCell is the text of an amount, split into its number and the currency code or sign around it.
type amountCell struct {
	line               int
	text, number, unit string
}

// splitAmount splits an amount that is in one of the assets. The number is empty if the two parts cannot be told apart.
func splitAmount(line int, text string, assets ...Asset) amountCell {
	c := amountCell{line: line, text: text}
	inUnit := func(r rune) bool { return r == '$' || r > '9' && unicode.In(r, unicode.Letter, unicode.Sc) }
	// If the symbol is USD1, then "USD1 200" could be 200 or 1,200.
	unclear := strings.ContainsFunc(text, inUnit) && slices.ContainsFunc(assets, func(asset Asset) bool {
		return strings.ContainsFunc(asset.Symbol, unicode.IsDigit) && strings.Contains(strings.ToUpper(text), asset.Symbol)
	})
	if unclear || len(text) > maxAmountBytes {
		return c
	}
	if c.number = strings.TrimLeftFunc(text, inUnit); c.number != text {
		c.unit = text[:len(text)-len(c.number)]
	} else {
		c.number = strings.TrimRightFunc(text, inUnit)
		c.unit = text[len(c.number):]
	}
	c.number = strings.TrimPrefix(strings.TrimSpace(c.number), "+")
	return c
}

// A numberFormat is the decimal mark of a whole file.
type numberFormat struct {
	mark     *decimalMark // nil if no amount shows it
	evidence *amountCell  // the first amount that shows the mark; nil if --decimal-mark chose it
}

// inferFormat finds the mark from the amounts that are valid with only one mark. If they disagree, it chooses the more
// frequent mark, so that the amounts with the other mark are reported as problems.
func inferFormat(cells []amountCell) numberFormat {
	var points, commas []*amountCell
	for i, c := range cells {
		switch isPoint, isComma := point.matches(c.number), comma.matches(c.number); {
		case isPoint && !isComma:
			points = append(points, &cells[i])
		case isComma && !isPoint:
			commas = append(commas, &cells[i])
		}
	}
	switch {
	case len(commas) > len(points):
		return numberFormat{comma, commas[0]}
	case len(points) > 0:
		return numberFormat{point, points[0]}
	}
	return numberFormat{}
}

// reason says why the format was chosen.
func (f numberFormat) reason() string {
	if f.evidence == nil {
		return "--decimal-mark is " + f.mark.name
	}
	return fmt.Sprintf("%q on line %d shows a decimal %s", f.evidence.text, f.evidence.line, f.mark.name)
}

// describe returns a note about the format, with the first amount whose value depends on it. f.mark must be set.
func (f numberFormat) describe(cells []amountCell) string {
	note := fmt.Sprintf("Amounts are read like %s, because %s.", f.mark.example, f.reason())
	for _, c := range cells {
		if strings.ContainsAny(c.number, ".,") && comma.matches(c.number) && point.matches(c.number) {
			d, _ := f.mark.parse(c.number)
			return fmt.Sprintf("%s For example, %q on line %d is %s.", note, c.text, c.line, d)
		}
	}
	return note
}

// readings returns the value of a number in this format, or else its values in both formats.
func (f numberFormat) readings(number string) (values []decimal) {
	if f.mark != nil {
		if d, ok := f.mark.parse(number); ok {
			return []decimal{d}
		}
	}
	for _, mark := range []*decimalMark{point, comma} {
		if d, ok := mark.parse(number); ok {
			values = append(values, d)
		}
	}
	return values
}

func (f numberFormat) parse(c amountCell) (decimal, error) {
	if f.mark != nil {
		if d, ok := f.mark.parse(c.number); ok {
			return d, nil
		}
	}
	withPoint, isPoint := point.parse(c.number)
	withComma, isComma := comma.parse(c.number)
	switch {
	case !isPoint && !isComma:
		return decimal{}, explainAmount(c.text)
	case f.mark != nil:
		return decimal{}, fmt.Errorf("amount %q is not written like %s, although %s: use one number format in the whole file",
			c.text, f.mark.example, f.reason())
	case withPoint != withComma:
		return decimal{}, fmt.Errorf("amount %q is ambiguous: pass --decimal-mark point to read it as %s, or --decimal-mark comma for %s",
			c.text, withPoint, withComma)
	}
	return withPoint, nil
}

var (
	negative = regexp.MustCompile(`^[^\d]*[-−–(].*\d|^[^-]*\d\s*-$`)
	exponent = regexp.MustCompile(`\d[eE][-+]?\d`)
)

// explainAmount returns the reason why text is not an amount.
func explainAmount(text string) error {
	quoted := crypto.Quote(text)
	switch {
	case text == "":
		return errors.New("the amount is empty")
	case negative.MatchString(text):
		return fmt.Errorf("amount %s is negative: only positive amounts can be paid; if it is a credit, %s", quoted, deductCredit)
	case exponent.MatchString(text):
		return fmt.Errorf("amount %s has an exponent, so digits may be lost: write all its digits", quoted)
	case strings.HasPrefix(text, "#"), strings.HasPrefix(text, "="):
		return fmt.Errorf("amount %s is a spreadsheet formula or error: export the cell's value", quoted)
	}
	return fmt.Errorf("amount %s is not a number: write it like 1234.56, without leading zeros", quoted)
}
