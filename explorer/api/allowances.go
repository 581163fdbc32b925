package api

import (
	"context"

	"github.com/tallystick/tallystick/explorer/query"
)

const allowancesDoc = "An allowance lets its spender `pay` from the owner's balance, `issue` the owner's asset, or `admit` a number of accounts. " +
	"An issuer can also let it `redeem` an amount, or `approve`, `freeze` or `unfreeze` holders for a number of operations. " +
	"`amount` is the limit for each period, or in total if `renews` is null. A period lasts `period` seconds, or a calendar month in UTC " +
	"if `monthly` is true. `spent`, `remaining` and `renews` are as of the time of the newest indexed block. " +
	"An allowance for an issuer's work is `dormant` if its owner is no longer the issuer: it is unusable unless the asset is handed back. " +
	"The list omits ended and expired allowances, and is sorted by owner, spender, asset and purpose."

func (s *server) listAllowances(ctx context.Context, in *struct {
	PageParams
	Owner   string `query:"owner" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Only allowances that this account granted"`
	Spender string `query:"spender" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Only allowances that this account received"`
}) (*response[query.List[query.Allowance]], error) {
	p := s.parser(ctx)
	f := query.AllowanceFilter{Owner: p.address("owner", in.Owner), Spender: p.address("spender", in.Spender)}
	return list(p, s.q.Allowances, f, in.page())
}
