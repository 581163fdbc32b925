package payrun

import (
	"context"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/wallet/payfile"
)

// CheckTotals returns a problem for each asset whose total in the plan is not the expected one. The plan must have a row.
func CheckTotals(ctx context.Context, node Node, plan Plan, totals payfile.ExpectedTotals) ([]csvfile.Problem, error) {
	expected, err := totals.Resolve(plan.Rows, func(name string) (payfile.Asset, error) { return findAsset(ctx, node, name) })
	if err != nil {
		return nil, err
	}
	plan.Rows = slices.Clone(plan.Rows)
	for i, row := range plan.Rows {
		plan.Rows[i].Asset, _ = payfile.CountedAs(row.Asset, expected)
	}
	var want []Total
	for _, e := range expected {
		want = append(want, Total{Asset: e.Asset, Amount: e.Amount})
	}
	return compareTotals(plan.Totals(plan.AllRows()), want), nil
}

// compareTotals returns a problem for each asset whose totals differ. An asset that a list omits has a total of zero.
func compareTotals(actual, expected []Total) (problems []csvfile.Problem) {
	compared := map[payfile.Asset]bool{}
	for _, total := range slices.Concat(actual, expected) {
		got, want := totalOf(total.Asset, actual), totalOf(total.Asset, expected)
		if !compared[total.Asset] && (got.Overflow || got.Amount != want.Amount) {
			problems = append(problems, csvfile.Problem{
				Cause: fmt.Sprintf("the rows add up to %s, but --expect-total expects %s: compare the file with your books", got.Text(), want.Text())})
		}
		compared[total.Asset] = true
	}
	return problems
}

func totalOf(asset payfile.Asset, totals []Total) Total {
	for _, total := range totals {
		if total.Asset == asset {
			return total
		}
	}
	return Total{Asset: asset}
}
