package api

import (
	"context"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
)

// AccountParam names an account.
type AccountParam struct {
	Account string `path:"account" pattern:"^0x[0-9a-fA-F]{40}$" doc:"An account's address"`

	address crypto.Address // set by resolve
}

func (p *AccountParam) resolve(context.Context, *server) (err error) {
	p.address, err = address("account", p.Account)
	return err
}

// server.money registers the account and movement operations.
func (s *server) money(a huma.API) {
	read(a, s, huma.Operation{OperationID: "listMovements", Path: "/movements", Tags: []string{"Movements"}, Summary: "List movements in chain order",
		Description: "Movements are transfers, issues, redemptions, clawbacks and holds. With the `type` filter, a page can be short without being the last."}, s.movements)
	read(a, s, huma.Operation{OperationID: "listAccounts", Path: "/accounts", Tags: []string{"Accounts"}, Summary: "List accounts"}, s.accounts)
	read(a, s, huma.Operation{OperationID: "getAccount", Path: "/accounts/{account}", Tags: []string{"Accounts"}, Summary: "Get an account's keys, status and sponsoring member",
		Description: "Returns the current state, or the state at a past height or time."}, s.account)
	read(a, s, huma.Operation{OperationID: "listAccountHistory", Path: "/accounts/{account}/history", Tags: []string{"Accounts"},
		Summary: "List changes to an account's keys, status and sponsoring member"}, s.accountHistory)
	read(a, s, huma.Operation{OperationID: "listBalances", Path: "/accounts/{account}/balances", Tags: []string{"Accounts"}, Summary: "List an account's balances",
		Description: "Returns the current balances, or those at a past height or time."}, s.balances)
	read(a, s, huma.Operation{OperationID: "listAccountTransactions", Path: "/accounts/{account}/transactions", Tags: []string{"Accounts"},
		Summary: "List transactions that an account sent or that affected it"}, s.accountTransactions)
	read(a, s, huma.Operation{OperationID: "listAccountHolds", Path: "/accounts/{account}/holds", Tags: []string{"Accounts"}, Summary: "List holds with an account as payer or payee"}, s.accountHolds)
	s.statements(a)
	read(a, s, huma.Operation{OperationID: "getBalanceSeries", Path: "/accounts/{account}/series", Tags: []string{"Accounts"}, Summary: "Get a balance over time"}, s.balanceSeries)
}

func (s *server) movements(ctx context.Context, in *struct {
	OrderedParams
	PeriodParams
	Account   string       `query:"account" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Only movements that changed this account's balance: payments sent and received, and amounts held or released"`
	Asset     string       `query:"asset" maxLength:"42" doc:"Only movements of this asset (address or symbol)"`
	Reference string       `query:"reference" maxLength:"35" doc:"Only movements with this reference (case-insensitive)"`
	Type      movementType `query:"type" doc:"Only movements of this type"`
}) (*response[query.List[query.Movement]], error) {
	from, to, err := in.times()
	if err != nil {
		return nil, err
	}
	f := query.MovementFilter{Reference: in.Reference, Type: string(in.Type), From: from, To: to}
	if f.Account, err = optionalAddress("account", in.Account); err != nil {
		return nil, err
	}
	if f.Asset, err = s.optionalAsset(ctx, in.Asset); err != nil {
		return nil, err
	}
	return current(s.q.Movements(ctx, f, in.OrderedParams.page()))
}

func (s *server) accounts(ctx context.Context, in *struct {
	PageParams
	Member string `query:"member" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Only accounts sponsored by this member"`
	Status string `query:"status" enum:"active,frozen,frozenByNetwork,frozenByBoth,closed" doc:"Only accounts with this status"`
}) (*response[query.List[query.Account]], error) {
	member, err := optionalAddress("member", in.Member)
	if err != nil {
		return nil, err
	}
	return current(s.q.Accounts(ctx, query.AccountFilter{Member: member, Status: in.Status}, in.page()))
}

func (s *server) account(ctx context.Context, in *struct {
	AccountParam
	MomentParams
}) (*response[query.Account], error) {
	at, err := in.moment()
	if err != nil {
		return nil, err
	}
	return current(s.q.Account(ctx, in.address, at))
}

func (s *server) accountHistory(ctx context.Context, in *struct {
	AccountParam
	PageParams
}) (*response[query.List[query.AccountChange]], error) {
	return current(s.q.AccountHistory(ctx, in.address, in.page()))
}

func (s *server) balances(ctx context.Context, in *struct {
	AccountParam
	MomentParams
	PageParams
}) (*response[query.List[query.Balance]], error) {
	at, err := in.moment()
	if err != nil {
		return nil, err
	}
	return current(s.q.Balances(ctx, in.address, at, in.page()))
}

func (s *server) accountTransactions(ctx context.Context, in *struct {
	AccountParam
	OrderedParams
}) (*response[query.List[query.Transaction]], error) {
	return current(s.q.Transactions(ctx, query.TransactionFilter{Account: &in.address}, in.page()))
}

func (s *server) accountHolds(ctx context.Context, in *struct {
	AccountParam
	OrderedParams
	Status string `query:"status" enum:"open,captured,released,expired" doc:"Only holds with this status"`
}) (*response[query.List[query.Hold]], error) {
	return current(s.q.Holds(ctx, query.HoldFilter{Account: &in.address, Status: in.Status}, in.page()))
}

func (s *server) balanceSeries(ctx context.Context, in *struct {
	AccountParam
	SpanParams
	Asset string `query:"asset" required:"true" maxLength:"42" example:"USD" doc:"The asset's address or symbol"`
}) (*response[series[query.BalancePoint]], error) {
	asset, err := s.asset(ctx, in.Asset)
	if err != nil {
		return nil, err
	}
	span, err := in.span()
	if err != nil {
		return nil, err
	}
	return sampled(s.q.BalanceSeries(ctx, in.address, asset, span))
}

func (s *server) optionalAsset(ctx context.Context, name string) (*crypto.Address, error) {
	if name == "" {
		return nil, nil
	}
	a, err := s.asset(ctx, name)
	return &a, err
}
