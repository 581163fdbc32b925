package client

import (
	"context"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/wire"
)

// DepositAsset returns the bank behind a deposit asset, and its reserve. For any other asset, the error has the name
// NameNotFound.
func (c *Client) DepositAsset(ctx context.Context, asset crypto.Address) (*wire.Deposit, error) {
	return required[wire.Deposit](ctx, c, entity{"deposit asset", asset}, "ledger_getDeposit", asset)
}

// DepositChoices returns every deposit asset that an account has chosen, in ascending order of reserve asset. The
// node must implement ledger.ProtocolDeposits.
func (c *Client) DepositChoices(ctx context.Context, account crypto.Address) ([]wire.DepositChoice, error) {
	items := func(p *wire.DepositChoicePage) ([]wire.DepositChoice, *string) { return p.Items, p.Next }
	return everyPage(ctx, c, "ledger_listDepositChoices", items, account)
}
