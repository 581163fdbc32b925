package payfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/currency"
	"github.com/tallystick/tallystick/ledger"
)

// maxUnknownAssets limits the requests that a column with the wrong content can cause.
const maxUnknownAssets = 100

var (
	errNoAsset    = errors.New("no asset is named: pass --asset, or fill in an asset column")
	errNoCurrency = errors.New("no currency is named, and --asset has several assets: fill in a currency column")
)

// assets resolves the assets and currencies that a file names.
type assets struct {
	find    func(name string) (Asset, error)
	cache   map[string]Asset // the zero Asset if the network has none
	unknown int              // the number of zero entries in cache
	failure error            // set when the read must be aborted

	selected  []Asset // --asset, of which no two are in the same currency
	fallback  Asset   // the only selected asset, or the zero Asset
	onlyCodes bool    // every row has a currency code in the currency column, and nothing in the asset column

	usedSelected bool             // a row has a selected asset
	other        Asset            // the first asset of a row that is not selected
	byCurrency   []Asset          // see File.ByCurrency
	displaced    []displacement   // see resolveCurrencyCell
	units        map[Asset]string // the currency that the file uses for an asset whose symbol names none
	missing      int              // the number of rows without an asset
	notes        []string
}

// selectAssets applies --asset.
func (a *assets) selectAssets(names []string) error {
	for _, name := range names {
		asset, err := a.find(name)
		if err != nil {
			return fmt.Errorf("--asset: %w", err)
		}
		if slices.Contains(a.selected, asset) {
			continue
		}
		for _, other := range a.selected {
			if asset.currencies() == nil || other.currencies() == nil || slices.ContainsFunc(asset.currencies(), other.Denotes) {
				return fmt.Errorf("--asset has both %s and %s, which a currency code cannot tell apart: keep one, "+
					"or name each row's asset in an asset column", other.Symbol, asset.Symbol)
			}
		}
		a.selected = append(a.selected, asset)
	}
	if len(a.selected) == 1 {
		a.fallback = a.selected[0]
	}
	return nil
}

// lookup returns the asset with the given symbol or address.
func (a *assets) lookup(name string) (asset Asset, ok bool) {
	if asset, cached := a.cache[name]; cached || name == "" {
		return asset, asset != Asset{}
	}
	if address, err := crypto.ParseAddress(name); err == nil {
		name = address.String()
	} else if name = strings.ToUpper(name); !ledger.ValidSymbol(name) {
		return Asset{}, false
	}
	asset, cached := a.cache[name]
	if !cached && a.failure == nil {
		found, err := a.find(name)
		switch {
		case err == nil:
			asset = found
		case !errors.Is(err, ErrUnknownAsset):
			a.failure = fmt.Errorf("look up asset %s: %w", name, err)
		default:
			if a.unknown++; a.unknown > maxUnknownAssets {
				a.failure = fmt.Errorf("the file names more than %d unknown assets: check the asset column", maxUnknownAssets)
			}
		}
		a.cache[name] = asset
	}
	return asset, asset != Asset{}
}

// isAddress reports whether text is the address of an asset. Other text is not sent to the node.
func (a *assets) isAddress(text string) bool {
	_, err := crypto.ParseAddress(text)
	return err == nil && a.exists(text)
}

// exists asks the node whether text is the address or symbol of an asset.
func (a *assets) exists(text string) bool {
	unknown := a.unknown
	_, exists := a.lookup(text)
	a.unknown = unknown // the file does not claim that this is an asset
	return exists
}

// resolveAsset returns the asset for a cell of the asset column. A cell that is no asset can still be a currency.
func (a *assets) resolveAsset(name string) (Asset, error) {
	if asset, exists := a.lookup(name); exists {
		return a.use(asset), nil
	}
	return a.resolveCurrency(name)
}

// A displacement is an asset that rows have because its symbol is their currency, although another is selected for that currency.
type displacement struct{ asset, selected Asset }

// resolveCurrencyCell returns the asset for a cell of the currency column. Unless that column has only codes, it may list
// assets, such as EUR and EURC. The cell EUR then gives way only to a selected deposit asset whose reserve asset it is.
// Only a resumed run may pay a displacement, because editing another row would change the asset.
func (a *assets) resolveCurrencyCell(name string) (Asset, error) {
	asset, exists := a.lookup(name)
	i := slices.IndexFunc(a.selected, func(selected Asset) bool { return selected.Denotes(asset.Symbol) && selected.Money() != asset.Money() })
	if !exists || a.onlyCodes || i < 0 {
		return a.resolveCurrency(name)
	}
	if d := (displacement{asset, a.selected[i]}); strings.EqualFold(name, asset.Symbol) && !slices.Contains(a.displaced, d) {
		a.displaced = append(a.displaced, d)
	}
	return a.use(asset), nil
}

