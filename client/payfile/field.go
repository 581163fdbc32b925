package payfile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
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

var mangledReference = regexp.MustCompile(`^(\d([.,]\d+)?E\+\d\d+|#(N/A|REF!|VALUE!|NAME\?|DIV/0!|NUM!)|#{3,})$`)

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
	case mangledReference.MatchString(reference):
		return fmt.Errorf("a spreadsheet replaced the reference with %q: format the column as text, and enter it again", reference)
	}
	return nil
}

// Layouts of execution dates. A time that has no zone is local, and the zone of a date is ignored.
var (
	isoDates = []string{time.DateOnly, time.DateOnly + "Z07:00", "2006-01-02T15:04:05", time.RFC3339}
	csvDates = slices.Concat(isoDates, []string{time.DateTime, "2006-01-02 15:04", "2006/1/2", "20060102", "2.1.2006", "2.1.06",
		"2/1/2006", "1/2/2006", "2/1/06", "1/2/06", "2-1-2006", "1-2-2006", "2 Jan 2006", "2-Jan-2006", "2-Jan-06", "Jan 2, 2006",
		"2 January 2006", "January 2, 2006", "2006.1.2", "2.1.2006 15:04", "2.1.2006 15:04:05", "2/1/2006 15:04", "1/2/2006 15:04",
		"2/1/2006 15:04:05", "1/2/2006 15:04:05", "1/2/2006 3:04 PM", "1/2/2006 3:04:05 PM"})
)

// dateOf tries every layout. It reports whether one gives a date that has come, and returns a date in the future, or zero.
func (r *reader) dateOf(text string, layouts []string) (past bool, future time.Time) {
	for _, layout := range layouts {
		at, err := time.ParseInLocation(layout, text, r.Today.Location())
		if err != nil {
			continue
		}
		if !strings.Contains(layout, "15") {
			at = time.Date(at.Year(), at.Month(), at.Day(), 0, 0, 0, 0, r.Today.Location())
		}
		if past = past || !at.After(r.Today); at.After(r.Today) {
			future = at
		}
	}
	return past, future
}

// checkDate returns an error if text is not a date, or if any layout that matches it gives a date in the future.
func (r *reader) checkDate(text string, layouts []string) error {
	past, at := r.dateOf(text, layouts)
	future := !at.IsZero()
	switch {
	case past && future:
		return fmt.Errorf("execution date %q is ambiguous, and may be in the future: write it as year-month-day", text)
	case future:
		return fmt.Errorf("execution date %s is in the future, but payments are made immediately: run the command on that date", text)
	case !past:
		return fmt.Errorf("execution date %s is not a date: write it like %s", crypto.Quote(text), r.Today.Format(time.DateOnly))
	}
	return nil
}
