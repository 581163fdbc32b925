package web

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/explorer/query"
)

// AddressBook holds the operator's local labels for accounts. Its methods are called concurrently.
type AddressBook interface {
	// Name returns an account's label, if it has one.
	Name(crypto.Address) (string, bool)
	// Search returns every account that has the given name or IBAN, or else whose name contains the text.
	Search(text string) []crypto.Address
}

// showsLabels reports whether the response to r may depend on the address book. For any other request, the
// explorer behaves exactly as it does without a book.
func (s *site) showsLabels(r *http.Request) bool {
	return s.book != nil && s.maySeeNames != nil && s.maySeeNames(r)
}

// accountNamed returns the account that a user typed into a form: an address or, if the viewer may see the
// address book, an IBAN or part of a name. The error is a reason for invalidParam.
func (s *site) accountNamed(r *http.Request, text string) (crypto.Address, error) {
	address, err := pasted.Address(text)
	if err == nil || !s.showsLabels(r) {
		return address, err
	}
	switch found := s.book.Search(text); {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		first, _ := s.book.Name(found[0])
		second, _ := s.book.Name(found[1])
		return address, fmt.Errorf("%d accounts match, including “%s” and “%s”; enter more of the name, or an address", len(found), first, second)
	case addressbook.KindOf(text) == addressbook.KindAddress:
		return address, err
	}
	return address, errors.New("no name or IBAN in the address book matches")
}

// labelHits returns the accounts that have a name or an IBAN as search results, if the viewer may see them.
func (s *site) labelHits(r *http.Request, text string) (hits []query.Hit) {
	if !s.showsLabels(r) {
		return nil
	}
	for _, address := range s.book.Search(text) {
		name, _ := s.book.Name(address)
		// The score is below exactScore, so that a name never hides a payment whose reference or memo has the same text.
		hits = append(hits, query.Hit{Kind: "account", ID: address.String(), Label: address.String(), Note: "Local label: " + name, Score: rivalScore})
	}
	return hits[:min(len(hits), query.MaxHits)]
}

// labelledPages parses a second set of templates, for viewers of the address book. The public set has no access
// to the book, so no template can disclose a name by mistake.
func (s *site) labelledPages() pageSet {
	functions := s.functions()
	functions["label"] = func(account string) string {
		address, err := crypto.ParseAddress(account)
		if err != nil {
			return ""
		}
		name, _ := s.book.Name(address)
		return name
	}
	return parsePages(functions)
}
