package consequence

import (
	"context"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// heldQuestion is what heldFunds checks.
const heldQuestion = "the account has held funds, which this freeze does not cover"

// BeforeSending repeats the checks of a freeze of an amount, for a draft that has all its signatures. Another order can have
// arrived since it was signed. Held funds only get a warning, or the holder could stop a signed freeze by creating a hold.
// For any other operation, it makes no call and finds nothing.
//
// A failed check for ReplacedFreeze counts as finding it. Its error is returned too, so that the caller can try again,
// unless the node denied the check to the API key.
func BeforeSending(ctx context.Context, node *client.Client, body *ledger.Body) (found Findings, err error) {
	op, ok := body.Op.(*ledger.FreezeBalance)
	if !ok {
		return nil, nil
	}
	found = assess(ctx, node, func(c *checker) {
		var capturable bool
		if capturable, err = c.replacing(body, op); capturable {
			c.check(heldQuestion, func() error { return c.heldFunds(op, false) })
		}
	})
	if client.IsNotPermitted(err) {
		err = nil
	}
	return found, err
}

func (c *checker) freezing(body *ledger.Body, op *ledger.FreezeBalance) {
	if capturable, _ := c.replacing(body, op); capturable { // an error is already a finding
		c.checkVisible(SurvivingHolds, heldQuestion, func() error { return c.heldFunds(op, true) })
	}
}

// replacing checks for ReplacedFreeze. It returns whether a capture could evade the freeze, and the node's error.
func (c *checker) replacing(body *ledger.Body, op *ledger.FreezeBalance) (capturable bool, err error) {
	var holder *wire.Holder
	c.checkHarm(ReplacedFreeze, "this replaces an amount that is already frozen", func() error {
		var pending ledger.Amount
		if pending, err = c.pendingFreeze(body, op); err != nil { // first, or one that is committed between the calls would be missed
			return err
		}
		if holder, err = c.node.Holder(c.ctx, op.Asset, op.Account); err != nil {
			return err
		}
		if !holder.FrozenAmount.IsZero() {
			c.replaced(op, holder.FrozenAmount, "is already frozen")
		}
		if !pending.IsZero() && pending != holder.FrozenAmount {
			c.replaced(op, pending, "is being frozen by a pending transaction")
		}
		return nil
	})
	return (holder == nil || !holder.Frozen) && !op.Amount.IsZero(), err
}

func (c *checker) replaced(op *ledger.FreezeBalance, amount ledger.Amount, state string) {
	c.harm(ReplacedFreeze, "%s of the account's balance %s, and this replaces that amount with %s.\n"+
		"The ledger keeps one amount for each holder, so give the total of all the orders that remain in force.\n"+
		"If you are repeating an interrupted command, the frozen amount may already include its order.",
		c.money(amount, op.Asset), state, c.money(op.Amount, op.Asset))
}

// pendingFreeze returns the amount that another pending transaction of the sender freezes for the same holder, or zero.
// A transaction with the same nonce does not count, because only one of the two can be applied.
func (c *checker) pendingFreeze(body *ledger.Body, op *ledger.FreezeBalance) (none ledger.Amount, _ error) {
	page, err := c.node.Pending(c.ctx, wire.PendingFilter{Account: &body.Sender}, wire.Page{Limit: maxPage})
	if err != nil {
		return none, err
	}
	for _, item := range page.Items {
		if item.Kind != op.Kind().String() || ledger.Nonce(item.Nonce) == body.Nonce {
			continue
		}
		tx, err := c.node.Transaction(c.ctx, item.Hash)
		if err != nil {
			return none, err
		}
		if tx == nil { // it has left the mempool without being committed
			continue
		}
		if other, ok := tx.Tx.Op.(*ledger.FreezeBalance); ok && other.Asset == op.Asset && other.Account == op.Account && !other.Amount.IsZero() {
			return other.Amount, nil
		}
	}
	return none, nil
}

// heldFunds finds harm before signing if the freeze needs funds that are on hold. Otherwise, holds only get a warning.
func (c *checker) heldFunds(op *ledger.FreezeBalance, signing bool) error {
	balance, err := c.node.Balance(c.ctx, op.Account, op.Asset, nil)
	if err != nil || balance.Held.IsZero() {
		return err
	}
	const uncovered = "this freeze does not cover the %s that the account has on hold, which can still leave by a capture.\n"
	held := c.money(balance.Held, op.Asset)
	if !signing || op.Amount.Cmp(balance.Available) <= 0 {
		c.warn(uncovered+"To stop captures too, run `tally asset freeze %s %s`.", held, op.Asset, op.Account)
	} else {
		c.harm(SurvivingHolds, uncovered+"Only %s is available. To stop captures, first run `tally asset freeze %s %s`, and then freeze the amount.",
			held, c.money(balance.Available, op.Asset), op.Asset, op.Account)
	}
	return nil
}
