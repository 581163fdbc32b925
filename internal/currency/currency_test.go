package currency

import (
	"strings"
	"testing"
)

func TestCurrentAndWithdrawnCodesAreKnown(t *testing.T) {
	for _, c := range []struct {
		texts         string
		isCode, money bool
		decimals      int
	}{
		{"USD ZWG VES VED SLE MRU XCG BGN", true, true, 2},
		{"JPY", true, true, 0},
		{"KWD", true, true, 3},
		{"HRK ZWL SLL CNH", true, true, -1},
		{"XXX XAU", true, false, 0},
		{"DEM usd Eur", true, false, -1},
		{"GLD US USDA €", false, false, -1},
	} {
		for text := range strings.FieldsSeq(c.texts) {
			if IsCode(text) != c.isCode || IsMoney(text) != c.money || Decimals(text) != c.decimals {
				t.Errorf("%s: code %t, money %t, %d decimals", text, IsCode(text), IsMoney(text), Decimals(text))
			}
		}
	}
}

func TestDepositAssetIsInTheCurrencyOfItsReserveAsset(t *testing.T) {
	for _, c := range []struct{ symbol, reserve, codes, exact string }{
		{"EUR", "", "EUR", "EUR"},
		{"EURC", "", "EUR", ""},
		{"EURUSD", "", "EUR USD", ""},
		{"CASH", "", "", ""},
		{"DEM", "", "DEM", ""},
		{"X", "", "", ""},
		{"NORD", "USD", "USD", "USD"},
		{"EURX", "USD", "USD", "USD"},
		{"BOB", "USD", "USD", "USD"},
		{"NORD", "WEUR", "EUR", ""},
		{"EUR", "WEUR", "EUR", "EUR"},
		{"USDA", "CASH", "USD", ""},
		{"USD", "CASH", "USD", "USD"},
	} {
		if codes, exact := strings.Join(Codes(c.symbol, c.reserve), " "), Exact(c.symbol, c.reserve); codes != c.codes || exact != c.exact {
			t.Errorf("%+v: the codes are %q, and exactly %q", c, codes, exact)
		}
	}
}
