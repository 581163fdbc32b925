package main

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
	"github.com/tallystick/tallystick/wallet/payrun"
)

// This file has the checks of a payment file that work with any layout: --expect-total, and --strict for repeated rows.

// expectedTotal is one value of --expect-total.
type expectedTotal struct {
	asset  string // a symbol or an address; empty for the file's only asset
	amount string // a decimal number
}

type totalsFlag []expectedTotal

func (*totalsFlag) Type() string   { return "stringArray" }
func (*totalsFlag) String() string { return "" }

func (f *totalsFlag) Set(text string) error {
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
func (f *totalsFlag) Append(text string) error { return f.Set(text) }

// checkControls adds the violations of --expect-total and --strict to the file's problems.
func (p *payCommand) checkControls(ctx context.Context, plan payrun.Plan) error {
	if len(p.flags.totals) > 0 && len(p.file.Problems) == 0 { // otherwise rows may be missing from the totals
		actual := plan.Totals(plan.AllRows())
		expected, err := p.expectedTotals(ctx, actual)
		if err != nil {
			return err
		}
		p.file.Problems = compareTotals(actual, expected)
	}
	if p.flags.strict {
		for _, r := range p.repeated {
			p.file.Problems = append(p.file.Problems, p.repetitionProblem(r))
		}
	}
	return nil
}

// expectedTotals resolves the values of --expect-total for a file that has the given totals.
func (p *payCommand) expectedTotals(ctx context.Context, actual []payrun.Total) (expected []payrun.Total, err error) {
	invalid := func(err error) error { return exitError(exitUsage, fmt.Errorf("--expect-total: %w", err), "") }
	for _, value := range p.flags.totals {
		total := payrun.Total{Asset: actual[0].Asset}
		if value.asset == "" && len(actual) > 1 {
			return nil, invalid(errors.New("the file pays several assets, so give each total as ASSET=AMOUNT"))
		}
		if value.asset != "" {
			if total.Asset, err = p.findAsset(ctx, value.asset); errors.Is(err, payfile.ErrUnknownAsset) {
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

// compareTotals returns a problem for each asset whose totals differ. An asset that a list omits has a total of zero.
func compareTotals(actual, expected []payrun.Total) (problems []csvfile.Problem) {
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

func totalOf(asset payfile.Asset, totals []payrun.Total) (total payrun.Total, found bool) {
	for _, total := range totals {
		if total.Asset == asset {
			return total, true
		}
	}
	return payrun.Total{Asset: asset}, false
}
