package web

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

func (s *site) payment(r *http.Request) (*view, error) {
	p, err := s.q.Payment(r.Context(), r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	v := &view{name: "payment", Title: "Payment " + p.ID, Nav: "payments", Data: p}
	switch p.Type {
	case ledger.EventHoldCreated.Name():
		v.Title, v.Nav = "Hold placed "+p.ID, holdsNav(r)
	case ledger.EventHoldReleased.Name():
		v.Title, v.Nav = "Hold released "+p.ID, holdsNav(r)
	}
	return v, nil
}

type paymentsData struct {
	*query.PaymentList
	Filter  query.PaymentFilter
	Symbol  string // of the filter's asset
	Period  zonedPeriod
	Pager   pager
	Problem string // why the form is invalid; PaymentList is then nil
	params  *parameters
}

func (s *site) payments(r *http.Request) (*view, error) {
	p := parametersOf(r, "payer", "payee", "account", "reference", "type", "asset", "min", "max", "about", "period", "from", "to", "timeZone", "cursor")
	d := &paymentsData{Period: p.zonedPeriod(), params: p}
	d.Filter = query.PaymentFilter{
		Payer: s.party(r, p, "payer"), Payee: s.party(r, p, "payee"), Account: s.party(r, p, "account"),
		Reference: p.reference("reference"), Type: p.choice("type", d.Types()...), From: d.Period.First, To: d.Period.Last,
	}
	d.Filter.Min, d.Filter.Max = p.amountRange()
	name, page := p.text("asset", 42), p.page()
	if p.err == nil && name != "" {
		asset, err := s.findAsset(r, name)
		if errors.Is(err, query.ErrNotFound) {
			p.fail("asset", "no indexed asset has this symbol or address; the Assets page lists them")
		} else if err != nil {
			return nil, err
		} else {
			d.Filter.Asset, d.Symbol = &asset.Asset, asset.Symbol
		}
	}
	if p.err != nil { // the form is shown again, so that the user can correct it
		d.Problem = p.err.Error()
		return &view{name: "payments", Title: "Payments", Nav: "payments", Data: d, code: http.StatusBadRequest}, nil
	}
	var err error
	if d.PaymentList, err = s.q.Payments(r.Context(), d.Filter, page); errors.Is(err, query.ErrForbidden) {
		d.Problem = "You can search only your own payments. Enter the other party as either the payer or the payee."
		return &view{name: "payments", Title: "Payments", Nav: "payments", Data: d, code: http.StatusForbidden}, nil
	} else if err != nil {
		return nil, err
	}
	d.Pager = pagerOf(d.Period.fixed(r), d.Next, d.AsOf)
	v := &view{name: "payments", Title: "Payments", Nav: "payments", Data: d}
	if d.Filter != (query.PaymentFilter{}) {
		v.name = "paymentsFiltered"
	}
	return v, nil
}

// site.party parses a parameter that names an account. It returns nil if the parameter is empty.
func (s *site) party(r *http.Request, p *parameters, name string) *crypto.Address {
	return optional(p, name, maxAccountBytes, func(text string) (crypto.Address, error) { return s.accountNamed(r, text) })
}

// maxSums limits the assets whose totals are shown.
const maxSums = 100

// Sums returns the totals of the first assets. The totals must be exact.
func (d *paymentsData) Sums() []query.PaymentSum {
	sums := *d.Totals.Sums
	return sums[:min(len(sums), maxSums)]
}

// Typed returns a field of the form as the user typed it.
func (d *paymentsData) Typed(name string) string { return typed(d.params.values.Get(name)) }

// Filtered reports whether any filter is set.
func (d *paymentsData) Filtered() bool { return d.Filter != query.PaymentFilter{} }

// Types returns the choices of the type field.
func (*paymentsData) Types() (names []string) {
	for _, t := range query.PaymentTypes {
		names = append(names, t.Name())
	}
	return names
}

// AboutPercent returns the tolerance of the "about" field.
func (*paymentsData) AboutPercent() int { return aboutPercent }

// Amounts describes the amount range, so that users see how their input was read. It returns "" without a range.
func (d *paymentsData) Amounts() string {
	switch least, most := shownNumber(d.Filter.Min, 0), shownNumber(d.Filter.Max, 0); {
	case least == most:
		return least
	case most == "":
		return "at least " + least
	case least == "":
		return "at most " + most
	default:
		return least + "–" + most
	}
}

// CSV returns the link to the export of all matching payments, up to the block that the page shows.
func (d *paymentsData) CSV() string {
	f := d.Filter
	pairs := []string{
		"asset", d.Symbol, "payer", api.OrEmpty(f.Payer), "payee", api.OrEmpty(f.Payee), "account", api.OrEmpty(f.Account),
		"minDecimal", plainNumber(f.Min, 0), "maxDecimal", plainNumber(f.Max, 0), "reference", f.Reference, "type", f.Type,
		"from", api.FormatTime(f.From), "to", api.FormatTime(f.To), "timeZone", d.Period.Zone.String(), "spreadsheet", "true",
		"height", fmt.Sprint(d.AsOf.Height),
	}
	var given []string
	for pair := range slices.Chunk(pairs, 2) {
		if pair[1] != "" {
			given = append(given, pair...)
		}
	}
	return withQuery(api.Prefix+"/payments.csv", given...)
}
