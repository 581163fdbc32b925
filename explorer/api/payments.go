package api

import (
	"context"
	"math/big"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
)

// PaymentParams select payments.
type PaymentParams struct {
	Asset      string      `query:"asset" maxLength:"42" example:"USD" doc:"Only payments in this asset (address or symbol)"`
	Payer      string      `query:"payer" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Only payments from this account"`
	Payee      string      `query:"payee" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Only payments to this account"`
	Account    string      `query:"account" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Only payments from or to this account"`
	MinAmount  string      `query:"minAmount" pattern:"^[0-9]{1,39}$" doc:"The least amount, inclusive, in the smallest unit; requires 'asset'"`
	MaxAmount  string      `query:"maxAmount" pattern:"^[0-9]{1,39}$" doc:"The greatest amount, inclusive, in the smallest unit; requires 'asset'"`
	MinDecimal string      `query:"minDecimal" pattern:"^[0-9]{1,64}(\\.[0-9]{1,64})?$" doc:"An alternative to 'minAmount' in whole units of any asset, such as 1199.50"`
	MaxDecimal string      `query:"maxDecimal" pattern:"^[0-9]{1,64}(\\.[0-9]{1,64})?$" doc:"An alternative to 'maxAmount' in whole units of any asset"`
	Reference  string      `query:"reference" maxLength:"140" example:"INV-2026" doc:"Only payments whose reference or holdReference starts with this text (case-insensitive)"`
	Type       paymentType `query:"type" doc:"Only payments of this type"`
	ZonedPeriodParams
}

// paymentType is the name of one of query.PaymentTypes.
type paymentType string

func (paymentType) Schema(huma.Registry) *huma.Schema { return enumOf(query.PaymentTypes) }

func (s *server) paymentFilter(ctx context.Context, p PaymentParams) (f query.PaymentFilter, zone Zone, err error) {
	f.Reference, f.Type = p.Reference, string(p.Type)
	if f.From, f.To, zone, err = p.times(); err != nil {
		return f, zone, err
	}
	for _, party := range []struct {
		name, value string
		into        **crypto.Address
	}{{"payer", p.Payer, &f.Payer}, {"payee", p.Payee, &f.Payee}, {"account", p.Account, &f.Account}} {
		if *party.into, err = optionalAddress(party.name, party.value); err != nil {
			return f, zone, err
		}
	}
	if f.Asset, err = s.optionalAsset(ctx, p.Asset); err != nil {
		return f, zone, err
	}
	if f.Min, err = s.amountBound(ctx, "min", p.MinAmount, p.MinDecimal, f.Asset); err != nil {
		return f, zone, err
	}
	if f.Max, err = s.amountBound(ctx, "max", p.MaxAmount, p.MaxDecimal, f.Asset); err != nil {
		return f, zone, err
	}
	if f.Min != nil && f.Max != nil && f.Min.Cmp(f.Max) > 0 {
		name := "maxAmount"
		if p.MaxAmount == "" {
			name = "maxDecimal"
		}
		err = invalidParam(name, p.MaxAmount+p.MaxDecimal, "must not be less than the least amount")
	}
	return f, zone, err
}

// server.amountBound returns one end of an amount range in whole units, or nil if that end is open. The parameters'
// patterns have checked the digits.
func (s *server) amountBound(ctx context.Context, end, amount, decimal string, asset *crypto.Address) (*big.Rat, error) {
	switch {
	case amount == "" && decimal == "":
		return nil, nil
	case amount == "":
		bound, _ := new(big.Rat).SetString(decimal)
		return bound, nil
	case decimal != "":
		return nil, invalidParam(end+"Decimal", decimal, "cannot be combined with "+end+"Amount")
	case asset == nil:
		return nil, invalidParam(end+"Amount", amount, "requires asset, because assets have different smallest units; or use "+end+"Decimal")
	}
	ref, err := s.q.AssetRef(ctx, *asset)
	units, _ := new(big.Int).SetString(amount, 10)
	return ref.WholeUnits(units), err
}

func (s *server) listPayments(ctx context.Context, in *struct {
	PaymentParams
	OrderedParams
}) (*response[query.PaymentList], error) {
	f, _, err := s.paymentFilter(ctx, in.PaymentParams)
	if err != nil {
		return nil, err
	}
	return current(s.q.Payments(ctx, f, in.OrderedParams.page()))
}

func (s *server) payment(ctx context.Context, in *struct {
	ID string `path:"id" maxLength:"35" example:"P812-4-0" doc:"A payment ID"`
}) (*response[query.Payment], error) {
	return current(s.q.Payment(ctx, in.ID))
}
