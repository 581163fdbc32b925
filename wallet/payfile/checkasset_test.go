package payfile

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/internal/currency"
)

// The client's list of asset symbols can be incomplete if the network has many assets. A file must give the same result
// whether or not its symbols are listed.
func TestIncompleteAssetListDoesNotChangeValidationResults(t *testing.T) {
	cells := []string{"EUR", "USD", "usd", "CASH", "EURC", "Smith", "12345"}
	for _, header := range []string{"extra", "payment currency"} {
		for i := range len(cells) * len(cells) {
			first, second := cells[i/len(cells)], cells[i%len(cells)]
			text := fmt.Sprintf("to,amount,%s\n%s,1,%s\n%s,2,%s\n", header, alice, first, bob, second)
			listed := options(t)
			listed.Assets = []string{"EUR"}
			unlisted := listed
			unlisted.IsSymbol = func(string) (is, known bool) { return false, false }
			unlisted.Asset = func(name string) (Asset, error) {
				if name == "SMITH" && header == "extra" && !currency.IsCode(first) && !currency.IsCode(second) {
					t.Errorf("%q: a name was sent to the node", text)
				}
				return findAsset(name)
			}
			want, err := readText(text, listed)
			if err != nil {
				t.Fatal(err)
			}
			got, err := readText(text, unlisted)
			if err != nil || outcome(text, unlisted) != outcome(text, listed) || !slices.Equal(got.Notes, want.Notes) || !slices.Equal(got.Doubts, want.Doubts) {
				t.Errorf("%q:\n got: %+v, %v\nwant: %+v", text, got, err, want)
			}
		}
	}
}

func TestNewAndRecentlyWithdrawnCurrenciesAreNotPaidInAnotherAsset(t *testing.T) {
	for code := range strings.FieldsSeq("ZAR ZWG VES VED SLE MRU XCG HRK ZWL CNH") {
		expect(t, withColumn("Paid in", code), inEuros(t), "but the row would be paid in EUR")
	}
}

func TestCellThatResemblesAnAssetSymbolCausesAWarning(t *testing.T) {
	o := options(t)
	o.Assets, o.IsSymbol = []string{"EUR"}, func(string) (is, known bool) { return false, false }
	got, err := readText(fmt.Sprintf("to,amount,extra\n%s,1,BOND175\n", alice), o)
	if err != nil || !strings.Contains(fmt.Sprint(got.Notes), "but the row is paid in EUR") {
		t.Errorf("got %+v, %v", got, err)
	}
}
