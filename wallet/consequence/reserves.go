package consequence

import (
	"errors"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// committedReserves warns if a bank's issuer signs away reserves that are committed to holds. The simulation says
// which signers are such issuers, so other payments need no further call.
func (c *checker) committedReserves(t Transaction) {
	if t.Simulation == nil {
		return
	}
	for _, signer := range t.Simulation.Authorisers {
		if signer.DepositAsset != nil && debits(t.Simulation.Events, signer.Account) {
			c.check("this moves reserves that are committed to holds", func() error {
				return c.shortfall(*signer.DepositAsset, t.Simulation.Events)
			})
		}
	}
}

// takesAvailable reports whether an event lowers the available balance of Event.From.
func takesAvailable(e *ledger.Event) bool {
	change := e.Type.Movement().From
	return change == ledger.BalanceDebit || change == ledger.BalanceHold
}

// debits reports whether the events lower an available balance of the account, except by a conversion, which the ledger
// itself keeps from using committed reserves.
func debits(events []wire.Event, account crypto.Address) bool {
	for _, e := range events {
		if e.From == account && takesAvailable(&e.Event) && !e.Type.Converts() {
			return true
		}
	}
	return false
}

func (c *checker) shortfall(asset crypto.Address, events []wire.Event) error {
	deposit, err := c.node.DepositAsset(c.ctx, asset)
	if err != nil {
		return err
	}
	if deposit.Position == nil {
		return errors.New("the node does not show the reserve")
	}
	var out, in ledger.Amount // a sum that overflows is no reason for a warning
	for i, e := range events {
		if e.Asset != deposit.ReserveAsset {
			continue
		}
		capture := e.Type == ledger.EventReservesMoved && i > 0 && events[i-1].Type.Captures() // it uses its own commitment
		if e.From == deposit.Issuer && takesAvailable(&e.Event) && !capture {
			out, _ = out.Add(e.Amount)
		}
		if e.To == deposit.Issuer && e.Type.Movement().To == ledger.BalanceCredit {
			in, _ = in.Add(e.Amount)
		}
	}
	p := deposit.Position
	if net, ok := out.Sub(in); ok && !p.Committed.IsZero() && net.Cmp(p.Uncommitted) > 0 {
		c.warn("this takes %s from the reserve of %s, but only %s is uncommitted.\n"+
			"Customers' holds rely on %s of the reserve, and their captures can fail until it is replenished.",
			c.money(net, deposit.ReserveAsset), deposit.Issuer, c.money(p.Uncommitted, deposit.ReserveAsset), c.money(p.Committed, deposit.ReserveAsset))
	}
	return nil
}

// reserveAccess warns if a bank's issuer grants an allowance with which the spender can move the reserve.
func (c *checker) reserveAccess(t Transaction, purpose ledger.Purpose, asset crypto.Address) {
	if purpose != ledger.PurposeIssue && purpose != ledger.PurposePay {
		return
	}
	if t.Simulation == nil || len(t.Simulation.Authorisers) == 0 {
		if purpose == ledger.PurposeIssue {
			c.warn("if the asset is a deposit asset, " + issuingSpendsReserves)
		}
		return
	}
	switch own := t.Simulation.Authorisers[0].DepositAsset; {
	case own == nil:
	case purpose == ledger.PurposeIssue && *own == asset:
		c.warn("the asset is a deposit asset, so " + issuingSpendsReserves)
	case purpose == ledger.PurposePay:
		c.check("the spender can pay from the bank's reserve", func() error {
			deposit, err := c.node.DepositAsset(c.ctx, *own)
			if err == nil && deposit.ReserveAsset == asset {
				c.warn("the owner's balance of this asset is its bank's reserve. The spender cannot take the part that is committed to holds,\n" +
					"but can take the rest, without which the bank's customers cannot pay other banks.")
			}
			return err
		})
	}
}

const issuingSpendsReserves = "the spender can spend the bank's reserves, up to the allowance's amount:\n" +
	"it can issue units to a customer, who pays them to another bank."
