package api

import (
	"context"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
)

// AssetParam names an asset.
type AssetParam struct {
	Asset string `path:"asset" maxLength:"42" example:"USD" doc:"An asset's address or symbol"`

	address crypto.Address // set by resolve
}

func (in *AssetParam) resolve(p *parser) { in.address = p.asset(in.Asset) }

func (s *server) assets(ctx context.Context, in *struct {
	PageParams
	Issuer string `query:"issuer" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Only assets of this issuer"`
	Status string `query:"status" enum:"active,paused,pausedByNetwork,pausedByBoth,retired,retiredAndPaused" doc:"Only assets with this status"`
}) (*response[query.List[query.Asset]], error) {
	p := s.parser(ctx)
	return list(p, s.q.Assets, query.AssetFilter{Issuer: p.address("issuer", in.Issuer), Status: in.Status}, in.page())
}

func (s *server) oneAsset(ctx context.Context, in *AssetParam) (*response[query.Asset], error) {
	return current(s.q.Asset(ctx, in.address))
}

func (s *server) assetEvents(ctx context.Context, in *struct {
	AssetParam
	OrderedParams
}) (*response[query.List[query.Event]], error) {
	return current(s.q.AssetEvents(ctx, in.address, in.page()))
}

func (s *server) assetMovements(ctx context.Context, in *struct {
	AssetParam
	OrderedParams
}) (*response[query.List[query.Movement]], error) {
	return current(s.q.Movements(ctx, query.MovementFilter{Asset: &in.address}, in.page()))
}

func (s *server) supply(ctx context.Context, in *struct {
	AssetParam
	SpanParams
}) (*response[series[query.SupplyPoint]], error) {
	p := s.parser(ctx)
	span := in.span(p)
	if p.err != nil {
		return nil, p.err
	}
	return sampled(s.q.SupplySeries(ctx, in.address, span))
}

func (s *server) reconciliation(ctx context.Context, in *struct {
	AssetParam
	ZonedPeriodParams
}) (*response[query.AssetReconciliation], error) {
	p := s.parser(ctx)
	from, to := in.bounds(p)
	if p.err != nil {
		return nil, p.err
	}
	return current(s.q.ReconcileAsset(ctx, in.address, from, to))
}

func (s *server) holds(ctx context.Context, in *struct {
	OrderedParams
	Account string `query:"account" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Only holds with this payer or payee"`
	Asset   string `query:"asset" maxLength:"42" doc:"Only holds of this asset (address or symbol)"`
	Status  string `query:"status" enum:"open,captured,released,expired" doc:"Only holds with this status"`
}) (*response[query.List[query.Hold]], error) {
	p := s.parser(ctx)
	f := query.HoldFilter{Account: p.address("account", in.Account), Asset: p.optionalAsset(in.Asset), Status: in.Status}
	return list(p, s.q.Holds, f, in.page())
}

func (s *server) hold(ctx context.Context, in *struct {
	Hold string `path:"hold" pattern:"^0x[0-9a-fA-F]{40}$" doc:"A hold's address"`
}) (*response[query.Hold], error) {
	p := s.parser(ctx)
	return get(p, s.q.Hold, required(p, "hold", in.Hold, crypto.ParseAddress), cacheRevalidate)
}
