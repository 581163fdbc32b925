package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"slices"
	"strings"

	"rsc.io/qr"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

var accountStatuses = []string{"active", "frozen", "frozenByNetwork", "frozenByBoth", "closed"}

func (s *site) accounts(r *http.Request) (*view, error) {
	p := parametersOf(r, "member", "status", "cursor")
	f := query.AccountFilter{Member: p.address("member"), Status: p.choice("status", accountStatuses...)}
	return list(r, p, view{name: "accounts", Title: "Accounts", Nav: "accounts"}, s.q.Accounts, f)
}

type accountData struct {
	*query.Account
	Balances  *query.List[query.Balance]
	Emptied   *query.List[query.AssetRef]
	Frozen    []query.AssetRef
	Payments  *query.List[query.Movement] // the latest, in any asset
	Selected  *query.AssetRef             // the statement's asset; nil if the account has no balance
	Statement *statementView
	Chart     *Chart
	QR        template.HTML
	Holds     *query.List[query.Hold]
	Period    zonedPeriod
	Asset     string // the asset parameter as given
	History   *query.List[query.AccountChange]
	At        string // the requested date or time of the balances
	AtText    string // describes At in words; empty for current balances
	NotYet    bool   // the account was opened after At

	Granted, Received *query.List[query.Allowance]
	Recoveries        []query.PendingRecovery // at most one
}

// These constants limit the lists on an account page.
const (
	statementRows   = 20
	accountPayments = 5
	accountBalances = 100
	accountRows     = 10 // of holds, allowances and history
	leadingBalances = 2
)

// Leading returns the first non-zero balances, which the page shows below the address.
func (d *accountData) Leading() []query.Balance {
	held := slices.DeleteFunc(slices.Clone(d.Balances.Items), func(b query.Balance) bool { return b.Total.IsZero() })
	return held[:min(len(held), leadingBalances)]
}

func (s *site) account(r *http.Request) (*view, error) {
	address, err := addressIn(r, "account")
	if err != nil {
		return nil, err
	}
	p := parametersOf(r, "asset", "at", "period", "from", "to", "timeZone", "cursor")
	period := p.zonedPeriod()
	at := p.until("at")
	assetName := p.text("asset", 42)
	page := p.page()
	if p.err != nil {
		return nil, p.err
	}
	ctx := r.Context()
	moment := query.Moment{Time: at}
	account, notYet, err := s.accountAt(ctx, address, moment)
	if err != nil {
		return s.accountFailure(r, address, err)
	}
	balances, err := s.q.Balances(ctx, address, moment, firstRows(ctx, accountBalances))
	if err != nil {
		return nil, err
	}
	d := &accountData{Account: account, Balances: balances, Period: period,
		At: p.text("at", 40), NotYet: notYet, Asset: assetName, QR: qrCode(address.String(), "QR code of the address", qr.M)}
	if at != nil {
		d.AtText = describeMoment(d.At, *at, balances.AsOf.Provisional)
	}
	if d.Frozen, err = s.frozenAssets(ctx, address, moment); err != nil {
		return nil, err
	}
	if err := s.accountMoney(r, d, page); err != nil {
		return nil, err
	}
	if err := s.accountLists(ctx, d); err != nil {
		return nil, err
	}
	return &view{name: "account", Title: "Account " + address.String()[:10] + "…", Nav: "accounts", Live: at == nil, Data: d}, nil
}

// accountUpdate renders an account's balances and latest payments for the script that keeps its page current. It
// omits the statement and the chart, which are expensive.
func (s *site) accountUpdate(r *http.Request) (*view, error) {
	address, err := addressIn(r, "account")
	if err != nil {
		return nil, err
	}
	ctx, d := r.Context(), &accountData{}
	if d.Account, err = s.q.Account(ctx, address, query.Moment{}); err != nil {
		return s.accountFailure(r, address, err)
	}
	if d.Balances, err = s.q.Balances(ctx, address, query.Moment{}, firstRows(ctx, accountBalances)); err != nil {
		return nil, err
	}
	if d.Emptied, err = s.q.EmptiedAssets(ctx, address, firstRows(ctx, accountBalances)); err != nil {
		return nil, err
	}
	if d.Frozen, err = s.frozenAssets(ctx, address, query.Moment{}); err != nil {
		return nil, err
	}
	if d.Payments, err = s.latestPayments(ctx, &address, accountPayments); err != nil {
		return nil, err
	}
	return &view{name: "accountupdate", Title: "Account overview", Nav: "accounts", Live: true, Data: d}, nil
}

// frozenAssets returns the assets that an account cannot receive because their issuers have frozen it.
func (s *site) frozenAssets(ctx context.Context, address crypto.Address, at query.Moment) ([]query.AssetRef, error) {
	return s.q.FrozenAssets(ctx, address, at, fitted(ctx, accountBalances))
}

// accountFailure handles an error in looking up an account. If the account does not exist yet, it returns a 404
// page that follows the account, because someone may be waiting for its first payment.
func (s *site) accountFailure(r *http.Request, address crypto.Address, err error) (*view, error) {
	if !errors.Is(err, query.ErrNotFound) {
		return nil, err
	}
	status, err := s.q.Status(r.Context())
	if err != nil {
		return nil, err
	}
	code, v := s.failure(r, &notFoundError{status})
	v.code = code
	v.Live = true
	v.Awaited = &address
	return v, nil
}

