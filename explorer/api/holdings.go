package api

import (
	"context"
	"regexp"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
)

// AssetParam names an asset.
type AssetParam struct {
	Asset string `path:"asset" maxLength:"42" example:"USD" doc:"An asset's address or symbol"`

	address crypto.Address // set by resolve
}

func (p *AssetParam) resolve(ctx context.Context, s *server) (err error) {
	p.address, err = s.asset(ctx, p.Asset)
	return err
}

func (s *server) assets(ctx context.Context, in *struct {
	PageParams
	Issuer string `query:"issuer" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Only assets of this issuer"`
	Status string `query:"status" enum:"active,paused,pausedByNetwork,pausedByBoth,retired,retiredAndPaused" doc:"Only assets with this status"`
}) (*response[query.List[query.Asset]], error) {
	issuer, err := optionalAddress("issuer", in.Issuer)
	if err != nil {
		return nil, err
	}
	return current(s.q.Assets(ctx, query.AssetFilter{Issuer: issuer, Status: in.Status}, in.page()))
}

var symbol = regexp.MustCompile(`^[A-Z0-9]{1,12}$`)

// asset resolves an address or a case-insensitive symbol.
func (s *server) asset(ctx context.Context, name string) (crypto.Address, error) {
	if strings.HasPrefix(name, "0x") {
		return address("asset", name)
	}
	upper := strings.ToUpper(name)
	if !symbol.MatchString(upper) {
		return crypto.Address{}, invalidParam("asset", name, "must be an address, or a symbol of 1 to 12 letters and digits")
	}
	a, err := s.q.AssetBySymbol(ctx, upper)
	if err != nil {
		return crypto.Address{}, err
	}
	return a.Asset, nil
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
	span, err := in.span()
	if err != nil {
		return nil, err
	}
	return sampled(s.q.SupplySeries(ctx, in.address, span))
}

func (s *server) holds(ctx context.Context, in *struct {
	OrderedParams
	Account string `query:"account" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Only holds with this payer or payee"`
	Asset   string `query:"asset" maxLength:"42" doc:"Only holds of this asset (address or symbol)"`
	Status  string `query:"status" enum:"open,captured,released,expired" doc:"Only holds with this status"`
}) (*response[query.List[query.Hold]], error) {
	f := query.HoldFilter{Status: in.Status}
	var err error
	if f.Account, err = optionalAddress("account", in.Account); err != nil {
		return nil, err
	}
	if f.Asset, err = s.optionalAsset(ctx, in.Asset); err != nil {
		return nil, err
	}
	return current(s.q.Holds(ctx, f, in.page()))
}

func (s *server) hold(ctx context.Context, in *struct {
	Hold string `path:"hold" pattern:"^0x[0-9a-fA-F]{40}$" doc:"A hold's address"`
}) (*response[query.Hold], error) {
	h, err := address("hold", in.Hold)
	if err != nil {
		return nil, err
	}
	return current(s.q.Hold(ctx, h))
}
