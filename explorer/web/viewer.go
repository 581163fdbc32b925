package web

import (
	"context"
	"html/template"
	"net/http"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// isCustomer reports whether the request's key is bound to accounts.
func isCustomer(r *http.Request) bool { return apikey.BindingOf(r.Context()) != nil }

// byViewer returns a handler that serves customers a separate page.
func byViewer(staff, customer handler) handler {
	return func(r *http.Request) (*view, error) {
		if isCustomer(r) {
			return customer(r)
		}
		return staff(r)
	}
}

// customer supplies the template functions for one request with a bound key. The ordinary functions look up names
// without a key, and link to everything.
type customer struct {
	ctx      context.Context // carries the key
	accounts *apikey.Binding
	q        *query.Reader
	names    *names
}

// customerPage returns a copy of a page's template whose functions know the key in ctx.
func (s *site) customerPage(ctx context.Context, name string) (*template.Template, error) {
	page, err := s.unusedPages()[name].Clone()
	if err != nil {
		return nil, err
	}
	c := &customer{ctx, apikey.BindingOf(ctx), s.q, s.names}
	return page.Funcs(namingFunctions(c)).Funcs(template.FuncMap{
		"customer":      func() bool { return true },
		"own":           c.owns,
		"soleAccount":   func(account string) bool { return len(c.accounts.Accounts()) == 1 && c.owns(account) },
		"opensHold":     c.opensHold,
		"direction":     c.direction,
		"referencePath": paymentsWithReference,
		"walletNetwork": func() string { return "" },
	}), nil
}

// Account implements describe.Names. It names no account, because a name would reveal that the account is a member's.
func (*customer) Account(crypto.Address) string { return "" }

// Asset implements describe.Names.
func (c *customer) Asset(a crypto.Address) (describe.AssetName, bool) { return c.names.Asset(a) }

// Hold implements describe.Names. A refused transaction can name any hold, so the lookup must use the key.
func (c *customer) Hold(a crypto.Address) (asset crypto.Address, ok bool) {
	h, err := c.q.Hold(c.ctx, a)
	if err != nil {
		return asset, false
	}
	return h.Asset, true
}

func (c *customer) opensHold(hold string) bool {
	address, err := crypto.ParseAddress(hold)
	if err != nil {
		return false
	}
	_, ok := c.Hold(address)
	return ok
}

func (c *customer) owns(account string) bool {
	address, err := crypto.ParseAddress(account)
	return err == nil && c.accounts.Allows(address)
}

// direction returns "in" or "out" if a movement pays the customer or takes from it, and otherwise "".
func (c *customer) direction(m query.Movement) string { return directionFor(c.accounts, m) }

// directionFor is like customer.direction, for any set of accounts.
func directionFor(accounts *apikey.Binding, m query.Movement) string {
	pays, receives := m.From != nil && accounts.Allows(*m.From), m.To != nil && accounts.Allows(*m.To)
	switch {
	case !isPayment(m) || pays == receives:
		return ""
	case receives:
		return "in"
	}
	return "out"
}

func paymentsWithReference(reference string) string {
	return withQuery("/payments", "reference", reference)
}
