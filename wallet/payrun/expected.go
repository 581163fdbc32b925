package payrun

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/payfile"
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

// Check returns a problem for each asset whose total in the plan is not the expected one. The plan must have a row.
func (f *ExpectedTotals) Check(ctx context.Context, node Node, plan Plan) ([]csvfile.Problem, error) {
	actual := plan.Totals(plan.AllRows())
	expected, err := f.resolve(ctx, node, actual)
	if err != nil {
		return nil, err
	}
	plan.Rows = slices.Clone(plan.Rows)
	for i, row := range plan.Rows {
		plan.Rows[i].Asset = countedAs(row.Asset, expected)
	}
	return compareTotals(plan.Totals(plan.AllRows()), expected), nil
}

// countedAs returns the asset towards whose total a row counts. A deposit asset without an expected total counts towards
// that of its reserve asset.
func countedAs(asset payfile.Asset, expected []Total) payfile.Asset {
	reserve := slices.IndexFunc(expected, func(total Total) bool { return total.Asset.Address == asset.Reserve })
	if _, found := totalOf(asset, expected); found || reserve < 0 {
		return asset
	}
	return expected[reserve].Asset
}

// resolve returns the expected totals for a file that has the given totals.
func (f *ExpectedTotals) resolve(ctx context.Context, node Node, actual []Total) (expected []Total, err error) {
	invalid := func(err error) error { return fmt.Errorf("%w: %w", ErrExpectedTotal, err) }
	for _, value := range *f {
		total := Total{Asset: actual[0].Asset}
		if value.asset == "" && len(actual) > 1 {
			return nil, invalid(errors.New("the file pays several assets, so give each total as ASSET=AMOUNT"))
		}
		if value.asset != "" {
			if total.Asset, err = findAssetOrCurrency(ctx, node, value.asset, actual); errors.Is(err, payfile.ErrUnknownAsset) {
				return nil, invalid(err)
			} else if err != nil {
				return nil, err
			}
		}
		if total.Amount, err = client.ParseDecimal(value.amount, total.Asset.Decimals); err != nil {
			return nil, invalid(err)
		}
		if _, found := totalOf(total.Asset, expected); found {
			return nil, invalid(fmt.Errorf("%s has two totals", total.Asset.Symbol))
		}
		expected = append(expected, total)
	}
	return expected, nil
}

// findAssetOrCurrency is like findAsset, but resolves a currency that is not an asset to the file's asset in that currency.
func findAssetOrCurrency(ctx context.Context, node Node, name string, actual []Total) (payfile.Asset, error) {
	asset, err := findAsset(ctx, node, name)
	i := slices.IndexFunc(actual, func(total Total) bool { return total.Asset.Denotes(strings.ToUpper(name)) })
	if errors.Is(err, payfile.ErrUnknownAsset) && i >= 0 {
		return actual[i].Asset, nil
	}
	return asset, err
}

// compareTotals returns a problem for each asset whose totals differ. An asset that a list omits has a total of zero.
func compareTotals(actual, expected []Total) (problems []csvfile.Problem) {
	compared := map[payfile.Asset]bool{}
	for _, total := range slices.Concat(actual, expected) {
		got, _ := totalOf(total.Asset, actual)
		want, _ := totalOf(total.Asset, expected)
		if !compared[total.Asset] && (got.Overflow || got.Amount != want.Amount) {
			problems = append(problems, csvfile.Problem{
				Cause: fmt.Sprintf("the rows add up to %s, but --expect-total expects %s: compare the file with your books", got.Text(), want.Text())})
		}
		compared[total.Asset] = true
	}
	return problems
}

func totalOf(asset payfile.Asset, totals []Total) (total Total, found bool) {
	for _, total := range totals {
		if total.Asset == asset {
			return total, true
		}
	}
	return Total{Asset: asset}, false
}
