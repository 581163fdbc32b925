//go:build long

package leak

import (
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// grant returns an allowance to pay the asset to anyone.
func (c *chain) grant(spender string, asset crypto.Address, amount ledger.Amount) *ledger.GrantAllowance {
	return &ledger.GrantAllowance{
		Spender: address(spender), Purpose: ledger.PurposePay, Asset: asset, Amount: amount, AnyPayee: true, Expiry: c.after(day),
	}
}

// secretLimit returns a random allowance limit, and registers it as a value that must not leak. It is large enough for
// several payments of secretAmount.
func (c *chain) secretLimit() ledger.Amount {
	amount := ledger.NewAmount(1e17 + c.random.Uint64N(1e17))
	c.markers.addAmount("the limit "+amount.String(), amount)
	return amount
}

func debit(legs ...ledger.Leg) *ledger.TransferFrom { return &ledger.TransferFrom{Legs: legs} }

// moreThanABalance is an amount larger than any account's balance, but within the allowance that the employer grants to
// the customer.
const moreThanABalance = 1 << 61

// allowancesBlock commits a block that grants and uses allowances, and starts a key recovery for the member's admin
// account. Afterwards, the customer has allowances from the employer and the tenant. strangersAct later empties the
// employer's account and freezes the tenant's.
func (c *chain) allowancesBlock() {
	limit := c.secretLimit()
	approve := ledgertest.ApproveCall(address(supplier), limit.Uint256().ToBig())
	wallet := c.walletTx(stranger, func(nonce ledger.Nonce) types.TxData {
		return ledgertest.EthereumCall(c.Network(), ledger.EnvelopeDynamicFee, nonce, c.eur, approve)
	})
	c.block(
		c.hide(wallet),
		c.secret(c.grant(supplier, c.eur, c.secretLimit()), employer),
		c.secret(c.grant(stranger, c.eur, c.secretLimit()), supplier),
		c.whole(c.grant(supplier, c.eur, ledger.NewAmount(900000)), customer),
		c.secret(c.grant(merchant, c.bond, c.secretLimit()), tenant),
		c.whole(c.grant(savings, c.bond, ledger.NewAmount(3200)), tenant),
		c.partial(&ledger.RevokeAllAllowances{}, tenant),
		c.whole(c.grant(customer, c.bond, ledger.NewAmount(3300)), tenant),
		c.partial(debit(c.secretLeg(stranger, merchant, c.eur), leg(customer, supplier, c.eur, 3400)), supplier),
		// The supplier uses an allowance to pay the customer. As the payee, the customer must not see the remaining
		// allowance.
		c.partialWithMemo(debit(leg(employer, customer, c.eur, 3500)), "A memo for the payee", supplier),
		c.secret(&ledger.ProposeRecovery{
			Member: address(member), Threshold: 1, Keys: []ledger.Key{{Address: address(signer), Weight: 1}}, VotingPeriod: 3600,
		}, member),
	)
}

// allowanceProbes returns transactions with which the customer tries to learn about the account s.name, by granting it an
// allowance or by spending from its allowances.
func (c *chain) allowanceProbes(s subject) []probe {
	one, account := ledger.NewAmount(1), s.account()
	list := []probe{{sender: customer, op: &ledger.Approve{Asset: c.bond, Spender: account, Amount: one}, pays: true}}
	if !s.thorough {
		return list
	}
	tooMuch := leg(s.name, savings, c.eur, moreThanABalance)
	return append(list,
		probe{sender: customer, op: c.grant(s.name, c.eur, one), pays: true},
		probe{sender: s.name, op: &ledger.RevokeAllowance{Spender: address(supplier), Purpose: ledger.PurposePay, Asset: c.eur}},
		probe{sender: supplier, op: debit(leg(s.name, customer, c.eur, 1))},
		probe{sender: customer, op: debit(leg(s.name, savings, c.eur, 1))},
		probe{sender: customer, op: debit(leg(tenant, savings, c.bond, 1))},
		probe{sender: customer, op: debit(tooMuch)},
		// This debit always fails, because the supplier has granted the customer no allowance. The error must not reveal
		// whether the first payer, s.name, has enough funds.
		probe{sender: customer, op: debit(leg(s.name, savings, c.eur, 2), leg(supplier, savings, c.eur, 1))},
		probe{sender: customer, op: &ledger.IssueFor{Owner: account, Asset: c.bond, To: address(savings), Amount: one}},
		probe{sender: customer, op: &ledger.AdmitFor{Owner: address(member), Account: account}},
	)
}

// allowanceIDs returns the IDs of the possible allowances between s.account() and the customer or the supplier.
func (c *chain) allowanceIDs(s subject) (ids []any) {
	for _, other := range []crypto.Address{address(customer), address(supplier)} {
		ids = append(ids,
			ledger.AllowanceID{Owner: s.account(), Spender: other, Purpose: ledger.PurposePay, Asset: c.eur},
			ledger.AllowanceID{Owner: other, Spender: s.account(), Purpose: ledger.PurposePay, Asset: c.eur})
	}
	return ids
}

func allowanceFilters(s subject) []any {
	return []any{
		object{"owner": s.account()}, object{"spender": s.account()},
		object{"owner": s.account(), "spender": address(customer)}, object{"owner": s.account(), "spender": address(supplier)},
	}
}