// accountLists fills in the lists that do not depend on the page's parameters.
func (s *site) accountLists(ctx context.Context, d *accountData) (err error) {
	page := firstRows(ctx, accountRows)
	var emptiedErr, paymentsErr, holdsErr, grantedErr, receivedErr error
	d.Emptied, emptiedErr = s.q.EmptiedAssets(ctx, d.Address, firstRows(ctx, accountBalances))
	d.Payments, paymentsErr = s.latestPayments(ctx, &d.Address, accountPayments)
	d.Holds, holdsErr = s.q.Holds(ctx, query.HoldFilter{Account: &d.Address, Status: "open"}, page)
	d.Granted, grantedErr = s.q.Allowances(ctx, query.AllowanceFilter{Owner: &d.Address}, page)
	d.Received, receivedErr = s.q.Allowances(ctx, query.AllowanceFilter{Spender: &d.Address}, page)
	d.History, err = s.q.AccountHistory(ctx, d.Address, page)
	if err := cmp.Or(emptiedErr, paymentsErr, holdsErr, grantedErr, receivedErr, err); err != nil || !d.IsMember {
		return err
	}
	d.Recoveries, err = s.q.Recoveries(ctx)
	d.Recoveries = slices.DeleteFunc(d.Recoveries, func(r query.PendingRecovery) bool { return r.Member != d.Address })
	return err
}

func (s *site) allowances(r *http.Request) (*view, error) {
	p := parametersOf(r, "owner", "spender", "cursor")
	f := query.AllowanceFilter{Owner: p.address("owner"), Spender: p.address("spender")}
	return list(r, p, view{name: "allowances", Title: "Allowances", Nav: "accounts"}, s.q.Allowances, f)
}

// accountAt returns an account's state at a moment. If the account did not exist yet, it returns the current
// state and sets notYet.
func (s *site) accountAt(ctx context.Context, address crypto.Address, at query.Moment) (a *query.Account, notYet bool, err error) {
	a, err = s.q.Account(ctx, address, at)
	if at.Time == nil || !errors.Is(err, query.ErrNotFound) {
		return a, false, err
	}
	a, err = s.q.Account(ctx, address, query.Moment{})
	return a, err == nil, err
}

// describeMoment describes the time of the balances: the end of a day, or an exact time.
func describeMoment(typed string, at ledger.UnixTime, provisional bool) string {
	_, day := api.ParseDay(typed)
	switch {
	case !day && provisional:
		return "as of the newest indexed block, which is not later than " + describe.UTC(uint64(at))
	case !day:
		return "at " + describe.UTC(uint64(at))
	case provisional:
		return "so far on " + typed + " (UTC), which has not ended"
	}
	return "at the end of " + typed + " (UTC)"
}

// accountMoney fills in the statement and the chart of the requested asset, or by default of the account's first
// asset with a non-zero balance.
func (s *site) accountMoney(r *http.Request, d *accountData, page query.Page) (err error) {
	switch leading := d.Leading(); {
	case d.Asset != "":
		asset, err := s.findAsset(r, d.Asset)
		if err != nil {
			return err
		}
		d.Selected = &asset.AssetRef
	case len(leading) > 0:
		d.Selected = &leading[0].AssetRef
	default:
		return nil
	}
	page.Limit = fitted(r.Context(), statementRows)
	if d.Statement, err = s.readStatement(r, d.Address, d.Selected.Asset, d.Period, page, cardSummedLines); err != nil {
		return err
	}
	d.Statement.Pager = pagerOf(d.Period.fixed(r), d.Statement.Next, d.Statement.AsOf)
	points, err := s.q.BalanceSeries(r.Context(), d.Address, d.Selected.Asset, query.NewSpan(d.Period.First, d.Period.Last, 120))
	if err != nil {
		return err
	}
	d.Chart = balanceChart(points, *d.Selected)
	return nil
}

func balanceChart(points []query.BalancePoint, asset query.AssetRef) *Chart {
	totals := make([]query.SupplyPoint, len(points))
	for i, p := range points {
		totals[i] = query.SupplyPoint{Time: p.Time, Supply: p.Total}
	}
	c, _, lowest, highest := amountChart("Balance over time", totals, asset)
	now, _, _ := strings.Cut(c.Now, " ")
	c.Summary = fmt.Sprintf("The balance ranged from %s to %s, and is now %s", lowest, describe.WithSymbol(highest, asset.Symbol), now)
	return c
}

func (s *site) holds(r *http.Request) (*view, error) {
	p := parametersOf(r, "account", "status", "cursor")
	f := query.HoldFilter{Account: p.address("account"), Status: p.choice("status", "open", "captured", "released", "expired")}
	return list(r, p, view{name: "holds", Title: "Holds", Nav: holdsNav(r)}, s.q.Holds, f)
}

type holdData struct {
	*query.Hold
	History *query.List[query.Movement] // nil if the user's key has only the arbiter
	Pager   pager
}

func (s *site) hold(r *http.Request) (*view, error) {
	h, err := lookUp(r, "hold", crypto.ParseAddress, s.q.Hold)
	if err != nil {
		return nil, err
	}
	d, page := &holdData{Hold: h}, query.Page{Limit: fitted(r.Context(), rows), Cursor: r.URL.Query().Get("cursor"), Ascending: true}
	switch d.History, err = s.q.HoldHistory(r.Context(), h, page); {
	case err == nil:
		d.Pager = pagerOf(r, d.History.Next, d.History.AsOf)
	case !errors.Is(err, query.ErrForbidden):
		return nil, err
	}
	return &view{name: "hold", Title: "Hold " + h.Hold.String()[:10] + "…", Nav: holdsNav(r), Data: d}, nil
}

// holdsNav returns the navigation entry of holds. Only customers have a separate entry.
func holdsNav(r *http.Request) string {
	if isCustomer(r) {
		return "holds"
	}
	return "accounts"
}
