package payfile

import (
	"fmt"
	"strings"
	"testing"
)

func TestIncompleteListOfAssetsMayHideADeposit(t *testing.T) {
	if f := (File{ByCurrency: []Asset{{Symbol: "USD"}}}); len(f.Questions(nil, Deposits{Truncated: true})) != 1 {
		t.Error("an incomplete list of assets counts as having no deposit")
	}
}

func TestCodeThatCanMeanTwoAssetsIsAQuestion(t *testing.T) {
	// OST is a deposit of EURC. A case with a question is followed by the cases that take its advice.
	for _, c := range []struct{ asset, mapping, text, pays, question string }{
		{"OST", "", "amount,currency\n1,EUR\n2,", "EUR OST", "to pay OST, write a currency code in every row; if the column lists assets, pass --column currency=asset"},
		{"OST", "", "amount,currency\n1,EUR\n2,eur", "OST OST", ""},
		{"OST", "currency=asset", "amount,currency\n1,EUR\n2,", "EUR OST", ""},
		{"USD1", "", "amount,Currency code\n1,USD\n2,$", "USD USD1", "write a currency code in every row; if the column lists assets, pass --column currencycode=asset"},
		{"USD1", "", "amount,Currency code\n1,USD\n2,USD", "USD1 USD1", ""},
		{"USD1", "currencycode=asset", "amount,Currency code\n1,USD\n2,$", "USD USD1", ""},
		{"EURC", "", "amount,currency\n1,EUR\n2,EURC", "EUR EURC", "to pay EURC, replace EUR with EURC"},
		{"EURC", "", "amount,currency\n1,EURC\n2,EURC", "EURC EURC", ""},
		{"EURC", "currency=asset", "amount,currency\n1,EUR\n2,EURC", "EUR EURC", ""},
		{"OST", "", "amount,currency,asset\n1,EUR,\n2,EUR,OST", "EUR OST", "in the rows with EUR; before you change a row to OST, delete it if it has been paid in EUR"},
		{"OST", "", "amount,currency,asset\n1,EUR,OST\n2,EUR,OST", "OST OST", ""},

		{"", "", "amount,currency\n1,EUR\n2,EURC", "EUR EURC", ""},
		{"USDA", "", "amount,currency\n1,USD\n2,", "USDA USDA", ""},
		{"USD1", "", "amount,currency\n1," + usdAddress + "\n2,", "USD USD1", ""},
	} {
		o := options(t)
		if o.Assets = strings.Fields(c.asset); c.mapping != "" {
			if err := o.Columns.Set(c.mapping); err != nil {
				t.Fatal(err)
			}
		}
		f, err := readText(toBob(c.text), o)
		if err != nil || f.Problems != nil {
			t.Fatalf("%+v: %+v, %v", c, f, err)
		}
		pays, questions := f.Rows[0].Asset.Symbol+" "+f.Rows[1].Asset.Symbol, f.Questions(ExpectedTotals{{amount: "3"}}, Deposits{})
		if pays != c.pays || (len(questions) == 0) != (c.question == "") || !strings.Contains(fmt.Sprint(questions), c.question) {
			t.Errorf("%+v: pays %s, asks %v", c, pays, questions)
		}
	}
}
