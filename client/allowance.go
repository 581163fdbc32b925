package client

import (
	"context"
	"encoding/hex"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Allowance returns an allowance as of the latest block. If it does not exist or has expired, the error has the
// name NameNotFound.
func (c *Client) Allowance(ctx context.Context, id ledger.AllowanceID) (*wire.Allowance, error) {
	return required[wire.Allowance](ctx, c, entity{kind: "allowance"}, "ledger_getAllowance", id)
}

// Allowances returns every allowance that matches the filter, fetching as many pages as needed.
func (c *Client) Allowances(ctx context.Context, filter wire.AllowanceFilter) ([]wire.Allowance, error) {
	return everyPage(ctx, c, "ledger_listAllowances", func(p *wire.AllowancePage) ([]wire.Allowance, *string) { return p.Items, p.Next }, filter)
}

// Sponsored returns the number of accounts that a member sponsors, and the assets that its accounts issue. The
// node reads every account, so the call is slow on a large ledger. If the member does not exist, the error has the
// name NameNotFound.
func (c *Client) Sponsored(ctx context.Context, member crypto.Address) (*wire.Sponsored, error) {
	if _, err := c.Member(ctx, member); err != nil { // everyPage would take a null result for an empty page
		return nil, err
	}
	var total wire.Sponsored
	var err error
	total.Assets, err = everyPage(ctx, c, "ledger_getSponsored", func(p *wire.Sponsored) ([]crypto.Address, *string) {
		total.Accounts, total.DepositAssets = total.Accounts+p.Accounts, append(total.DepositAssets, p.DepositAssets...)
		return p.Assets, p.Next
	}, member)
	if err != nil {
		return nil, err
	}
	return &total, nil
}

// SponsoredSample is like Sponsored, but examines only the ledger's first 1,000 accounts and 1,000 assets. Unless the
// result is complete, it is a lower bound.
func (c *Client) SponsoredSample(ctx context.Context, member crypto.Address) (_ *wire.Sponsored, complete bool, _ error) {
	part := func(cursor string) (*wire.Sponsored, error) {
		return required[wire.Sponsored](ctx, c, entity{"member", member}, "ledger_getSponsored", member, wire.Page{Limit: maxPageLimit, Cursor: cursor})
	}
	first, err := part("")
	if err != nil {
		return nil, false, err
	}
	if first.Next == nil {
		return first, true, nil
	}
	// The cursor is a state key, and the assets follow the accounts.
	firstAsset := hex.EncodeToString(ledger.KeyAsset(crypto.Address{}))
	assets, err := part(firstAsset)
	if err != nil {
		return nil, false, err
	}
	return &wire.Sponsored{Accounts: first.Accounts, Assets: assets.Assets}, *first.Next > firstAsset && assets.Next == nil, nil
}

// MemberDeposits returns the deposit assets, except retired ones, that convert only while the member is active. It reads
// no other accounts or assets. The node must implement ledger.ProtocolDeposits.
func (c *Client) MemberDeposits(ctx context.Context, member crypto.Address) (assets []crypto.Address, _ error) {
	for cursor := new(hex.EncodeToString(ledger.KeyDeposit(crypto.Address{}))); cursor != nil; {
		page := wire.Page{Limit: maxPageLimit, Cursor: *cursor}
		part, err := required[wire.Sponsored](ctx, c, entity{"member", member}, "ledger_getSponsored", member, page)
		if err != nil {
			return nil, err
		}
		if part.Next != nil && *part.Next == *cursor {
			return nil, errNoProgress
		}
		assets, cursor = append(assets, part.DepositAssets...), part.Next
	}
	return assets, nil
}
