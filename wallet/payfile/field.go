package payfile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// payee resolves the most specific of a row's identifiers: an address, an IBAN or a name. Of equally specific
// identifiers it uses the first. The others need not be in the address book, but must not identify another account.
func (r *reader) payee(identifiers ...string) (crypto.Address, error) {
	identifiers = slices.DeleteFunc(slices.Clone(identifiers), func(text string) bool { return text == "" })
	if len(identifiers) == 0 {
		return crypto.Address{}, errors.New("the payee is missing: add it, or delete the row if it is a total or a comment")
	}
	best := slices.MaxFunc(identifiers, func(a, b string) int { return int(addressbook.KindOf(a) - addressbook.KindOf(b)) })
	to, err := r.Book.Resolve(best)
	if err != nil {
		return crypto.Address{}, err
	}
	for _, text := range identifiers {
		if text == best {
			continue
		}
		accounts, err := r.accounts(text)
		if err != nil {
			return crypto.Address{}, err
		}
		if len(accounts) > 0 && !slices.Contains(accounts, to) {
			return crypto.Address{}, fmt.Errorf("%s and %s are different accounts: correct the payment or the address book",
				crypto.Quote(best), crypto.Quote(text))
		}
	}
	return to, nil
}

// checkIBANField checks a field that is meant for an IBAN. It may also be empty or contain an address.
func checkIBANField(text string) error {
	if text == "" || addressbook.KindOf(text) == addressbook.KindAddress {
		return nil
	}
	return addressbook.CheckIBAN(text)
}

// accounts returns the accounts that text is known to identify. It fails only for a malformed address.
func (r *reader) accounts(text string) ([]crypto.Address, error) {
	if addressbook.KindOf(text) != addressbook.KindAddress {
		return r.Book.Lookup(text), nil
	}
	address, err := r.Book.Resolve(text)
	return []crypto.Address{address}, err
}

// checkPayer returns an error if text identifies an account other than the paying account. known is false if
// text identifies no account.
func (r *reader) checkPayer(text string) (known bool, err error) {
	accounts, err := r.accounts(text)
	if err == nil && len(accounts) > 0 && !slices.Contains(accounts, r.Payer) {
		err = fmt.Errorf("the file pays from %s, which is not the paying account %s: pay from that account", crypto.Quote(text), r.Payer)
	}
	return len(accounts) > 0, err
}

// mangledReference matches what a spreadsheet saves in place of a value. Error values are translated, so they are
// matched by their shape. Ordinary references, such as #1042 and #INV-7, have digits or small letters.
var mangledReference = regexp.MustCompile(`^(` + strings.Join([]string{
	`\d([.,]\d+)?E\+\d\d+`,             // a long number
	`#{3,}`,                            // a column that is too narrow
	`#[¡¿]?\p{Lu}[\p{Lu}_/. -]*0?[!?]`, // #REF!, #DIV/0!, #¿NOMBRE?
	`#\p{Lu}[\p{Lu}_/.]+`,              // #N/A, #NV, #Н/Д
	`Err:5\d\d`,                        // LibreOffice
}, "|") + `)$`)

// checkReference applies the ledger's rules for a reference, and detects text that was damaged in an export.
func checkReference(reference string) error {
	forbidden := func(r rune) bool {
		return unicode.IsControl(r) || r >= 0x2028 && r <= 0x202e || r >= 0x2066 && r <= 0x2069
	}
	switch {
	case len(reference) > ledger.MaxReferenceBytes:
		return fmt.Errorf("reference %s has %d bytes, but the limit is %d: shorten it",
			crypto.Quote(reference), len(reference), ledger.MaxReferenceBytes)
	case strings.ContainsFunc(reference, forbidden):
		return fmt.Errorf("reference %q contains a line break or control character: remove it", reference)
	case strings.ContainsRune(reference, unicode.ReplacementChar):
		return fmt.Errorf("reference %q contains a character that was lost in a conversion: enter it again", reference)
	}
	return nil
}

// checkMangled returns an error if a spreadsheet seems to have replaced a reference.
func checkMangled(reference string) error {
	if strings.ContainsAny(reference, "+#:") && mangledReference.MatchString(reference) {
		return fmt.Errorf("a spreadsheet replaced the reference with %q: format the column as text, and enter it again "+
			"(if the text is intended, write it differently, for example without #)", reference)
	}
	return nil
}
