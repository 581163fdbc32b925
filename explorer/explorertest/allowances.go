package explorertest

import (
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// NewLatest is like New, but the chain starts at the latest protocol version.
func NewLatest(t testing.TB, seed uint64) *Chain {
	t.Helper()
	return NewOf(t, seed, func(g *ledger.Genesis) { g.Protocol = ledger.Protocol })
}

// Apply is like Block, but fails the test if a transaction is refused.
func (c *Chain) Apply(txs ...*ledger.Tx) *explorer.Block {
	c.t.Helper()
	b := c.Block(txs...)
	for i, result := range b.Results {
		if result.Code != ledger.Applied {
			c.t.Fatalf("block %d, %s: %s", b.Height, txs[i].Op.Kind(), result.Code)
		}
	}
	return b
}

// GrowAllowances adds blocks of random transactions that grant, use and revoke allowances.
func (c *Chain) GrowAllowances(blocks int) {
	c.t.Helper()
	for range blocks {
		var txs []*ledger.Tx
		for range c.random.IntN(8) {
			by, op := c.allowanceOperation()
			txs = append(txs, c.Sign(by, op, ""))
		}
		c.Block(txs...)
	}
}

func (c *Chain) allowanceOperation() (string, ledger.Operation) {
	by := c.person()
	other := ledgertest.Address(c.person())
	coin := c.net.Settlement
	amount := ledger.NewAmount(10 * (1 + c.random.Uint64N(2)))
	switch n := c.random.IntN(20); {
	case n < 7:
		return c.grant(by, other)
	case n < 10:
		return by, &ledger.Approve{Asset: coin, Spender: other, Amount: pick(c, amount, ledger.Amount{})}
	case n < 16:
		op := &ledger.TransferFrom{}
		for range 1 + c.random.IntN(2) {
			op.Legs = append(op.Legs, ledger.Leg{From: ledgertest.Address(c.person()), To: other, Asset: coin, Amount: amount})
		}
		return by, op
	}
	return by, pick[ledger.Operation](c,
		&ledger.RevokeAllowance{Spender: other, Purpose: ledger.PurposePay, Asset: coin}, &ledger.RevokeAllAllowances{},
		&ledger.IssueFor{Owner: ledgertest.Address("issuer"), Asset: c.AssetOf("BOND"), To: other, Amount: amount},
		&ledger.AdmitFor{Owner: ledgertest.Address("m0"), Account: c.stranger()},
	)
}

// grant returns a random grant and its sender, which is `by` if the purpose is to pay.
func (c *Chain) grant(by string, spender crypto.Address) (string, ledger.Operation) {
	op := &ledger.GrantAllowance{
		Spender: spender, Purpose: ledger.PurposePay, Asset: c.net.Settlement, Amount: ledger.NewAmount(10 * (1 + c.random.Uint64N(4))),
		Period: pick[uint64](c, 0, 60, 100), AnyPayee: true, Expiry: c.At(c.Top()).Time + 100 + ledger.UnixTime(c.random.IntN(900)),
	}
	switch c.random.IntN(8) {
	case 0:
		by = "issuer"
		op.Purpose = ledger.PurposeIssue
		op.Asset = c.AssetOf("BOND")
	case 1:
		by = "m0"
		op.Purpose = ledger.PurposeAdmit
		op.Asset = crypto.Address{}
	case 2:
		op.Period = 0
		op.Monthly = true
		op.AnyPayee = false
		op.Payees = []crypto.Address{spender}
	}
	return by, op
}

// StartRecovery adds a block in which the other founders vote to replace the keys of m1 with the key "new key".
func (c *Chain) StartRecovery() (proposal uint64) {
	c.t.Helper()
	proposal = uint64(len(under(c.state(), "proposal/"))) + 1
	keys, yes := []ledger.Key{{Address: ledgertest.Address("new key"), Weight: 1}}, &ledger.CastVote{Proposal: proposal, Choice: ledger.ChoiceYes}
	c.Apply(c.Sign("m0", &ledger.ProposeRecovery{Member: ledgertest.Address("m1"), Threshold: 1, Keys: keys, VotingPeriod: 3600}, ""),
		c.Sign("m2", yes, ""), c.Sign("m3", yes, ""))
	return proposal
}
