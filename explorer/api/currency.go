package api

import (
	"regexp"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/explorer/query"
)

// currencies lists the codes of ISO 4217 by their number of decimals. Importers read a code that has no minor unit,
// such as XAU or XXX, as having no decimals.
var currencies = [...]string{
	0: `BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX UYI VND VUV XAF XAG XAU XBA XBB XBC XBD XDR XOF XPD XPF XPT XSU XTS
		XUA XXX`,
	2: `AED AFN ALL AMD ANG AOA ARS AUD AWG AZN BAM BBD BDT BGN BMD BND BOB BOV BRL BSD BTN BWP BYN BZD CAD CDF CHE CHF
		CHW CNY COP COU CRC CUP CVE CZK DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP GEL GHS GIP GMD GTQ GYD HKD HNL HTG HUF
		IDR ILS INR IRR JMD KES KGS KHR KPW KYD KZT LAK LBP LKR LRD LSL MAD MDL MGA MKD MMK MNT MOP MRU MUR MVR MWK MXN
		MXV MYR MZN NAD NGN NIO NOK NPR NZD PAB PEN PGK PHP PKR PLN QAR RON RSD RUB SAR SBD SCR SDG SEK SGD SHP SLE SOS
		SRD SSP STN SVC SYP SZL THB TJS TMT TOP TRY TTD TWD TZS UAH USD USN UYU UZS VED VES WST XCD XCG YER ZAR ZMW ZWG`,
	3: `BHD IQD JOD KWD LYD OMR TND`,
	4: `CLF UYW`,
}

// CurrencyDecimals returns the number of decimals of an ISO 4217 currency, or -1 if code is not such a currency.
func CurrencyDecimals(code string) int {
	return slices.IndexFunc(currencies[:], func(codes string) bool { return slices.Contains(strings.Fields(codes), code) })
}

var threeLetters = regexp.MustCompile(`^[A-Z]{3}$`)

// defaultCurrency returns the reserve asset's symbol for a deposit asset, if only that symbol is an ISO 4217 code.
// Otherwise it returns the asset's symbol if that has the form of a currency code, or else the code for no currency.
func defaultCurrency(a *query.Asset) string {
	switch {
	case a.Deposit != nil && CurrencyDecimals(a.Symbol) < 0 && CurrencyDecimals(a.Deposit.ReserveAsset.Symbol) >= 0:
		return a.Deposit.ReserveAsset.Symbol
	case threeLetters.MatchString(a.Symbol):
		return a.Symbol
	}
	return "XXX"
}
