package approvals

import (
	"bytes"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// amountQuery matches an amount as pages and invoices write it, such as 1234.5, $1,234.50 or 1,234.50 usd.
var amountQuery = regexp.MustCompile(`^\p{Sc}? ?((?:\d+|\d{1,3}(?:,\d{3})+)(?:\.\d+)?)(?: [a-z]\w*)?$`)

// search finds drafts by a payee, a reference, the amount of a row or a total, or the draft's ID, author or file name.
type search struct {
	page    *page
	text    string // in lower case
	decimal string // the text as a plain number; empty if it is none
	lower   []byte // the buffer of the method in

	// Drafts can have millions of rows in all, so each payee and asset is examined once.
	payees  map[crypto.Address]bool
	amounts map[crypto.Address]ledger.Amount // by asset; zero if the asset has no such amount
}

func (p *page) newSearch(query string) *search {
	s := &search{page: p, text: strings.ToLower(query), payees: map[crypto.Address]bool{}, amounts: map[crypto.Address]ledger.Amount{}}
	if m := amountQuery.FindStringSubmatch(s.text); m != nil {
		s.decimal = strings.ReplaceAll(m[1], ",", "")
	}
	return s
}

func (s *search) in(text string) bool {
	s.lower = s.lower[:0]
	for _, r := range text {
		s.lower = utf8.AppendRune(s.lower, unicode.ToLower(r))
	}
	return bytes.Contains(s.lower, []byte(s.text))
}

func (s *search) matches(d draft) bool {
	if s.text == shortID(d.ID) || s.text == d.ID.String() || s.in(d.CreatedBy) || d.Upload != nil && s.in(d.Upload.Name) {
		return true
	}
	if isCancellation(&d.File.Body) {
		return false
	}
	totals := map[crypto.Address]ledger.Amount{}
	for _, leg := range describe.Outflows(d.File.Body.Op) {
		if s.isPayee(leg.To) || s.in(leg.Reference) || s.isAmount(leg.Asset, leg.Amount) {
			return true
		}
		if s.decimal != "" {
			totals[leg.Asset], _ = totals[leg.Asset].Add(leg.Amount)
		}
	}
	for asset, total := range totals {
		if s.isAmount(asset, total) {
			return true
		}
	}
	return false
}

func (s *search) isPayee(address crypto.Address) bool {
	is, known := s.payees[address]
	if !known {
		is = s.in(s.page.Account(address)) || strings.HasPrefix(s.text, "0x") && s.in(address.String())
		s.payees[address] = is
	}
	return is
}

func (s *search) isAmount(asset crypto.Address, amount ledger.Amount) bool {
	if s.decimal == "" {
		return false
	}
	wanted, known := s.amounts[asset]
	if !known {
		if name, ok := s.page.Asset(asset); ok {
			wanted, _ = client.ParseDecimal(s.decimal, name.Decimals)
		}
		s.amounts[asset] = wanted
	}
	return !wanted.IsZero() && wanted == amount
}
