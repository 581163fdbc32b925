// Package currency has the codes of ISO 4217, and defines which currency an asset is in.
//
// The ledger records no currencies. An asset's symbol names its currency, and a deposit asset is money in the currency of
// its reserve asset. Payment files, searches and statements all use this definition.
package currency

import (
	"slices"
	"strings"
)

// byDecimals lists the codes in use by their number of decimals. Importers read a code that has no minor unit, such as XAU
// or XXX, as having no decimals. A code stays here after its withdrawal, so that an asset's statements do not change.
var byDecimals = [...]string{
	0: `BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX UYI VND VUV XAF XAG XAU XBA XBB XBC XBD XDR XOF XPD XPF XPT XSU XTS
		XUA XXX`,
	2: `AED AFN ALL AMD ANG AOA ARS AUD AWG AZN BAM BBD BDT BGN BMD BND BOB BOV BRL BSD BTN BWP BYN BZD CAD CDF CHE CHF
		CHW CNY COP COU CRC CUP CVE CZK DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP GEL GHS GIP GMD GTQ GYD HKD HNL HTG HUF
		IDR ILS INR IRR JMD KES KGS KHR KPW KYD KZT LAK LBP LKR LRD LSL MAD MDL MGA MKD MMK MNT MOP MRU MUR MVR MWK MXN
		MXV MYR MZN NAD NGN NIO NOK NPR NZD PAB PEN PGK PHP PKR PLN QAR RON RSD RUB SAR SBD SCR SDG SEK SGD SHP SLE SOS
		SRD SSP STN SVC SYP SZL THB TJS TMT TOP TRY TTD TWD TZS UAH USD USN UYU UZS VED VES WST XAD XCD XCG YER ZAR ZMW
		ZWG`,
	3: `BHD IQD JOD KWD LYD OMR TND`,
	4: `CLF UYW`,
}

const (
	// notMoney lists the codes in byDecimals that denote metals, units of account or no currency.
	notMoney = `BOV CHE CHW CLF COU MXV USN UYI UYW XAD XAG XAU XBA XBB XBC XBD XDR XPD XPT XSU XTS XUA XXX`
	// recent lists the withdrawn codes that accounting software may still use, and the unofficial code of the offshore yuan.
	recent = `BYR CNH CUC HRK MRO SLL STD VEF ZWL`
	// historic lists the other withdrawn codes, as in Unicode's CLDR.
	historic = `ADP AFA ALK AOK AON AOR ARA ARL ARM ARP ATS AZM BAD BAN BEC BEF BEL BGL BGM BGO BOL BOP BRB BRC BRE BRN BRR
		BRZ BUK BYB CLE CNX CSD CSK CYP DDM DEM ECS ECV EEK ESA ESB ESP FIM FRF GEK GHC GNS GQE GRD GWE GWP HRD IEP ILP
		ILR ISJ ITL KRH KRO LTL LTT LUC LUF LUL LVL LVR MAF MCF MDC MGF MKN MLF MTL MTP MVP MXP MZE MZM NIC NLG PEI PES
		PLZ PTE RHD ROL RUR SDD SDP SIT SKK SRG SUR TJR TMM TPE TRL UAK UGS USS UYP VEB VNN XEU XFO XFU XRE YDD YUD YUM
		YUN YUR ZAL ZMK ZRN ZRZ ZWD ZWR`
)

const codeLength = 3

type entry struct {
	decimals int // -1 if the code is not in byDecimals
	money    bool
}

var table = newTable()

func newTable() map[string]entry {
	t := map[string]entry{}
	for decimals, codes := range byDecimals {
		for code := range strings.FieldsSeq(codes) {
			t[code] = entry{decimals, !strings.Contains(notMoney, code)}
		}
	}
	for code := range strings.FieldsSeq(recent + " " + historic) {
		t[code] = entry{-1, strings.Contains(recent, code)}
	}
	return t
}

// IsCode reports whether text is a current or withdrawn code, in any case.
func IsCode(text string) bool {
	if len(text) != codeLength {
		return false
	}
	_, listed := table[strings.ToUpper(text)]
	return listed
}

// IsMoney reports whether an upper-case code is that of a currency in which bills are written, or recently were.
func IsMoney(code string) bool { return table[code].money }

// Decimals returns the number of decimals of an upper-case code, or -1 if the code is not in use.
func Decimals(code string) int {
	if e, listed := table[code]; listed {
		return e.decimals
	}
	return -1
}

// Codes returns the currencies that an asset can be in. reserveSymbol is empty unless the asset is a deposit asset.
//
// A symbol names the codes with which it starts or ends, as EUR, EURC and TEUR do. A deposit asset's own symbol counts
// only if that of its reserve asset names no currency.
func Codes(symbol, reserveSymbol string) []string {
	for _, s := range [...]string{reserveSymbol, symbol} {
		if len(s) < codeLength {
			continue
		}
		ends := slices.Compact([]string{s[:codeLength], s[len(s)-codeLength:]})
		if codes := slices.DeleteFunc(ends, func(end string) bool { return !IsCode(end) }); len(codes) > 0 {
			return codes
		}
	}
	return nil
}

// Exact returns the one of Codes that is a whole symbol and is in use, or "" if there is none.
func Exact(symbol, reserveSymbol string) string {
	for _, code := range Codes(symbol, reserveSymbol) {
		if (code == symbol || code == reserveSymbol) && Decimals(code) >= 0 {
			return code
		}
	}
	return ""
}
