package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Account returns an account with its balances as of the block at height, or as
// of the latest block if height is nil. If the account does not exist, the
// error has the name NameNotFound.
//
// Any issuer can add balances until the response is too large. Prefer AccountInfo, Balance and Balances.
func (c *Client) Account(ctx context.Context, address crypto.Address, height *ledger.Height) (*wire.Account, error) {
	return required[wire.Account](ctx, c, fmt.Sprintf("account %s", address), "ledger_getAccount", at(height, address)...)
}

// AccountInfo is like Account, without the balances. A node of release 0.4.0 or earlier still sends them.
func (c *Client) AccountInfo(ctx context.Context, address crypto.Address, height *ledger.Height) (*wire.AccountInfo, error) {
	what, args := fmt.Sprintf("account %s", address), at(height, address)
	info, err := required[wire.AccountInfo](ctx, c, what, "ledger_getAccountInfo", args...)
	if IsMethodNotFound(err) {
		return required[wire.AccountInfo](ctx, c, what, "ledger_getAccount", args...)
	}
	return info, err
}

// Balance returns an account's balance of one asset, which is zero if it has
// none.
func (c *Client) Balance(ctx context.Context, account, asset crypto.Address, height *ledger.Height) (*wire.Balance, error) {
	return answer[wire.Balance](ctx, c, "ledger_getBalance", at(height, account, asset)...)
}

// Balances returns a page of an account's nonzero balances in ascending order of asset. A page may have fewer items
// than its limit; the last page has no Next. A node of release 0.4.0 or earlier sends all balances for each page.
func (c *Client) Balances(ctx context.Context, account crypto.Address, page wire.Page, height *ledger.Height) (*wire.BalancePage, error) {
	balances, err := answer[wire.BalancePage](ctx, c, "ledger_listBalances", at(height, account, page)...)
	if !IsMethodNotFound(err) {
		return balances, err
	}
	whole, err := answer[wire.Account](ctx, c, "ledger_getAccount", at(height, account)...) // null has no balances
	if err != nil {
		return nil, err
	}
	return pageOfBalances(whole.Balances, page)
}

// pageOfBalances selects a page as ledger_listBalances does.
func pageOfBalances(all []wire.AssetBalance, page wire.Page) (*wire.BalancePage, error) {
	limit := cmp.Or(page.Limit, defaultPageLimit)
	after, err := crypto.ParseAddress(cmp.Or(page.Cursor, crypto.Address{}.String()))
	if err != nil || limit < 1 || limit > maxPageLimit {
		return nil, &Error{Code: codeInvalidParams, Name: "invalidParams", Message: "the page's limit or cursor is invalid"}
	}
	rest := slices.DeleteFunc(all, func(b wire.AssetBalance) bool { return b.Asset.Compare(after) <= 0 })
	if len(rest) > limit {
		return &wire.BalancePage{Items: rest[:limit], Next: new(rest[limit-1].Asset.String())}, nil
	}
	return &wire.BalancePage{Items: append([]wire.AssetBalance{}, rest...)}, nil
}

// Debits is like History, for the transactions that transferred an asset from an account at or after a block time.
// A page may be empty although another follows. If IsMethodNotFound reports the error, use History instead.
func (c *Client) Debits(ctx context.Context, account, asset crypto.Address, since ledger.UnixTime, page wire.Page) (*wire.HistoryPage, error) {
	return answer[wire.HistoryPage](ctx, c, "ledger_listDebits", account, asset, uint64(since), page)
}

// DebitsTo is like Debits, but lets the node omit the transactions that paid none of the payees. The caller must still
// check each transfer: nothing is omitted by a node of release 0.6.0 or earlier, or unless there are 1 to
// wire.MaxDebitPayees payees.
func (c *Client) DebitsTo(
	ctx context.Context, account, asset crypto.Address, payees []crypto.Address, since ledger.UnixTime, page wire.Page,
) (*wire.HistoryPage, error) {
	if len(payees) > 0 && len(payees) <= wire.MaxDebitPayees {
		debits, err := answer[wire.HistoryPage](ctx, c, "ledger_listDebits", account, asset, uint64(since), page, payees)
		if !rejectsPayees(err, len(payees)) {
			return debits, err
		}
	}
	return c.Debits(ctx, account, asset, since, page)
}

// rejectsPayees reports whether err may mean that a node or gateway does not accept that parameter, or its size.
func rejectsPayees(err error, count int) bool {
	const alwaysFit = 64 // payees, in the smallest rpc.max_body_bytes
	e, is := errors.AsType[*Error](err)
	if is && (e.Name == NameUnreachable || e.Name == NameTimeout) {
		return count > alwaysFit // an oversized WebSocket message closes the connection, or gets an error without an ID
	}
	return is && (e.Code == codeInvalidParams || e.Name == "requestTooLarge" || IsMethodNotFound(err))
}
