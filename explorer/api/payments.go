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
	Asset      string      `query:"asset" maxLength:"42" example:"USD" doc:"Only payments in this asset (address or symbol). A conversion matches the asset on the side of 'account' or of a bound key, or else of 'payer' or 'payee'. With both or neither of those two, it matches both of its assets"`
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

func (in PaymentParams) filter(p *parser) query.PaymentFilter {
	f := query.PaymentFilter{Reference: in.Reference, Type: string(in.Type)}
	f.From, f.To = in.times(p)
	f.Payer = p.address("payer", in.Payer)
	f.Payee = p.address("payee", in.Payee)
	f.Account = p.address("account", in.Account)
	f.Asset = p.optionalAsset(in.Asset)
	f.Min = p.amountBound("min", in.MinAmount, in.MinDecimal, f.Asset)
	f.Max = p.amountBound("max", in.MaxAmount, in.MaxDecimal, f.Asset)
	if f.Min != nil && f.Max != nil && f.Min.Cmp(f.Max) > 0 {
		name := "maxAmount"
		if in.MaxAmount == "" {
			name = "maxDecimal"
		}
		p.fail(name, in.MaxAmount+in.MaxDecimal, "must not be less than the least amount")
	}
	return f
}

// amountBound returns one end of an amount range in whole units, or nil if that end is open. The parameters'
// patterns have checked the digits.
func (p *parser) amountBound(end, amount, decimal string, asset *crypto.Address) (bound *big.Rat) {
	switch {
	case p.err != nil, amount == "" && decimal == "":
	case amount == "":
		bound, _ = new(big.Rat).SetString(decimal)
	case decimal != "":
		p.fail(end+"Decimal", decimal, "cannot be combined with "+end+"Amount")
	case asset == nil:
		p.fail(end+"Amount", amount, "requires asset, because assets have different smallest units; or use "+end+"Decimal")
	default:
		ref, err := p.q.AssetRef(p.ctx, *asset)
		units, _ := new(big.Int).SetString(amount, 10)
		bound, p.err = ref.WholeUnits(units), err
	}
	return bound
}

func (s *server) listPayments(ctx context.Context, in *struct {
	PaymentParams
	OrderedParams
}) (*response[query.PaymentList], error) {
	p := s.parser(ctx)
	return list(p, s.q.Payments, in.filter(p), in.page())
}

func (s *server) payment(ctx context.Context, in *struct {
	ID string `path:"id" maxLength:"35" example:"P812-4-0" doc:"A payment ID"`
}) (*response[query.Payment], error) {
	return current(s.q.Payment(ctx, in.ID))
}
