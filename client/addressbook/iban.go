package addressbook

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"github.com/tallystick/tallystick/crypto"
)

// ibanShape matches a country code, two check digits and an account number. IBANs have 15 to 34 characters.
var ibanShape = regexp.MustCompile(`^[A-Z]{2}\d{2}[A-Z\d]{11,30}$`)

// compactIBAN returns text in upper case, without the spaces or hyphens of an IBAN's printed form.
func compactIBAN(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || r == '-' {
			return -1
		}
		return unicode.ToUpper(r)
	}, text)
}

// looksLikeIBAN distinguishes an IBAN, valid or not, from a name such as "AB12 Holdings Limited".
func looksLikeIBAN(text string) bool {
	const fewestDigits = 7
	digits := 0
	for _, r := range text {
		if unicode.IsDigit(r) {
			digits++
		}
	}
	return digits >= fewestDigits && ibanShape.MatchString(compactIBAN(text))
}

// CheckIBAN checks the shape and the check digits (ISO 7064 MOD 97-10) of an IBAN. It ignores case and spaces.
func CheckIBAN(text string) error {
	iban := compactIBAN(text)
	if !ibanShape.MatchString(iban) {
		return fmt.Errorf("%s is not an IBAN, which has a country code, two check digits and 11 to 30 more characters",
			crypto.Quote(text))
	}
	remainder := 0
	for _, c := range iban[4:] + iban[:4] {
		if c <= '9' {
			remainder = (remainder*10 + int(c-'0')) % 97
		} else {
			remainder = (remainder*100 + int(c-'A') + 10) % 97
		}
	}
	if remainder != 1 {
		return fmt.Errorf("IBAN %s does not match its check digits: look for a typing error", iban)
	}
	return nil
}

// ibanCountries lists the countries that issue IBANs, by the length of their IBANs.
var ibanCountries = map[int]string{
	15: "NO", 16: "BE", 18: "DK FI FK FO GL NL SD", 19: "MK SI", 20: "AT BA EE KZ LT LU MN XK", 21: "CH HR LI LV",
	22: "BG BH CR DE GB GE IE ME RS VA", 23: "AE GI IL IQ OM SO TL", 24: "AD CZ ES MD PK RO SA SE SK TN VG", 25: "LY PT ST",
	26: "IS TR", 27: "BI DJ FR GR IT MC MR SM", 28: "AL AZ BY CY DO GT HN HU LB NI PL SV", 29: "BR EG PS QA UA",
	30: "JO KW MU YE", 31: "MT SC", 32: "LC", 33: "RU",
}

// IsIssuedIBAN reports whether text has the country, length and check digits of an IBAN. Check digits alone also match
// every ISO 11649 creditor reference, and one in 97 order numbers.
func IsIssuedIBAN(text string) bool {
	if len(text) < 4 || text[0] < 'A' || text[3] < '0' || text[3] > '9' {
		return false
	}
	iban := compactIBAN(text)
	countries := ibanCountries[len(iban)]
	return countries != "" && strings.Contains(countries, iban[:2]) && CheckIBAN(iban) == nil
}
