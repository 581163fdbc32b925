package payfile

import (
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

var errNoAsset = errors.New("no asset is named: pass --asset, or fill in an asset column")

// assets resolves the assets and currencies that a file names.
type assets struct {
	find    func(name string) (Asset, error)
	cache   map[string]Asset // the zero Asset if the network has none
	unknown int              // the number of zero entries in cache
	failure error            // set when the read must be aborted

	fallback                Asset            // --asset, or the zero Asset
	usedFallback, usedOther bool             // whether any row has the fallback, or another asset
	units                   map[Asset]string // the currency that the file uses for an asset whose symbol names none
	missing                 int              // the number of rows without an asset
	notes                   []string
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

// resolve returns a row's asset. name is the asset or currency in the row, and can be empty. A currency that is not the
// symbol of an asset is paid in the asset given by --asset, unless the two contradict each other.
func (a *assets) resolve(name string) (Asset, error) {
	asset, ok := a.lookup(name)
	switch hasFallback := a.fallback != (Asset{}); {
	case ok:
	case name == "" && !hasFallback:
		a.missing++
		return Asset{}, errNoAsset
	case name == "", hasFallback && a.checkUnit(name, a.fallback) == nil:
		asset = a.fallback
	case currency.IsCode(name) && !hasFallback:
		return Asset{}, fmt.Errorf("the network has no asset %s: if another asset represents this currency, pass --asset", name)
	case currency.IsCode(name):
		return Asset{}, a.checkUnit(name, a.fallback)
	default:
		return Asset{}, fmt.Errorf("the network has no asset %s: `tally asset list` shows the assets", crypto.Quote(name))
	}
	a.usedFallback = a.usedFallback || asset == a.fallback
	a.usedOther = a.usedOther || asset != a.fallback
	return asset, nil
}

// resolveCurrency is like resolve, for formats that can name only currencies. --asset can then choose between
// several assets in the same currency.
func (a *assets) resolveCurrency(code string) (Asset, error) {
	if namesCurrency(a.fallback.Symbol, code) {
		return a.resolve("")
	}
	return a.resolve(code)
}

// named returns the asset or currency that the unit of an amount names, or "".
func (a *assets) named(unit string) string {
	code := unitCode(strings.ToUpper(unit))
	if _, exists := a.lookup(code); exists || currency.IsCode(code) {
		return code
	}
	return ""
}

// checkDefaultUsed returns an error if --asset applies to no row, which suggests the wrong file or the wrong flag.
func (a *assets) checkDefaultUsed() error {
	if a.fallback != (Asset{}) && a.usedOther && !a.usedFallback {
		return fmt.Errorf("--asset is %s, but the file names a different asset for every payment: omit the flag to pay what the file says", a.fallback.Symbol)
	}
	return nil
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
	case len(symbol) >= 3 && (currency.IsCode(symbol[:3]) || currency.IsCode(symbol[len(symbol)-3:])), isAsset(code), slices.ContainsFunc(currencySigns[code], isAsset):
		return fmt.Errorf("the amount is in %s, but the asset is %s: amounts are never converted", unit, symbol)
	}
	a.units[asset] = unitCode(code)
	a.notes = append(a.notes, fmt.Sprintf("Amounts in %s are paid in %s, one for one.", unit, symbol))
	return nil
}

// agrees reports whether an upper-case symbol, currency code or sign is known to mean asset.
func (a *assets) agrees(code string, asset Asset) bool {
	inSymbol := func(code string) bool { return namesCurrency(asset.Symbol, code) }
	return code == asset.Symbol || inSymbol(code) || slices.ContainsFunc(currencySigns[code], inSymbol) || a.units[asset] == unitCode(code)
}

// unitCode replaces a sign that has only one meaning with its currency code.
func unitCode(unit string) string {
	if codes := currencySigns[unit]; len(codes) == 1 {
		return codes[0]
	}
	return unit
}

// namesCurrency reports whether a symbol starts or ends with a currency code, as EURC and TEUR do.
func namesCurrency(symbol, code string) bool {
	return (strings.HasPrefix(symbol, code) || strings.HasSuffix(symbol, code)) && currency.IsCode(code)
}
