package payrun

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/payfile"
)

func TestPaymentTotalsMustMatchTheExpectedTotalsForEveryAsset(t *testing.T) {
	totals := func(amounts [2]uint64) (list []Total) {
		for i, amount := range amounts {
			if amount > 0 {
				list = append(list, Total{Asset: payfile.Asset{Address: crypto.Address{byte(i)}}, Amount: ledger.NewAmount(amount)})
			}
		}
		return list
	}
	for i := range uint64(81) {
		actual, expected := [2]uint64{i % 3, i / 3 % 3}, [2]uint64{i / 9 % 3, i / 27}
		if problems := compareTotals(totals(actual), totals(expected)); (problems == nil) != (actual == expected) {
			t.Errorf("%v against %v: %v", actual, expected, problems)
		}
	}
	if compareTotals([]Total{{Overflow: true}}, []Total{{}}) == nil {
		t.Error("a total that overflows equals zero")
	}
}

func TestDepositAssetCountsTowardsTheExpectedTotalOfItsCurrency(t *testing.T) {
	o := newOffice(t)
	a, b := must(findAsset(t.Context(), o, o.newBank(1).asset.Symbol)), must(findAsset(t.Context(), o, o.newBank(1).asset.Symbol))
	inYen := payfile.Asset{Address: crypto.Address{1}, Symbol: "EAST", Decimals: 2, Reserve: crypto.Address{2}, ReserveSymbol: "WJPY"}
	coin := payfile.Asset{Address: crypto.Address{3}, Symbol: "USDC", Decimals: 2}
	nord := payfile.Asset{Address: crypto.Address{4}, Symbol: "NORD", Decimals: 2, Reserve: coin.Address, ReserveSymbol: coin.Symbol}
	for _, c := range []struct {
		rows   []payfile.Asset // of one cent each
		totals string
		match  bool
	}{
		{[]payfile.Asset{a, a}, "USD=0.02", true},
		{[]payfile.Asset{a, b, usd}, "USD=0.03", true},
		{[]payfile.Asset{a, b, usd}, "USD=0.02 " + a.Symbol + "=0.01", true},
		{[]payfile.Asset{inYen}, "JPY=0.01", true},
		{[]payfile.Asset{nord}, "USD=0.01", true},
		{[]payfile.Asset{nord, coin}, "USD=0.02", true},
		{[]payfile.Asset{nord}, "USD=0.02", false},
		{[]payfile.Asset{nord, a}, "USD=0.01", false},
		{[]payfile.Asset{nord, usd}, "USD=0.02", false},
		{[]payfile.Asset{a, usd}, "USD=0.01", false},
		{[]payfile.Asset{a}, b.Symbol + "=0.01", false},
		{[]payfile.Asset{usd}, a.Symbol + "=0.01", false},
	} {
		plan, totals := o.plan(numbered(len(c.rows))...), payfile.ExpectedTotals{}
		for i, asset := range c.rows {
			plan.Rows[i].Asset = asset
		}
		for total := range strings.FieldsSeq(c.totals) {
			if err := totals.Set(total); err != nil {
				t.Fatal(err)
			}
		}
		if problems, err := CheckTotals(t.Context(), o, plan, totals); err != nil || (problems == nil) != c.match || plan.Rows[0].Asset != c.rows[0] {
			t.Errorf("%+v: %v, %v", c, problems, err)
		}
	}
}
