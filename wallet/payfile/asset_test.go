package payfile

import (
	"strings"
	"testing"
)

// toBob adds a column with the payee to a CSV file.
func toBob(text string) string { return "to," + strings.ReplaceAll(text, "\n", "\nBob,") }

func TestCurrencyIsPaidInTheAssetThatIsSelectedForIt(t *testing.T) {
	o := options(t)
	for _, c := range []struct{ flags, text, want string }{
		{"USDA", "amount,currency\n1,USD\n2,usd", "pays Bob 100 USDA, Bob 200 USDA"},
		{"USDA", "amount,currency\n1,USD\n2,", "pays Bob 100 USDA, Bob 200 USDA"},
		{"USDA", "amount,currency\n1,USD\n2,NORD\n3,€", "pays Bob 100 USDA, Bob 200 NORD, Bob 300 EUR"},
		{"NORD", "amount,currency\n$1,US$\n2,$", "pays Bob 100 NORD, Bob 200 NORD"},
		{"NORD", "amount\n$1\n2 USD", "pays Bob 100 NORD, Bob 200 NORD"},
		{"NORD", "Amount (USD),Payment currency,Paid in\n1,USD,USD", "pays Bob 100 NORD"},
		{"WEST", "amount,currency\n£1,GBP\n2,GBPX", "pays Bob 100 WEST, Bob 200 WEST"},
		{"USD", "amount,currency\n1,USD", "pays Bob 100 USD"},
		{"", "amount,asset,currency\n1,NORD,USD", "pays Bob 100 NORD"},
		{"NORD", "amount\n5 JPY", "the amount is in JPY, but the asset is NORD"},
		{"USD2", "amount,currency\nUSD2 200,USD", "not a number"},

		// The reserve asset decides, and not the spelling of the symbol.
		{"EURX", "amount,currency\n1,EUR", "--asset is EURX, but the file names a different asset"},
		{"", "amount,asset,currency\n1,EURX,EUR", "the amount is in EUR, but the asset is EURX"},
		{"", "amount,currency\n1,SBD", "the asset with that symbol is a deposit of USD"},
		{"", "amount,asset\n1,SBD", "pays Bob 100 SBD"},

		{"USDA", "amount,asset\n1,USD\n2,", "pays Bob 100 USD, Bob 200 USDA"},
		{"USDA", "amount,token\n1,USD", "if the asset column has currencies, pass --column HEADER=currency"},
		{"EURC", "amount,currency\n1,EUR", "pays Bob 100 EURC"},
		{"EURC", "amount,currency\n1,EUR\n2,EURC", "pays Bob 100 EUR, Bob 200 EURC"},

		{"NORD SUED", "amount,currency\n1,USD\n2,EUR", "pays Bob 100 NORD, Bob 200 SUED"},
		{"NORD EUR NORD", "amount\n1 USD\n€2", "pays Bob 100 NORD, Bob 200 EUR"},
		{"NORD SUED", "amount,currency\n1,EUR", "pays Bob 100 SUED"},
		{"NORD SUED", "amount,currency\n1,EUR\n2,", "line 3: no currency is named"},
		{"NORD USDA", "amount\n1", "--asset has both NORD and USDA"},
		{"USD NORD", "amount\n1", "--asset has both USD and NORD"},
		{"CASH NORD", "amount\n1", "--asset has both CASH and NORD"},
	} {
		o.Assets = strings.Fields(c.flags)
		expect(t, toBob(c.text), o, c.want)
	}
	o.Assets = []string{"SUED"}
	expect(t, version03, o, strings.ReplaceAll(paysBoth, "EUR", "SUED"))
}

func TestAdviceAboutAColumnOfCurrenciesKeepsTheSelectedDepositAsset(t *testing.T) {
	for _, c := range []struct{ text, advice, mapping, want string }{
		{"amount,Paid in\n1,USD\n2,EUR", "pass --column paid-in=currency", "paid-in=currency", "pays Bob 100 NORD, Bob 200 EUR"},
		{"amount,asset\n1,USD", "pass --column HEADER=currency", "asset=currency", "pays Bob 100 NORD"},
	} {
		o := options(t)
		o.Assets = []string{"NORD"}
		expect(t, toBob(c.text), o, c.advice)
		if err := o.Columns.Set(c.mapping); err != nil {
			t.Fatal(err)
		}
		expect(t, toBob(c.text), o, c.want)
	}
}

func TestFileListsTheAssetsThatOnlyACurrencySelects(t *testing.T) {
	o := options(t)
	for _, c := range []struct{ flags, text, want string }{
		{"", toBob("amount,currency\n1,USD\n2,EUR\n3,USD"), "USD EUR"},
		{"", toBob("Amount (USD)\n1"), "USD"},
		{"", toBob("amount\n€1"), "EUR"},
		{"", version03, "EUR"},
		{"NORD", toBob("amount,currency\n1,USD\n2,EUR"), "EUR"},
		{"USD", toBob("amount,currency\n1,USD"), ""},
		{"", toBob("amount,asset,currency\n1,USD,USD"), ""},
		{"", toBob("amount,currency\n1,NORD\n2," + usdAddress), ""},
	} {
		o.Assets = strings.Fields(c.flags)
		f, err := readText(c.text, o)
		if err != nil || f.Problems != nil {
			t.Fatalf("%q: %+v, %v", c.text, f, err)
		}
		var symbols []string
		for _, asset := range f.ByCurrency {
			symbols = append(symbols, asset.Symbol)
		}
		if got := strings.Join(symbols, " "); got != c.want {
			t.Errorf("%q with %q: got %q, want %q", c.text, c.flags, got, c.want)
		}
	}
}

func TestRowRecordsWhetherItNamesItsDepositAsset(t *testing.T) {
	o := options(t)
	o.Assets = []string{"NORD"}
	for cells, want := range map[string]bool{"1,,": false, "1,,USD": false, "$1,,": false, "1,nord,USD": true, "1,,NORD": true, "1 NORD,,": true} {
		f, err := Read(write(t, toBob("amount,asset,currency\n"+cells)), o)
		if err != nil || len(f.Rows) != 1 || f.Rows[0].NamesDeposit != want {
			t.Errorf("%s: got %+v, %v", cells, f, err)
		}
	}
}
