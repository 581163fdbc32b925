package api

import (
	"context"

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
