package web

import (
	"context"
	"errors"
	"net/http"
	"net/url"

	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/wire"
)

type mySearchData struct {
	Query  string
	Groups []paymentGroup // only those with payments
}

// Ambiguous reports whether the query is a number such as 1.200, which is not searched for as an amount.
func (d *mySearchData) Ambiguous() bool {
	return ambiguousAmount.MatchString(query.TrimCurrencySign(d.Query))
}

// paymentGroup is the customer's payments that match one interpretation of a search.
type paymentGroup struct {
	Title  string
	Path   string // the complete list
	Items  []query.Movement
	More   bool // older payments match, or were not searched
	filter query.PaymentFilter
}

// mySearch searches a customer's own accounts, payments, transactions and holds. It cannot use query.Reader.Search,
// which covers the whole ledger.
func (s *site) mySearch(r *http.Request) (*view, error) {
	text, err := searchText(r)
	ctx, d := r.Context(), &mySearchData{Query: text}
	v := &view{name: "mysearch", Title: "Search", Data: d}
	if text == "" {
		return v, err
	}
	switch path, err := s.identified(ctx, d.Query); {
	case err == nil:
		return &view{location: path}, nil
	case !errors.Is(err, query.ErrNotFound):
		return nil, err
	}
	for _, g := range interpretations(d.Query) {
		list, err := s.q.Payments(ctx, g.filter, query.Page{Limit: myPayments})
		if err != nil {
			return nil, err
		}
		if g.Items, g.More = list.Items, list.Next != nil; len(g.Items) > 0 || g.More {
			d.Groups = append(d.Groups, g)
		}
	}
	return v, nil
}

// identified returns the page of the customer's account, hold, transaction or payment that text identifies, or
// query.ErrNotFound.
func (s *site) identified(ctx context.Context, text string) (path string, err error) {
	if address, err := pasted.Address(text); err == nil {
		if apikey.BindingOf(ctx).Allows(address) {
			return "/accounts/" + address.String(), nil
		}
		_, err = s.q.Hold(ctx, address)
		return "/holds/" + address.String(), err
	}
	if hash, err := pasted.Hash(text); err == nil {
		return "/transactions/" + hash.String(), nil // that page also explains a pending or unknown hash
	}
	payment, err := s.q.Payment(ctx, text)
	if _, malformed := errors.AsType[*query.InvalidError](err); malformed {
		return "", query.ErrNotFound
	} else if err != nil {
		return "", err
	}
	return "/payments/" + payment.ID, nil
}

// interpretations returns the payment filters that text can mean: a counterparty, an amount or a reference.
func interpretations(text string) (groups []paymentGroup) {
	add := func(title string, f query.PaymentFilter, parameters ...string) {
		groups = append(groups, paymentGroup{Title: title, Path: withQuery("/payments", parameters...), filter: f})
	}
	if address, err := pasted.Address(text); err == nil {
		add("Payments to this account", query.PaymentFilter{Payee: &address}, "payee", address.String())
		add("Payments from this account", query.PaymentFilter{Payer: &address}, "payer", address.String())
	}
	number := query.TrimCurrencySign(text)
	if amount := (&parameters{values: url.Values{"q": {number}}}).amount("q"); amount != nil {
		add("Payments of this amount", query.PaymentFilter{Min: amount, Max: amount}, "min", number, "max", number)
	}
	if wire.PossibleReference(text) {
		add("Payments whose reference starts with this text", query.PaymentFilter{Reference: text}, "reference", text)
	}
	return groups
}
