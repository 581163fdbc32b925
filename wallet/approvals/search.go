package approvals

import (
	"bytes"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/currency"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

const maxSearchWords = 10 // a longer text is searched for as one phrase

var (
	// amountWord matches an amount as pages and invoices write it, such as 1234.5, $1,234.50, usd1234 or 1234usd.
	amountWord   = regexp.MustCompile(`^(\p{Sc}|[a-z]*)((?:\d+|\d{1,3}(?:,\d{3})+)(?:\.\d+)?)(\p{Sc}|[a-z]*)$`)
	currencySign = regexp.MustCompile(`^\p{Sc}$`)

	errAmountsUnsearched = reject(http.StatusBadGateway,
		"some amounts could not be searched, because the service could not read their asset from the network")
)

// search finds the drafts that match every word of a text. A word matches either the draft, by its ID, author, file name
// or a total, or a row, by its payee, reference or amount. All words of the second kind must match the same row.
type search struct {
	page      *page
	words     []*word
	hasAmount bool   // a word is an amount, so another can be an asset's symbol
	lower     []byte // the buffer of the method in
}

// word is a part of a search.
type word struct {
	text    string // in lower case
	decimal string // the text as a plain number; empty if it is none
	symbol  string // the letters that adjoin the number, unless they are a currency

	// Drafts can have millions of rows in all, so each payee and asset is examined once.
	payees  map[crypto.Address]bool
	amounts map[crypto.Address]ledger.Amount // by asset; zero if the asset has no such amount
}

func (p *page) newSearch(query string) *search {
	s, texts := &search{page: p}, strings.Fields(strings.ToLower(query))
	if len(texts) > maxSearchWords {
		texts = []string{strings.ToLower(query)}
	}
	for _, text := range texts {
		w := &word{text: text, payees: map[crypto.Address]bool{}, amounts: map[crypto.Address]ledger.Amount{}}
		if m := amountWord.FindStringSubmatch(text); m != nil {
			w.decimal = strings.ReplaceAll(m[2], ",", "")
			if unit := m[1] + m[3]; !isCurrency(unit) {
				w.symbol = unit
			}
			s.hasAmount = true
		}
		s.words = append(s.words, w)
	}
	if s.hasAmount {
		s.words = slices.DeleteFunc(s.words, func(w *word) bool { return isCurrency(w.text) })
	}
	return s
}

// isCurrency reports whether a text is a currency's sign or ISO 4217 code.
func isCurrency(text string) bool {
	return currency.IsCode(text) || currencySign.MatchString(text)
}

func (s *search) in(w *word, text string) bool {
	s.lower = s.lower[:0]
	for _, r := range text {
		s.lower = utf8.AppendRune(s.lower, unicode.ToLower(r))
	}
	return bytes.Contains(s.lower, []byte(w.text))
}

func (s *search) matches(d draft) bool {
	rest := slices.DeleteFunc(slices.Clone(s.words), func(w *word) bool {
		return w.text == shortID(d.ID) || w.text == d.ID.String() || s.in(w, d.CreatedBy) || d.Upload != nil && s.in(w, d.Upload.Name)
	})
	if len(rest) == 0 || isCancellation(&d.File.Body) {
		return len(rest) == 0
	}
	legs := describe.Outflows(d.File.Body.Op)
	totals := map[crypto.Address]ledger.Amount{}
	if s.hasAmount {
		for _, leg := range legs {
			totals[leg.Asset], _ = totals[leg.Asset].Add(leg.Amount)
		}
	}
	for asset, total := range totals {
		name, known := s.page.Asset(asset)
		if !known && (s.page.assetsFailed || d.Outcome == wire.OutcomePaid) { // otherwise the asset does not exist
			s.page.loadError = errAmountsUnsearched
		}
		rest = slices.DeleteFunc(rest, func(w *word) bool { return s.isAmount(w, asset, total) || strings.EqualFold(w.text, name.Symbol) })
	}
	return slices.ContainsFunc(legs, func(leg ledger.Leg) bool {
		return !slices.ContainsFunc(rest, func(w *word) bool {
			return !s.isPayee(w, leg.To) && !s.in(w, leg.Reference) && !s.isAmount(w, leg.Asset, leg.Amount)
		})
	})
}

func (s *search) isPayee(w *word, address crypto.Address) bool {
	is, known := w.payees[address]
	if !known {
		is = s.in(w, s.page.Account(address)) || strings.HasPrefix(w.text, "0x") && s.in(w, address.String())
		w.payees[address] = is
	}
	return is
}

func (s *search) isAmount(w *word, asset crypto.Address, amount ledger.Amount) bool {
	if w.decimal == "" {
		return false
	}
	wanted, known := w.amounts[asset]
	if !known {
		if name, ok := s.page.Asset(asset); ok && (w.symbol == "" || strings.EqualFold(name.Symbol, w.symbol)) {
			wanted, _ = client.ParseDecimal(w.decimal, name.Decimals)
		}
		w.amounts[asset] = wanted
	}
	return !wanted.IsZero() && wanted == amount
}
