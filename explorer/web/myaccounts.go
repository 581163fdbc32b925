package web

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// These constants limit the lists on a customer's home page.
const (
	myAccountsPerPage = 10
	myBalances        = 10
	myPayments        = 10
	myHolds           = 5
	myAllowances      = 10
)

// myAccountsData is the content of a customer's home page.
type myAccountsData struct {
	Count      int // of the key's accounts, on all pages
	Accounts   []myAccount
	Pager      pager
	Payments   *query.PaymentList
	Holds      *query.List[query.Hold]
	Allowances *query.List[query.Allowance]
	Recoveries []query.PendingRecovery
}

type myAccount struct {
	Address    crypto.Address
	Status     string // empty if the account is not in the index
	Balances   []query.Balance
	More       bool // the account has further balances
	balancesAt query.Stamp

	Restrictions []query.Restriction
	Frozen       []query.AssetRef
}

// myAccounts renders a customer's home page: the balances of its accounts, and the lists of myLists.
func (s *site) myAccounts(r *http.Request) (*view, error) {
	ctx, p := r.Context(), parametersOf(r)
	accounts := apikey.BindingOf(ctx).Accounts()
	d := &myAccountsData{Count: len(accounts)}
	first := p.address("cursor")
	if p.err != nil {
		return nil, p.err
	}
	if first != nil { // the list restarts if the account has been removed from the key
		accounts = accounts[max(0, slices.Index(accounts, *first)):]
	}
	var next *string
	if len(accounts) > myAccountsPerPage {
		accounts, next = accounts[:myAccountsPerPage], new(accounts[myAccountsPerPage].String())
	}
	home := r.Clone(ctx)
	home.URL.Path = "/" // the links are the same if the script requested /overview
	d.Pager = pagerOf(home, next, query.AsOf{})
	for _, address := range accounts {
		account, err := s.myAccount(ctx, address)
		if err != nil {
			return nil, err
		}
		d.Accounts = append(d.Accounts, account)
	}
	if err := s.myLists(ctx, d); err != nil {
		return nil, err
	}
	return &view{name: "myaccounts", Title: "Overview", Nav: "home", Live: true, Data: d}, nil
}

// myLists fills in the latest payments, open holds, allowances and pending recoveries of all of the key's accounts.
func (s *site) myLists(ctx context.Context, d *myAccountsData) (err error) {
	var paymentsErr, holdsErr, allowancesErr error
	d.Payments, paymentsErr = s.q.Payments(ctx, query.PaymentFilter{}, firstRows(ctx, myPayments))
	d.Holds, holdsErr = s.q.Holds(ctx, query.HoldFilter{Status: "open"}, firstRows(ctx, myHolds))
	d.Allowances, allowancesErr = s.q.Allowances(ctx, query.AllowanceFilter{}, firstRows(ctx, myAllowances))
	d.Recoveries, err = s.q.Recoveries(ctx)
	return cmp.Or(paymentsErr, holdsErr, allowancesErr, err)
}

func (s *site) myAccount(ctx context.Context, address crypto.Address) (myAccount, error) {
	a := myAccount{Address: address}
	account, err := s.q.Account(ctx, address, query.Moment{})
	if errors.Is(err, query.ErrNotFound) {
		return a, nil
	} else if err != nil {
		return a, err
	}
	balances, err := s.q.Balances(ctx, address, query.Moment{}, firstRows(ctx, myBalances))
	if err != nil {
		return a, err
	}
	emptied, err := s.q.EmptiedAssets(ctx, address, firstRows(ctx, myBalances))
	if err != nil {
		return a, err
	}
	a.Status, a.Restrictions, a.balancesAt = account.Status, account.Restrictions, balances.Stamp
	a.Balances, a.More = balances.Items, balances.Next != nil || emptied.Next != nil
	for _, asset := range emptied.Items { // a zero balance keeps its statement linked
		a.Balances = append(a.Balances, query.Balance{AssetRef: asset})
	}
	a.Frozen, err = s.frozenAssets(ctx, address, query.Moment{})
	return a, err
}

// Statement returns the account's whole statement of an asset, without its lines, for links to the downloads.
func (a myAccount) Statement(asset query.AssetRef) *statementView {
	utc, _ := api.ParseZone("")
	return &statementView{Statement: &query.Statement{Stamp: a.balancesAt, Account: a.Address, AssetRef: asset}, Period: zonedPeriod{Zone: utc}}
}
