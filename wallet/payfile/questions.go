package payfile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/internal/currency"
)

// Deposits are the deposit assets that a payer may have.
type Deposits struct {
	Assets    []Asset
	Hidden    bool // the API key cannot read the payer, so Assets has every deposit asset
	Truncated bool // the network may have further deposit assets
}

// Questions returns what the user must decide before a valid file starts a run or a draft: the asset for a currency that can
// mean several, and whether a line above the header is a payment. Expected totals answer the latter. The deposits matter only
// for ByCurrency.
func (f *File) Questions(totals ExpectedTotals, d Deposits) []csvfile.Problem {
	questions := slices.Clone(f.ambiguous)
	if len(totals) == 0 {
		questions = append(questions, f.aboveHeader...)
	}
	for _, asset := range f.ByCurrency {
		if cause := d.question(asset); cause != "" {
			questions = append(questions, csvfile.Problem{Cause: cause})
		}
	}
	return questions
}

// question asks for --asset if a file that names only the symbol of an asset may mean a deposit. Otherwise it returns "".
func (d Deposits) question(named Asset) string {
	var symbols []string
	for _, asset := range d.Assets {
		if asset != named && asset.Denotes(named.Symbol) {
			symbols = append(symbols, asset.Symbol)
		}
	}
	ask := func(finding string) string {
		return fmt.Sprintf("the file names only the currency %s, and %s: pass --asset with the asset to pay from, which can also be %[1]s itself",
			named.Symbol, finding)
	}
	switch {
	case symbols != nil && !d.Hidden:
		return ask("the payer has a deposit in " + strings.Join(symbols, " and "))
	case symbols != nil:
		return ask("this API key cannot see whether the payer has a deposit in that currency")
	case d.Truncated:
		return ask("the network has too many assets to check whether the payer has a deposit in that currency")
	}
	return ""
}

// askAboutDisplacements asks which asset a code in the currency column means, with advice that suits the file's layout.
func (c *checker) askAboutDisplacements() {
	header, _ := c.table.Header(columnCurrency)
	assetHeader, _ := c.table.Header(columnAsset)
	namesAsset := func(row csvfile.Row) bool {
		text := strings.ToUpper(row.Cells[columnCurrency])
		return text != "" && !currency.IsCode(text) && currencySigns[text] == nil
	}
	for _, d := range c.assets.displaced {
		code, selected := d.asset.Symbol, d.selected.Symbol
		advice := "write a currency code in every row"
		if slices.ContainsFunc(c.table.Rows, namesAsset) {
			advice = "replace " + code + " with " + selected
		}
		advice = fmt.Sprintf("to pay %s, %s; if the column lists assets, pass %s %s=asset", selected, advice, c.Columns.Flag, csvfile.Fold(header))
		if assetHeader != "" {
			advice = "fill in the asset column in the rows with " + code
		}
		c.file.ambiguous = append(c.file.ambiguous, csvfile.Problem{
			Cause: fmt.Sprintf("%s in the currency column can mean the asset %[1]s, or %s from --asset: %s; "+
				"before you change a row to %[2]s, delete it if it has been paid in %[1]s, or it is paid again", code, selected, advice)})
	}
}
