// Package addressbook maps names and IBANs to ledger addresses, and addresses to names.
//
// An address book is a local CSV file with the columns address, name and, optionally, iban. Nothing in it is sent
// to the ledger. Names match regardless of case and spacing, but never approximately. Several accounts can share a
// name, which then cannot identify a payee. An account with several IBANs has one row for each IBAN.
package addressbook

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/internal/csvfile"
)

// Book is an address book. It is immutable and safe for concurrent use. A nil *Book is empty.
type Book struct {
	names   map[crypto.Address]string
	byName  map[string][]crypto.Address // keyed by foldName
	byIBAN  map[string]crypto.Address   // keyed by compactIBAN
	hasIBAN map[crypto.Address]bool
}

var columns = []csvfile.Column{
	AddressColumn,
	{Name: "name", Required: true, Synonyms: []string{"label", "payee", "payee name", "account name", "full name", "company",
		"customer", "supplier", "vendor", "beneficiary", "nom", "nombre", "naam"}},
	{Name: "iban", Synonyms: []string{"iban number", "iban no", "payee iban"}},
}

// Load reads the address book at path, to display its names. If any row is invalid, the error lists every invalid row
// with its line.
func Load(path string) (*Book, error) {
	table, err := csvfile.Read(path, columns, csvfile.Mapping{})
	if err != nil {
		return nil, fmt.Errorf("address book: %w", err)
	}
	return newBook(path, table)
}

// LoadPayees is like Load, for a book that decides who is paid. It also rejects an unread column of other addresses.
func LoadPayees(path string, mapping csvfile.Mapping) (*Book, error) {
	table, err := csvfile.Read(path, columns, mapping)
	if err != nil {
		return nil, fmt.Errorf("address book: %w", err)
	}
	table.Problems = append(table.Problems, OtherAddresses(table)...)
	return newBook(path, table)
}

func newBook(path string, table *csvfile.Table) (*Book, error) {
	b := &Book{map[crypto.Address]string{}, map[string][]crypto.Address{}, map[string]crypto.Address{}, map[crypto.Address]bool{}}
	problems := table.Problems
	for _, row := range table.Rows {
		if err := b.add(row.Cells[0], row.Cells[1], row.Cells[2]); err != nil {
			problems = append(problems, csvfile.Problem{Line: row.Line, Cause: err.Error()})
		}
	}
	if len(problems) == 0 {
		return b, nil
	}
	csvfile.SortProblems(problems)
	var list strings.Builder
	for _, p := range problems {
		list.WriteString("\n  " + p.String())
	}
	return nil, fmt.Errorf("address book %s has invalid rows:%s", path, list.String())
}

func (b *Book) add(addressText, name, iban string) error {
	address, err := parseAddress(addressText)
	if err != nil {
		return err
	}
	name = strings.Join(strings.Fields(name), " ")
	if err := checkName(name); err != nil {
		return err
	}
	switch earlier, known := b.names[address]; {
	case !known:
		b.names[address] = name
		b.byName[foldName(name)] = append(b.byName[foldName(name)], address)
	case foldName(earlier) != foldName(name):
		return fmt.Errorf("an earlier row gives %s the name %q: an address can have only one name", address, earlier)
	}
	if iban == "" {
		return nil
	}
	if err := CheckIBAN(iban); err != nil {
		return err
	}
	if earlier, known := b.byIBAN[compactIBAN(iban)]; known && earlier != address {
		return fmt.Errorf("an earlier row gives IBAN %s to %s: an IBAN can have only one address", compactIBAN(iban), earlier)
	}
	b.byIBAN[compactIBAN(iban)], b.hasIBAN[address] = address, true
	return nil
}

// maxNameLength is the number of characters in an ISO 20022 party name.
const maxNameLength = 140

