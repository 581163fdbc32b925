package web

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

var assetStatuses = []string{"active", "paused", "pausedByNetwork", "pausedByBoth", "retired", "retiredAndPaused"}

func (s *site) assets(r *http.Request) (*view, error) {
	p := parametersOf(r, "issuer", "status", "cursor")
	f := query.AssetFilter{Issuer: p.address("issuer"), Status: p.choice("status", assetStatuses...)}
	return list(r, p, view{name: "assets", Title: "Assets", Nav: "assets"}, s.q.Assets, f)
}

type assetData struct {
	*query.Asset
	SupplyChart *Chart
	Holding     *query.List[query.Holder]
	Movements   []query.Movement
	Pager       pager
	Events      *query.List[query.Event]

	Reconciliation *query.AssetReconciliation // nil unless the asset is a deposit asset
	Period         zonedPeriod                // of Reconciliation
}

// Link reports whether the asset's URI is safe to link to.
func (d *assetData) Link() bool {
	return strings.HasPrefix(d.URI, "https://") || strings.HasPrefix(d.URI, "http://")
}

// Withdrew reports whether the reconciliation's ReserveFunding is negative.
func (d *assetData) Withdrew() bool {
	return strings.HasPrefix(d.Reconciliation.Deposit.ReserveFunding, "-")
}

// Funding returns the reconciliation's ReserveFunding without its sign.
func (d *assetData) Funding() string {
	return strings.TrimPrefix(d.Reconciliation.Deposit.ReserveFunding, "-")
}

// findAsset finds an asset by its address or symbol.
func (s *site) findAsset(r *http.Request, name string) (*query.Asset, error) {
	address, symbol, err := api.ParseAsset(name)
	switch {
	case err != nil:
		return nil, invalidParam("asset", err.Error())
	case symbol != "":
		return s.q.AssetBySymbol(r.Context(), symbol)
	}
	return s.q.Asset(r.Context(), address)
}

func (s *site) asset(r *http.Request) (*view, error) {
	ctx := r.Context()
	a, err := s.findAsset(r, r.PathValue("asset"))
	if err != nil {
		return nil, err
	}
	p := parametersOf(r, "period", "from", "to", "timeZone", "cursor")
	period, page := p.zonedPeriod(), p.page()
	if p.err != nil {
		return nil, p.err
	}
	page.Limit = fitted(r.Context(), 15)
	points, pointsErr := s.q.SupplySeries(ctx, a.Asset, query.Span{From: ledger.UnixTime(a.Created.Time), Points: 120})
	holders, holdersErr := s.q.Holders(ctx, a.Asset, firstRows(ctx, 10))
	movements, movementsErr := s.q.Movements(ctx, query.MovementFilter{Asset: &a.Asset}, page)
	events, err := s.q.AssetEvents(ctx, a.Asset, firstRows(ctx, 10))
	if err := cmp.Or(pointsErr, holdersErr, movementsErr, err); err != nil {
		return nil, err
	}
	d := &assetData{a, supplyChart(points, a), holders, movements.Items, pagerOf(r, movements.Next, movements.AsOf), events, nil, period}
	if a.Deposit != nil {
		if d.Reconciliation, err = s.q.ReconcileAsset(ctx, a.Asset, period.First, period.end()); err != nil {
			return nil, err
		}
	}
	return &view{name: "asset", Title: a.Symbol, Nav: "assets", Data: d}, nil
}

// assetSummary renders an asset without its holders, movements and events.
func (s *site) assetSummary(r *http.Request) (*view, error) {
	a, err := s.findAsset(r, r.PathValue("asset"))
	if err != nil {
		return nil, err
	}
	return &view{name: "asset", Title: a.Symbol, Nav: "assets", Data: &assetData{Asset: a}}, nil
}

func supplyChart(points []query.SupplyPoint, a *query.Asset) *Chart {
	c, first, _, _ := amountChart("Supply over time", points, a.AssetRef)
	c.Summary = "The supply started at " + first + " and is now " + c.Now
	return c
}
