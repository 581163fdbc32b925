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