func checkName(name string) error {
	switch {
	case name == "":
		return errors.New("the name is empty")
	case len([]rune(name)) > maxNameLength:
		return fmt.Errorf("the name is longer than %d characters", maxNameLength)
	case strings.ContainsFunc(name, func(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Bidi_Control) }):
		return fmt.Errorf("name %q contains a control character: remove it", name)
	case KindOf(name) != KindName:
		return fmt.Errorf("name %s looks like an address or an IBAN: check the order of the columns", crypto.Quote(name))
	}
	return nil
}

func foldName(name string) string {
	return norm.NFC.String(strings.ToLower(strings.Join(strings.Fields(name), " ")))
}

// Kind is a way to identify an account. A higher kind is more specific.
type Kind int

// These are the kinds of identifier.
const (
	KindName Kind = iota
	KindIBAN
	KindAddress
)

// bareDigits is the fewest hexadecimal digits that addressLike accepts without 0x.
const bareDigits = 38

var (
	addressLike = regexp.MustCompile(`^(0x[0-9a-fA-F]{4}|0x\S{20}|[0-9a-fA-F]{38,}$)`)
	scientific  = regexp.MustCompile(`^\d([.,]\d+)?[eE]\+\d+$`)
)

// KindOf classifies text by its shape. A mistyped address or IBAN keeps its kind, so it is never used as a name.
func KindOf(text string) Kind {
	if len(text) < bareDigits && !strings.ContainsAny(text, "0123456789") { // most names need no pattern
		return KindName
	}
	switch bare, complete := pasted.Find(text); {
	case complete, addressLike.MatchString(bare), strings.Contains(text, "+") && scientific.MatchString(text):
		return KindAddress
	case looksLikeIBAN(text):
		return KindIBAN
	}
	return KindName
}

func parseAddress(text string) (crypto.Address, error) {
	address, err := pasted.Address(text)
	switch {
	case text == "":
		return address, errors.New("the address is empty")
	case err != nil && scientific.MatchString(text):
		return address, fmt.Errorf("a spreadsheet turned the address into the number %s: format the column as text, "+
			"and enter the address again", crypto.Quote(text))
	case err != nil:
		return address, fmt.Errorf("%w: copy the address again from its source", err)
	case address.IsZero():
		return address, errors.New("the zero address is not an account")
	}
	return address, nil
}

// Name returns the name of an account, if the book has one.
func (b *Book) Name(address crypto.Address) (string, bool) {
	if b == nil {
		return "", false
	}
	name, ok := b.names[address]
	return name, ok
}

// HasIBAN reports whether the book has an IBAN for an account.
func (b *Book) HasIBAN(address crypto.Address) bool { return b != nil && b.hasIBAN[address] }

// Lookup returns the accounts that have the given IBAN or name, in the order of the file.
func (b *Book) Lookup(text string) []crypto.Address {
	if b == nil {
		return nil
	}
	if address, ok := b.byIBAN[compactIBAN(text)]; ok {
		return []crypto.Address{address}
	}
	return slices.Clone(b.byName[foldName(text)])
}

// Resolve returns the account that text identifies. An address need not be in the book. An IBAN or a name must
// belong to exactly one account in the book.
func (b *Book) Resolve(text string) (crypto.Address, error) {
	text = csvfile.Trim(text)
	what := "name"
	switch KindOf(text) {
	case KindAddress:
		return parseAddress(text)
	case KindIBAN:
		if err := CheckIBAN(text); err != nil {
			return crypto.Address{}, err
		}
		what = "IBAN"
	}
	switch found := b.Lookup(text); {
	case b == nil:
		return crypto.Address{}, fmt.Errorf("%s is not an address: to use names and IBANs, pass --address-book", crypto.Quote(text))
	case len(found) == 0:
		return crypto.Address{}, fmt.Errorf("%s %s is not in the address book: correct it or add it", what, crypto.Quote(text))
	case len(found) > 1:
		return crypto.Address{}, fmt.Errorf("the address book has %d accounts named %s, including %s and %s: use an address or an IBAN",
			len(found), crypto.Quote(text), found[0], found[1])
	default:
		return found[0], nil
	}
}
