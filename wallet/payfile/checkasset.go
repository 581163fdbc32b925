package payfile

import (
	"regexp"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/currency"
	"github.com/tallystick/tallystick/ledger"
)

const wouldBePaidIn = "but the row would be paid in "

var ticker = regexp.MustCompile(`^[A-Z]{3,5}$`)

// currency checks a known column for the asset or currency.
func (r *rowCheck) currency(at cell) {
	switch {
	case r.row.Asset == Asset{}:
	case r.fits(at.text, r.row.Asset):
		r.assetStated = true
	case currency.IsCode(at.text), ticker.MatchString(at.text), strings.HasPrefix(at.text, "0x"), r.isAssetName(at.text):
		r.assetStated = true
		r.stopAsset(at, r.row.Asset)
	default:
		r.doubt(at, wouldBePaidIn+r.row.Asset.Symbol)
	}
}

// amountCurrency checks a currency, or records which of the row's two currencies applies, as in Wise's batch files.
func (r *rowCheck) amountCurrency(at cell) {
	if side := strings.ToLower(at.text); side == "source" || side == "target" {
		r.side = side
	} else if _, isNumber := r.number(at); !isNumber { // Odoo has an amount under this header
		r.currency(at)
	}
}

func (r *rowCheck) targetCurrency(at cell) {
	if r.side != "source" {
		r.currency(at)
	} else if !r.assets.agrees(strings.ToUpper(at.text), r.row.Asset) {
		r.doubt(at, wouldBePaidIn+r.row.Asset.Symbol)
	}
}

func (r *rowCheck) sourceCurrency(at cell) {
	if r.side != "target" && (r.side == "source" || r.cells[columnAsset]+r.cells[columnCurrency] == "") {
		r.currency(at)
	}
}

// fits reports whether text is the address or symbol of asset, or a currency that can be paid in it.
func (r *reader) fits(text string, asset Asset) bool {
	if strings.HasPrefix(text, "0x") {
		address, err := crypto.ParseAddress(text)
		return err == nil && address == asset.Address
	}
	return r.assets.checkUnit(text, asset) == nil
}

func (c *checker) stopAsset(at cell, asset Asset) {
	advice := "amounts are never converted, so correct the file or --asset"
	switch {
	case at.column.label:
	case at.column.meaning == columnAsset:
		advice += "; if the column gives the asset of each amount, pass " + c.flag(at.column) + "=asset"
	default: // in an asset column, a currency code would select the reserve asset
		advice += "; if the column gives the currency of each amount, pass " + c.flag(at.column) + "=currency"
	}
	c.stop(at, wouldBePaidIn+asset.Symbol, advice)
}

// wordCodes are the currency codes that are also common words, names or abbreviations.
var wordCodes = newWords("ALL, AMD, BAM, BOB, COP, CUP, GEL, MAD, MOP, PEN, PHP, RON, RUB, SOS, STD, TOP, TRY")

// isTender reports whether an upper-case text is unlikely to be anything but a currency.
func isTender(code string) bool {
	return currency.IsMoney(code) && !wordCodes.has(strings.ToLower(code))
}

// isAssetName reports whether text is an asset's symbol or a currency. It may send text to the node.
func (r *reader) isAssetName(text string) bool {
	is, known := r.isListedName(text)
	return is || !known && r.assets.exists(text)
}

// isListedName is like isAssetName, but keeps text private. Words such as Ron and all are not currencies.
func (r *reader) isListedName(text string) (is, known bool) {
	code := strings.ToUpper(text)
	switch {
	case (text == code || text == strings.ToLower(text) && !wordCodes.has(text)) && currency.IsCode(code), currencySigns[code] != nil:
		return true, true
	case !ledger.ValidSymbol(code):
		return false, true
	}
	return r.IsSymbol(code)
}

// codeEvidence is what an unknown column says about the assets.
type codeEvidence struct {
	mixed    bool // a cell names no asset or currency
	certain  bool // a cell cannot be anything else than a currency or an asset
	seen     map[string]bool
	first    []cell     // the first cell with each text
	unlisted []string   // the texts that may or may not be symbols
	others   []codeCell // the cells that may contradict their row
}

// A codeCell is a cell that may name an asset, and the asset in which its row is paid.
type codeCell struct {
	cell
	asset Asset
}

// unknown collects evidence from a column whose header is not in the table.
func (r *rowCheck) unknown(at cell) {
	r.freeText(at)
	r.otherPayee(at)
	if at.isPlaceholder() {
		return
	}
	e := &at.column.codes
	if r.assetStated {
		e = &at.column.statedCodes
	}
	r.classifyCode(e, at)
	if (!e.mixed || isTender(at.text) || at.mayNameAsset()) && r.row.Asset != (Asset{}) && at.text != r.row.Asset.Symbol {
		e.others = append(e.others, codeCell{at, r.row.Asset})
	}
}

func (r *reader) classifyCode(e *codeEvidence, at cell) {
	if e.mixed || e.seen[at.text] {
		return
	}
	isAddress := r.assets.isAddress(at.text)
	isName, known := r.isListedName(at.text)
	if e.mixed = !isAddress && !isName && known; e.mixed {
		return
	}
	if !known {
		e.unlisted = append(e.unlisted, at.text)
	}
	if e.seen == nil {
		e.seen = map[string]bool{}
	}
	e.seen[at.text], e.first = true, append(e.first, at)
	e.certain = e.certain || isAddress || isName && isTender(strings.ToUpper(at.text))
}

// concludeCodes checks a column of nothing but currencies and assets against --asset, and reports whether it stops the run.
func (c *checker) concludeCodes(column *checkedColumn) (stopped bool) {
	e, asset := column.codes, c.assets.fallback
	if e.mixed || !e.certain || asset == (Asset{}) || !c.areSymbols(e) {
		return false
	}
	for _, at := range e.first {
		if !c.fits(at.text, asset) {
			c.stopAsset(at, asset)
			stopped = true
		}
	}
	return stopped
}

// reportCodes reports the contradictions that do not reject a row. Among other text, only a currency code counts, unless the
// header suggests currencies. If the row states its asset, the cell is usually an invoice's original currency. A symbol such
// as CASH is usually a word. Both cause only a warning.
func (c *checker) reportCodes(e codeEvidence, assetStated bool) {
	onlyCodes := len(e.others) > 0 && !e.mixed && c.areSymbols(e)
	for _, at := range e.others {
		isCurrency := isTender(at.text) || at.mayNameAsset()
		if !onlyCodes && !isCurrency || c.assets.agrees(strings.ToUpper(at.text), at.asset) {
			continue
		}
		switch address, err := crypto.ParseAddress(at.text); {
		case err == nil && address == at.asset.Address:
		case isCurrency && !assetStated:
			c.doubt(at.cell, wouldBePaidIn+at.asset.Symbol)
		default:
			at.warn("but the row is paid in " + at.asset.Symbol)
		}
	}
}

// areSymbols reports whether a column's unlisted texts count as symbols. It asks the node only if the column certainly
// has a currency or an asset. Any other column may have personal data and can cause only a warning, so the form decides.
func (c *checker) areSymbols(e codeEvidence) bool {
	isSymbol := func(text string) bool { return text == strings.ToUpper(text) && text != strings.ToLower(text) }
	if e.certain {
		isSymbol = c.assets.exists
	}
	return !slices.ContainsFunc(e.unlisted, func(text string) bool { return !isSymbol(text) })
}
