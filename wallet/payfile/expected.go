package payfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// expectedTotal is one value of --expect-total.
type expectedTotal struct {
	asset  string // a symbol, an address or a currency; empty for the file's only asset
	amount string // a decimal number
}

// ExpectedTotals are the totals from the user's books. They are the value of the repeatable flag --expect-total.
type ExpectedTotals []expectedTotal

// ErrExpectedTotal is wrapped by the error for an expected total that cannot be compared with a file.
var ErrExpectedTotal = errors.New("--expect-total")

// Type implements pflag.Value.
func (*ExpectedTotals) Type() string { return "stringArray" }

// String implements flag.Value.
func (*ExpectedTotals) String() string { return "" }

// Set adds a total of the form AMOUNT or ASSET=AMOUNT.
func (f *ExpectedTotals) Set(text string) error {
	total := expectedTotal{amount: text}
	if asset, amount, named := strings.Cut(text, "="); named && asset != "" {
		total = expectedTotal{asset, amount}
	}
	_, fraction, _ := strings.Cut(total.amount, ".")
	if _, err := client.ParseDecimal(total.amount, uint8(min(len(fraction), ledger.MaxDecimals))); err != nil {
		return errors.New("write the total like USD=1287.50, with a decimal point and no thousands separators")
	}
	*f = append(*f, total)
	return nil
}

// Append marks the flag as one that can be repeated.
func (f *ExpectedTotals) Append(text string) error { return f.Set(text) }

// Expected is the amount that the rows in an asset must add up to.
type Expected struct {
	Asset  Asset
	Amount ledger.Amount
}

// Resolve returns the totals for a file's rows, of which there must be at least one. find is like Options.Asset.
func (f ExpectedTotals) Resolve(rows []Row, find func(name string) (Asset, error)) ([]Expected, error) {
	invalid := func(err error) error { return fmt.Errorf("%w: %w", ErrExpectedTotal, err) }
	expected, unknown := make([]Expected, len(f)), make([]error, len(f))
	for i, total := range f {
		if total.asset == "" {
			if expected[i].Asset = rows[0].Asset; slices.ContainsFunc(rows, func(row Row) bool { return row.Asset != rows[0].Asset }) {
				return nil, invalid(errors.New("the file pays several assets, so give each total as ASSET=AMOUNT"))
			}
		} else if expected[i].Asset, unknown[i] = find(total.asset); unknown[i] != nil && !errors.Is(unknown[i], ErrUnknownAsset) {
			return nil, unknown[i]
		}
	}
	named := slices.Clone(expected)
	for i, total := range f {
		e := &expected[i]
		if asset, found := inCurrency(strings.ToUpper(total.asset), e.Asset, rows, named); found {
			e.Asset = asset
		} else if unknown[i] != nil {
			return nil, invalid(unknown[i])
		}
		var err error
		if e.Amount, err = client.ParseDecimal(total.amount, e.Asset.Decimals); err != nil {
			return nil, invalid(err)
		}
		if slices.ContainsFunc(expected[:i], func(other Expected) bool { return other.Asset == e.Asset }) {
			return nil, invalid(fmt.Errorf("%s has two totals", e.Asset.Symbol))
		}
	}
	return expected, nil
}

// inCurrency returns the money in which rows without a total pay a currency. It finds none if a row is in the asset
// with the currency's symbol, which can be zero, or in one of its deposit assets.
func inCurrency(code string, symbol Asset, rows []Row, named []Expected) (_ Asset, found bool) {
	if slices.ContainsFunc(rows, func(row Row) bool { return row.Asset == symbol || row.Asset.Money() == symbol.Address }) {
		return Asset{}, false
	}
	for _, row := range rows {
		if _, counted := CountedAs(row.Asset, named); !counted && row.Asset.Denotes(code) {
			return Asset{Address: row.Asset.Money(), Symbol: cmp.Or(row.Asset.ReserveSymbol, row.Asset.Symbol), Decimals: row.Asset.Decimals}, true
		}
	}
	return Asset{}, false
}

// CountedAs returns the asset towards whose total a row counts, and whether that total is expected. A deposit asset
// without an expected total counts towards that of its reserve asset.
func CountedAs(asset Asset, expected []Expected) (_ Asset, counted bool) {
	for _, address := range []crypto.Address{asset.Address, asset.Money()} {
		if i := slices.IndexFunc(expected, func(e Expected) bool { return e.Asset.Address == address }); i >= 0 {
			return expected[i].Asset, true
		}
	}
	return asset, false
}
