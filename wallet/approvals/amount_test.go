package approvals

import (
	"net/http"
	"testing"
)

func TestAmountAcceptsOnlyUnambiguousThousandsSeparators(t *testing.T) {
	for _, c := range []struct {
		text     string
		decimals uint8
		units    string // empty if the text is rejected
	}{
		{"1,234.56", 2, "123456"}, {"1,234,567", 2, "123456700"}, {"1234.5", 2, "123450"}, {"4,321", 0, "4321"},
		{"1,234", 2, ""}, {"1,230", 2, ""}, {"1,234", 6, ""}, {"0,123", 0, ""}, {"12,50", 2, ""}, {"12,50", 0, ""},
		{"1.234,56", 6, ""}, {"1,23.45", 2, ""}, {"1234,567.00", 2, ""}, {",123.00", 2, ""}, {"1,234.567", 2, ""}, {"", 2, ""},
	} {
		amount, err := parseAmount(c.text, c.decimals)
		if (err != nil) != (c.units == "") || err == nil && amount.String() != c.units {
			t.Errorf("%q with %d decimals: got %s and the error %v, want %q", c.text, c.decimals, amount, err, c.units)
		}
	}
}

func TestFormsAcceptAnAmountAsThePagesPrintIt(t *testing.T) {
	f := newFixture(t)
	f.fund("300000")
	f.expect(f.words(f.create("1,234.50")), http.StatusOK, "pays 1,234.50 USD")
	f.expect(f.submitForm(f.openForm(), f.form("1,234")), http.StatusBadRequest, "write 1234 if the comma separates thousands")
	file := f.csv("1000.25,A,", "200,B,")
	f.expect(f.upload(file, "totals=1,200"), http.StatusBadRequest, "is ambiguous")
	f.expect(f.upload(file, "totals=1,200.52"), http.StatusUnprocessableEntity, "the rows add up to 1,200.25 USD")
	f.uploaded(file, "totals=USD%3D1,200.25")
}
