package consequence

import (
	"context"
	"errors"
	"slices"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// committedReserves finds harm if a bank's issuer signs away reserves that are committed to holds. The simulation says
// which signers are such issuers, so other payments need no further call.
func (c *checker) committedReserves(t Transaction) {
	if t.Simulation == nil {
		return
	}
	for _, signer := range t.Simulation.Authorisers {
		if signer.DepositAsset != nil && debits(t.Simulation.Events, signer.Account) {
			c.shortfall(*signer.DepositAsset, func(bank *wire.Deposit) ledger.Amount { return netOutflow(bank, t.Simulation.Events) })
		}
	}
}

// AssessBankPayments returns the findings for payments that the issuer of a deposit asset is about to sign, and that can be
// too many to simulate. The legs in signed are not yet applied. They use the reserve too, but are no reason for a finding.
func AssessBankPayments(ctx context.Context, node *client.Client, asset crypto.Address, unsigned, signed []ledger.Leg) Findings {
	return assess(ctx, node, func(c *checker) {
		c.shortfall(asset, func(bank *wire.Deposit) ledger.Amount {
			if paidIn(bank.ReserveAsset, unsigned).IsZero() {
				return ledger.Amount{}
			}
			// A payment in the deposit asset can convert, and so use up the uncommitted reserve before the others are applied.
			all := slices.Concat(unsigned, signed)
			sum, _ := paidIn(bank.ReserveAsset, all).Add(paidIn(asset, all))
			return sum
		})
	})
}

// paidIn sums the legs that pay another account in an asset. Legs whose sum overflows exceed any balance, and cannot be paid.
func paidIn(asset crypto.Address, legs []ledger.Leg) (sum ledger.Amount) {
	for _, leg := range legs {
		if leg.Asset == asset && leg.To != leg.From {
			sum, _ = sum.Add(leg.Amount)
		}
	}
	return sum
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

// shortfall compares the uncommitted reserve of a deposit asset's bank with the amount that leaves the reserve.
func (c *checker) shortfall(asset crypto.Address, outflow func(*wire.Deposit) ledger.Amount) {
	c.checkVisible(CommittedReserve, "this moves reserves that are committed to holds", func() error {
		bank, err := c.node.DepositAsset(c.ctx, asset)
		if err != nil {
			return err
		}
		p := bank.Position
		if p == nil {
			return errors.New("the node does not show the reserve")
		}
		if out := outflow(bank); !p.Committed.IsZero() && out.Cmp(p.Uncommitted) > 0 {
			c.harm(CommittedReserve, "this takes %s from the reserve of %s, but only %s is uncommitted.\n"+
				"Customers' holds rely on %s of the reserve, and their captures can fail until it is replenished.\n"+
				"Take at most the uncommitted amount, or first add to the reserve.",
				c.money(out, bank.ReserveAsset), bank.Issuer, c.money(p.Uncommitted, bank.ReserveAsset), c.money(p.Committed, bank.ReserveAsset))
		}
		return nil
	})
}

// netOutflow returns the amount by which the events lower a bank's available reserve, or zero if they do not.
func netOutflow(bank *wire.Deposit, events []wire.Event) ledger.Amount {
	var out, in ledger.Amount // a sum that overflows is no reason for a finding
	for i, e := range events {
		if e.Asset != bank.ReserveAsset {
			continue
		}
		capture := e.Type == ledger.EventReservesMoved && i > 0 && events[i-1].Type.Captures() // it uses its own commitment
		if e.From == bank.Issuer && takesAvailable(&e.Event) && !capture {
			out, _ = out.Add(e.Amount)
		}
		if e.To == bank.Issuer && e.Type.Movement().To == ledger.BalanceCredit {
			in, _ = in.Add(e.Amount)
		}
	}
	net, _ := out.Sub(in)
	return net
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
