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

func (in *AccountParam) resolve(p *parser) {
	in.address = required(p, "account", in.Account, crypto.ParseAddress)
}

func (s *server) movements(ctx context.Context, in *struct {
	OrderedParams
	PeriodParams
	Account   string       `query:"account" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Only movements that changed this account's balance: payments sent and received, and amounts held or released"`
	Asset     string       `query:"asset" maxLength:"42" doc:"Only movements of this asset (address or symbol)"`
	Reference string       `query:"reference" maxLength:"35" doc:"Only movements with this reference (case-insensitive)"`
	Type      movementType `query:"type" doc:"Only movements of this type"`
}) (*response[query.List[query.Movement]], error) {
	p := s.parser(ctx)
	f := query.MovementFilter{Reference: in.Reference, Type: string(in.Type)}
	f.From, f.To = in.times(p)
	f.Account, f.Asset = p.address("account", in.Account), p.optionalAsset(in.Asset)
	return list(p, s.q.Movements, f, in.page())
}

func (s *server) accounts(ctx context.Context, in *struct {
	PageParams
	Member string `query:"member" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Only accounts sponsored by this member"`
	Status string `query:"status" enum:"active,frozen,frozenByNetwork,frozenByBoth,closed" doc:"Only accounts with this status"`
}) (*response[query.List[query.Account]], error) {
	p := s.parser(ctx)
	return list(p, s.q.Accounts, query.AccountFilter{Member: p.address("member", in.Member), Status: in.Status}, in.page())
}

func (s *server) account(ctx context.Context, in *struct {
	AccountParam
	MomentParams
}) (*response[query.Account], error) {
	p := s.parser(ctx)
	at := in.moment(p)
	if p.err != nil {
		return nil, p.err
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
	p := s.parser(ctx)
	at := in.moment(p)
	if p.err != nil {
		return nil, p.err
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
	p := s.parser(ctx)
	asset, span := p.asset(in.Asset), in.span(p)
	if p.err != nil {
		return nil, p.err
	}
	return sampled(s.q.BalanceSeries(ctx, in.address, asset, span))
}
