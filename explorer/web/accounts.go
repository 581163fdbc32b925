package web

import (
	"context"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"strings"

	"rsc.io/qr"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

// accountStatuses are the statuses of accounts.
var accountStatuses = []string{"active", "frozen", "frozenByNetwork", "frozenByBoth", "closed"}

func (s *site) accounts(r *http.Request) (*view, error) {
	p := parametersOf(r)
	f := query.AccountFilter{Member: p.address("member"), Status: p.choice("status", accountStatuses...)}
	return list(r, p, view{name: "accounts", Title: "Accounts", Nav: "accounts"}, func(ctx context.Context, page query.Page) (*query.List[query.Account], error) {
		return s.q.Accounts(ctx, f, page)
	})
}

type accountData struct {
	*query.Account
	Balances  *query.List[query.Balance]
	Chosen    *query.AssetRef // whose statement is shown; nil without any balance
	Statement *query.Statement
	Pager     pager
	Chart     *Chart
	QR        template.HTML
	Holds     *query.List[query.Hold]
	From, To  string
	Asset     string // as it was asked for
	CSV       string // the statement's export
	Sheet     string // the statement whole
	API       string
	History   *query.List[query.AccountChange]
	At        string // a past day or time whose balances are shown
	Then      string // that, in words; empty for the newest block
	NotYet    bool   // the account was opened later
}

// statementRows is how many lines of a statement a page has.
const statementRows = 20

func (s *site) account(r *http.Request) (*view, error) {
	address, err := addressIn(r, "account")
	if err != nil {
		return nil, err
	}
	p := parametersOf(r)
	from, to := p.period()
	at, assetName, page := p.until("at"), p.text("asset", 42), p.page()
	if p.err != nil {
		return nil, p.err
	}
	ctx := r.Context()
	moment := query.Moment{Time: at}
	account, notYet, err := s.accountThen(ctx, address, moment)
	if err != nil {
		return nil, err
	}
	balances, err := s.q.Balances(ctx, address, moment, query.Page{Limit: 100})
	if err != nil {
		return nil, err
	}
	d := &accountData{Account: account, Balances: balances, From: p.text("from", 40), To: p.text("to", 40),
		At: p.text("at", 40), NotYet: notYet, Asset: assetName, QR: qrCode(address.String(), "QR code of the address", qr.M), API: "/api/v1/accounts/" + address.String()}
	if at != nil {
		d.Then = then(d.At, *at, balances.AsOf.Provisional)
	}
	if d.Chosen, err = s.chosen(r, balances.Items, assetName); err != nil {
		return nil, err
	}
	if d.Chosen != nil {
		page.Limit = statementRows
		if err := s.accountMoney(r, d, from, to, page); err != nil {
			return nil, err
		}
	}
	if d.Holds, err = s.q.Holds(ctx, query.HoldFilter{Account: &address, Status: "open"}, query.Page{Limit: 10}); err != nil {
		return nil, err
	}
	if d.History, err = s.q.AccountHistory(ctx, address, query.Page{Limit: 10}); err != nil {
		return nil, err
	}
	return &view{name: "account", Title: "Account " + address.String()[:10] + "…", Nav: "accounts", Data: d}, nil
}

// accountThen is an account as it was at a moment, or, where it was opened later, as it
// is now.
func (s *site) accountThen(ctx context.Context, address crypto.Address, at query.Moment) (a *query.Account, notYet bool, err error) {
	a, err = s.q.Account(ctx, address, at)
	if at.Time == nil || !errors.Is(err, query.ErrNotFound) {
		return a, false, err
	}
	a, err = s.q.Account(ctx, address, query.Moment{})
	return a, err == nil, err
}

// then describes the moment of the balances: the end of a day, or a time.
func then(typed string, at ledger.UnixTime, provisional bool) string {
	_, day := api.ParseDay(typed)
	switch {
	case !day && provisional:
		return "in the newest indexed block, which is not later than " + describe.UTC(uint64(at))
	case !day:
		return "at " + describe.UTC(uint64(at))
	case provisional:
		return "last on " + typed + " (UTC), a day that is not over"
	}
	return "at the end of " + typed + " (UTC)"
}

// chosen is the asset whose statement is shown: the one that is asked for, or the
// first that the account has.
func (s *site) chosen(r *http.Request, balances []query.Balance, name string) (*query.AssetRef, error) {
	if name != "" {
		asset, err := s.findAsset(r, name)
		if err != nil {
			return nil, err
		}
		return &asset.AssetRef, nil
	}
	for i := range balances {
		if !balances[i].Total.IsZero() {
			return &balances[i].AssetRef, nil
		}
	}
	return nil, nil
}

// accountMoney fills in the statement and the chart.
func (s *site) accountMoney(r *http.Request, d *accountData, from, to *ledger.UnixTime, page query.Page) error {
	ctx := r.Context()
	var err error
	f := statementFilter(d.Address, d.Chosen.Asset, from, to)
	d.Statement, err = s.q.Statement(ctx, f, page)
	if err != nil {
		return err
	}
	d.Pager = pagerOf(r, d.Statement.Next, d.Statement.AsOf)
	span := query.Span{Points: 120}
	if from != nil {
		span.From = *from
	}
	if to != nil {
		span.To = *to
	}
	d.CSV, d.Sheet = exportPath(f), withQuery("/accounts/"+d.Address.String()+"/statement", "asset", d.Chosen.Symbol, "from", d.From, "to", d.To)
	points, err := s.q.BalanceSeries(ctx, d.Address, d.Chosen.Asset, span)
	if err != nil {
		return err
	}
	d.Chart = balanceChart(points, *d.Chosen)
	return nil
}

func balanceChart(points []query.BalancePoint, asset query.AssetRef) *Chart {
	totals := make([]query.SupplyPoint, len(points))
	for i, p := range points {
		totals[i] = query.SupplyPoint{Time: p.Time, Supply: p.Total}
	}
	c, _, lowest, highest := amountChart("Balance over time", totals, asset)
	c.Says = fmt.Sprintf("Between %s and %s %s, now %s", lowest, highest, asset.Symbol, strings.TrimSuffix(c.Now, " "+asset.Symbol))
	return c
}

func (s *site) holds(r *http.Request) (*view, error) {
	p := parametersOf(r)
	f := query.HoldFilter{Account: p.address("account"), Status: p.choice("status", "open", "captured", "released", "expired")}
	return list(r, p, view{name: "holds", Title: "Holds", Nav: "accounts"}, func(ctx context.Context, page query.Page) (*query.List[query.Hold], error) {
		return s.q.Holds(ctx, f, page)
	})
}

func (s *site) hold(r *http.Request) (*view, error) {
	address, err := addressIn(r, "hold")
	if err != nil {
		return nil, err
	}
	h, err := s.q.Hold(r.Context(), address)
	if err != nil {
		return nil, err
	}
	return &view{name: "hold", Title: "Hold " + address.String()[:10] + "…", Nav: "accounts", Data: h}, nil
}
