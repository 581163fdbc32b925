package describe

import "testing"

func TestSymbolThatCouldContinueTheNumberIsSetApart(t *testing.T) {
	for symbol, want := range map[string]string{
		"USD": "5 USD", "USD1": "5 USD1", "OIL": "5 OIL", "IOU": "5 IOU",
		"000USD": "5 [000USD]", "1INCH": "5 [1INCH]", "7": "5 [7]", "OOOUSD": "5 [OOOUSD]", "I00EUR": "5 [I00EUR]",
	} {
		if got := WithSymbol("5", symbol); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
