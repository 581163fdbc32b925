package devnet

import (
	"context"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	// demoFirstFirm is the index of the first firm's key in the devnet's mnemonic.
	demoFirstFirm uint32 = 200
	// The first firm is a multisig account: demoQuorum of its demoBoard keys must sign.
	demoBoard, demoQuorum = 3, 2
)

// createFirms admits one firm for each member, funds the firms, and makes the first firm a multisig account. The
// firms demonstrate sponsorship, because the devnet's funded accounts have no member. Firms from an earlier run are
// reused.
func (d *demo) createFirms(ctx context.Context) error {
	for i, admin := range d.admins {
		firm := d.firms[i]
		if account, err := d.account(firm.Address()); err != nil {
			return err
		} else if account != nil {
			continue
		}
		if _, err := d.sendAndWait(ctx, admin, &ledger.AdmitAccount{Account: firm.Address()}, ""); err != nil {
			return err
		}
		for asset := range layout.Assets {
			leg := ledger.Leg{From: d.keys[0].Address(), To: firm.Address(), Asset: d.asset(asset), Amount: d.amount(asset, 100), Reference: "CAPITAL"}
			if _, err := d.sendAndWait(ctx, d.keys[0], &ledger.Transfer{Legs: []ledger.Leg{leg}}, "Capital to begin with"); err != nil {
				return err
			}
		}
	}
	if err := d.setBoardKeys(ctx); err != nil || len(d.firms) < 2 {
		return err
	}
	d.keys = append(d.keys, d.firms[1:]...) // include them in random payments
	return nil
}

// account returns the account with the given address, or nil if that account does not exist.
func (d *demo) account(a crypto.Address) (*wire.AccountInfo, error) {
	backend := d.node.Backend()
	view, err := backend.View(backend.Height())
	if err != nil {
		return nil, err
	}
	return view.Account(a)
}

// board returns the keys of the multisig account, or nil if there are too few firms.
func (d *demo) board() []*crypto.PrivateKey {
	if len(d.firms) < demoBoard {
		return nil
	}
	keys := slices.Clone(d.firms[:demoBoard])
	slices.SortFunc(keys, func(a, b *crypto.PrivateKey) int { return a.Address().Compare(b.Address()) })
	return keys
}

// setBoardKeys makes the first firm a multisig account, in that firm's first transaction.
func (d *demo) setBoardKeys(ctx context.Context) error {
	board := d.board()
	if board == nil {
		return nil
	}
	firm, err := d.account(d.firms[0].Address())
	if err != nil || firm == nil || firm.NextNonce > 0 {
		return err
	}
	op := ledger.SetKeys{Threshold: demoQuorum}
	for _, key := range board {
		op.Keys = append(op.Keys, ledger.Key{Address: key.Address(), Weight: 1})
	}
	_, err = d.sendAndWait(ctx, d.firms[0], &op, "From now on two of the board sign")
	return err
}

// payMultisig makes a payment from the multisig account. The multisig account first receives the
// same amount from another account, so that it never runs out of funds.
func (d *demo) payMultisig(ctx context.Context) error {
	board := d.board()
	if board == nil {
		return nil
	}
	from, to := d.pair()
	income := ledger.Leg{From: from.Address(), To: d.firms[0].Address(), Asset: d.asset(1), Amount: d.amount(1, 1), Reference: "BOARD-1"}
	r, err := d.sendAndWait(ctx, from, &ledger.Transfer{Legs: []ledger.Leg{income}}, "Order for the board's firm")
	if err != nil || r.Code != uint32(ledger.Applied) {
		return err // without the income, skip the payment
	}
	leg := ledger.Leg{From: income.To, To: to.Address(), Asset: income.Asset, Amount: income.Amount, Reference: income.Reference}
	tx, err := d.sign(leg.From, &ledger.Transfer{Legs: []ledger.Leg{leg}}, "Agreed by the board", board[:demoQuorum]...)
	if err != nil {
		return err
	}
	return d.submit(ctx, tx)
}
