package client

import (
	"context"
	"errors"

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
	return required[wire.Account](ctx, c, entity{"account", address}, "ledger_getAccount", at(height, address)...)
}

// AccountInfo is like Account, without the balances.
func (c *Client) AccountInfo(ctx context.Context, address crypto.Address, height *ledger.Height) (*wire.AccountInfo, error) {
	return required[wire.AccountInfo](ctx, c, entity{"account", address}, "ledger_getAccountInfo", at(height, address)...)
}

// Balance returns an account's balance of one asset, which is zero if it has
// none.
func (c *Client) Balance(ctx context.Context, account, asset crypto.Address, height *ledger.Height) (*wire.Balance, error) {
	return answer[wire.Balance](ctx, c, "ledger_getBalance", at(height, account, asset)...)
}

// Balances returns a page of an account's nonzero balances in ascending order of asset. A page may have fewer items
// than its limit; the last page has no Next.
func (c *Client) Balances(ctx context.Context, account crypto.Address, page wire.Page, height *ledger.Height) (*wire.BalancePage, error) {
	return answer[wire.BalancePage](ctx, c, "ledger_listBalances", at(height, account, page)...)
}

// Debits is like History, for the transactions that transferred an asset from an account at or after a block time.
// A deposit asset also selects the others with the same reserve asset, and the zero address selects every asset.
// A page may be empty although another follows.
func (c *Client) Debits(ctx context.Context, account, asset crypto.Address, since ledger.UnixTime, page wire.Page) (*wire.HistoryPage, error) {
	return answer[wire.HistoryPage](ctx, c, "ledger_listDebits", account, assetOrNull(asset), uint64(since), page)
}

// DebitsTo is like Debits, but lets the node omit the transactions that paid none of the payees. The caller must still
// check each transfer: nothing is omitted unless there are 1 to wire.MaxDebitPayees payees, and the request fits the size
// limits of the node and its gateway.
func (c *Client) DebitsTo(
	ctx context.Context, account, asset crypto.Address, payees []crypto.Address, since ledger.UnixTime, page wire.Page,
) (*wire.HistoryPage, error) {
	if payees = listable(payees); payees != nil {
		debits, err := answer[wire.HistoryPage](ctx, c, "ledger_listDebits", account, assetOrNull(asset), uint64(since), page, payees)
		if !rejectsFilter(err, payees, nil) {
			return debits, err
		}
	}
	return c.Debits(ctx, account, asset, since, page)
}

// DebitFilter selects the transfers for DebitsLike.
type DebitFilter struct {
	Payees []crypto.Address
	Sieve  wire.Sieve // nil for any amount and reference
}

// DebitsLike is like DebitsTo, but also lets the node omit the transactions in which no such transfer passes the sieve. If
// the node or its gateway rejects the sieve, DebitsLike removes it from the filter, so that later pages do not send it again.
func (c *Client) DebitsLike(
	ctx context.Context, account, asset crypto.Address, f *DebitFilter, since ledger.UnixTime, page wire.Page,
) (*wire.HistoryPage, error) {
	if payees := listable(f.Payees); f.Sieve != nil {
		debits, err := answer[wire.HistoryPage](ctx, c, "ledger_listDebits", account, assetOrNull(asset), uint64(since), page, payees, wire.Bytes(f.Sieve))
		if !rejectsFilter(err, payees, f.Sieve) {
			return debits, err
		}
		f.Sieve = nil
	}
	return c.DebitsTo(ctx, account, asset, f.Payees, since, page)
}

// assetOrNull returns nil for the zero address.
func assetOrNull(asset crypto.Address) *crypto.Address {
	if asset.IsZero() {
		return nil
	}
	return &asset
}

// listable returns nil unless ledger_listDebits accepts this number of payees.
func listable(payees []crypto.Address) []crypto.Address {
	if len(payees) == 0 || len(payees) > wire.MaxDebitPayees {
		return nil
	}
	return payees
}

// rejectsFilter reports whether err may mean that a filter of debits exceeds a size limit of the node or its gateway.
// A gateway can report that with any status or code.
func rejectsFilter(err error, payees []crypto.Address, sieve wire.Sieve) bool {
	const alwaysFits = 64 * crypto.AddressSize // bytes before encoding, in the smallest rpc.max_body_bytes
	e, is := errors.AsType[*Error](err)
	if is && (e.Name == NameUnreachable || e.Name == NameTimeout) {
		// An oversized WebSocket message closes the connection, or gets an error without an ID.
		return len(payees)*crypto.AddressSize+len(sieve) > alwaysFits
	}
	return is && (e.Code == codeInvalidParams || e.Name == "requestTooLarge" || IsMethodNotFound(err))
}