// resolveCurrency returns the asset for a row's currency, which can be empty. That is the selected asset in the currency, or
// else the asset with that symbol, or else the only selected asset unless the two contradict each other.
func (a *assets) resolveCurrency(name string) (Asset, error) {
	code, hasFallback := unitCode(strings.ToUpper(name)), a.fallback != Asset{}
	if i := slices.IndexFunc(a.selected, func(selected Asset) bool { return selected.Denotes(code) }); i >= 0 {
		return a.use(a.selected[i]), nil
	}
	if currency.IsCode(code) {
		name = code
	}
	switch asset, exists := a.lookup(name); {
	case exists && currency.IsCode(code) && !asset.Denotes(code):
		return Asset{}, fmt.Errorf("the amount is in %s, but the asset with that symbol is a deposit of %s: "+
			"if the file means that asset, name it in an asset column", code, asset.ReserveSymbol)
	case exists:
		if mayBeCurrency := currency.IsCode(code) || code == asset.Symbol && asset.Reserve.IsZero(); mayBeCurrency && !slices.Contains(a.byCurrency, asset) {
			a.byCurrency = append(a.byCurrency, asset)
		}
		return a.use(asset), nil
	case name == "" && !hasFallback:
		a.missing++
		return Asset{}, a.missingError()
	case hasFallback && a.checkUnit(name, a.fallback) == nil:
		return a.use(a.fallback), nil
	case currency.IsCode(name) && !hasFallback:
		return Asset{}, fmt.Errorf("the network has no asset %s: if another asset represents this currency, pass --asset", name)
	case currency.IsCode(name):
		return Asset{}, a.checkUnit(name, a.fallback)
	}
	return Asset{}, fmt.Errorf("the network has no asset %s: `tally asset list` shows the assets", crypto.Quote(name))
}

// use records that a row is paid in an asset, and returns the asset.
func (a *assets) use(asset Asset) Asset {
	if slices.Contains(a.selected, asset) {
		a.usedSelected = true
	} else {
		a.other = cmp.Or(a.other, asset)
	}
	return asset
}

// missingError returns the problem of a row that names no asset or currency.
func (a *assets) missingError() error {
	if len(a.selected) > 1 {
		return errNoCurrency
	}
	return errNoAsset
}

// named returns the asset or currency that the unit of an amount names, or "".
func (a *assets) named(unit string) string {
	code := unitCode(strings.ToUpper(unit))
	if _, exists := a.lookup(code); exists || currency.IsCode(code) {
		return code
	}
	return ""
}

// checkSelectedUsed returns an error if --asset applies to no row, which suggests the wrong file or the wrong flag.
func (a *assets) checkSelectedUsed() error {
	if len(a.selected) == 0 || a.usedSelected || a.other == (Asset{}) {
		return nil
	}
	var symbols []string
	advice := "correct the file or --asset"
	for _, selected := range a.selected {
		if symbols = append(symbols, selected.Symbol); selected.Denotes(a.other.Symbol) {
			advice += "; if the asset column has currencies, pass --column HEADER=currency"
		}
	}
	return fmt.Errorf("--asset is %s, but the file names a different asset for every payment, such as %s: %s",
		strings.Join(symbols, " and "), a.other.Symbol, advice)
}

// currencySigns lists the currencies that each common sign can mean.
var currencySigns = map[string][]string{
	"€": {"EUR"}, "£": {"GBP"}, "¥": {"JPY", "CNY"}, "₹": {"INR"}, "US$": {"USD"}, "R$": {"BRL"},
	"$": {"USD", "CAD", "AUD", "NZD", "SGD", "HKD", "MXN"},
}

// checkUnit returns an error unless an amount in the given unit, a currency code or sign, can be paid in asset.
// An asset whose symbol names no currency, such as CASH, can stand for one currency in each file, unless that currency
// is an asset too.
func (a *assets) checkUnit(unit string, asset Asset) error {
	code, symbol := strings.ToUpper(unit), asset.Symbol
	isAsset := func(code string) bool { _, exists := a.lookup(code); return exists }
	switch {
	case code == "", a.agrees(code, asset):
		return nil
	case !currency.IsCode(code) && currencySigns[code] == nil:
		return fmt.Errorf("%s is not a currency: write plain amounts of %s", crypto.Quote(unit), symbol)
	case a.units[asset] != "":
		return fmt.Errorf("the file uses both %s and %s for the asset %s: amounts are never converted", a.units[asset], unit, symbol)
	case asset.currencies() != nil, isAsset(code), slices.ContainsFunc(currencySigns[code], isAsset):
		return fmt.Errorf("the amount is in %s, but the asset is %s: amounts are never converted", unit, symbol)
	}
	a.units[asset] = unitCode(code)
	a.notes = append(a.notes, fmt.Sprintf("Amounts in %s are paid in %s, one for one.", unit, symbol))
	return nil
}

// agrees reports whether an upper-case symbol, currency code or sign is known to mean asset.
func (a *assets) agrees(code string, asset Asset) bool {
	return code == asset.Symbol || asset.Denotes(code) || slices.ContainsFunc(currencySigns[code], asset.Denotes) || a.units[asset] == unitCode(code)
}

// unitCode replaces a sign that has only one meaning with its currency code.
func unitCode(unit string) string {
	if codes := currencySigns[unit]; len(codes) == 1 {
		return codes[0]
	}
	return unit
}
