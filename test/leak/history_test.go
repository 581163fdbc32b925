//go:build long

package leak

import (
	"slices"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// buildHistory commits the initial blocks. Most of them mix the customer's transactions with unrelated ones.
func (c *chain) buildHistory() {
	c.openingBlock()
	c.pendingTransactions()
	c.paymentsBlock()
	c.holdsBlocks()
	c.controlsBlock()
	c.allowancesBlock()
	c.depositsBlocks()
	c.block(
		c.secret(transfer(c.secretLeg(rival, stranger, c.eur)), rival),
		c.hide(c.fromWallet(stranger, c.secretLeg(stranger, merchant, c.bond))),
	)
	c.busyBlock = c.Height()
	c.block()
	c.emptyBlock = c.Height()
	c.block() // a receipt proof needs the header of a later block
}

// openingBlock commits the first block, in which other accounts spend nonce 0 on transactions hidden from the customer.
// It also creates holds and an allowance that all expire in the next block.
func (c *chain) openingBlock() {
	const expired = -time.Minute
	brief := c.grant(merchant, c.eur, c.secretLimit())
	brief.Expiry = c.after(expired)
	txs := []*ledger.Tx{
		c.secret(transfer(c.secretLeg(stranger, merchant, c.eur)), stranger),
		c.secret(new(ledger.CreateHold(c.hold(c.secretLeg(rival, merchant, c.eur), expired))), rival),
		c.whole(new(ledger.CreateHold(c.hold(leg(customer, supplier, c.eur, 1100), expired))), customer),
		c.secret(new(ledger.CreateHold(c.hold(c.secretLeg(supplier, stranger, c.eur), expired))), supplier),
		c.secret(&ledger.AdmitAccount{Account: address(newcomer)}, member),
		c.secret(&ledger.FreezeAccount{Account: address(frozen), Reference: c.secretText()}, member),
		c.secret(&ledger.SetKeys{Threshold: 1, Keys: []ledger.Key{{Address: address(signer), Weight: 1}}}, employer),
		c.secret(brief, rival),
	}
	// The customer can see which key signed this allowance. Grant it before the employer changes to a key that must stay
	// hidden from the customer.
	mandate := c.whole(c.grant(customer, c.eur, ledger.NewAmount(2*moreThanABalance)), employer)
	c.block(slices.Insert(txs, 1, mandate)...)
	c.signers[employer] = signer
}

// pendingTransactions adds transactions to the mempool. The test never commits them.
func (c *chain) pendingTransactions() {
	first := c.secret(transfer(c.secretLeg(stranger, rival, c.eur)), stranger)
	c.ownPending = c.whole(transfer(leg(customer, supplier, c.eur, 1200)), customer)
	c.submit(
		first,
		c.ownPending,
		c.partial(transfer(c.secretLeg(employer, stranger, c.eur), leg(employer, customer, c.eur, 1300)), employer),
		c.secret(transfer(c.secretLeg(supplier, merchant, c.eur)), supplier),
		c.secret(transfer(c.secretLeg(supplier, customer, c.eur)), supplier), // hidden from its payee while it is pending
		c.partial(transfer(c.secretLeg(supplier, merchant, c.eur), leg(customer, supplier, c.eur, 1350)), supplier, customer),
	)
}

// batchLegs is the number of payments in the large batch transfer. It exceeds the default page size of every list.
const batchLegs = 110

func (c *chain) paymentsBlock() {
	salary := leg(employer, customer, c.eur, 250000)
	var legs []ledger.Leg
	for i := range batchLegs {
		legs = append(legs, c.secretLeg(employer, []string{stranger, rival, merchant, newcomer}[i%4], c.eur))
	}
	legs[batchLegs-5] = salary
	c.largeBatch = c.partial(transfer(legs...), employer)
	c.smallBatch = c.partial(transfer(c.secretLeg(employer, stranger, c.bond), salary), employer)
	c.exchange = c.partial(transfer(leg(customer, supplier, c.eur, 1800), leg(supplier, customer, c.bond, 1900),
		c.secretLeg(supplier, merchant, c.eur)), supplier, customer)

	sameReference := c.secretLeg(stranger, merchant, c.eur)
	sameReference.Reference = ownReference
	overdraft := func(from, to string) ledger.Leg { return leg(from, to, c.eur, 1<<63) }
	wallet := c.fromWallet(customer, leg(customer, supplier, c.bond, 1400))
	c.shared = append(c.shared, wallet)
	c.block(
		c.secret(transfer(sameReference), stranger),
		c.largeBatch, c.smallBatch, wallet,
		c.hide(c.fromWallet(rival, c.secretLeg(rival, stranger, c.eur))),
		c.whole(transfer(leg(supplier, savings, c.eur, 1500)), supplier),
		c.whole(transfer(leg(customer, savings, c.eur, 1600), leg(customer, supplier, c.eur, 1700)), customer),
		c.exchange,
		c.failing(c.partial(transfer(overdraft(customer, supplier), c.secretLeg(supplier, merchant, c.eur)), supplier, customer)),
		c.failing(c.partial(transfer(c.secretLeg(supplier, merchant, c.eur), overdraft(customer, supplier)), supplier, customer)),
		c.failing(c.secret(transfer(c.secretLeg(supplier, customer, c.eur), overdraft(supplier, customer)), supplier)),
		c.failing(c.hide(c.fromWallet(supplier, overdraft(supplier, customer)))),
		c.failing(c.whole(transfer(overdraft(customer, supplier)), customer)),
		c.failing(c.secret(transfer(c.secretLeg(stranger, rival, c.eur), overdraft(stranger, merchant)), stranger)),
		c.failing(c.partial(transfer(leg(employer, customer, c.eur, 2000), c.secretLeg(employer, rival, c.eur),
			overdraft(employer, stranger)), employer)),
	)
}

// holdsBlocks creates holds, and then captures, settles or releases some of them.
func (c *chain) holdsBlocks() {
	create := func(l ledger.Leg, arbiter string) *ledger.CreateHold {
		h := ledger.CreateHold(c.hold(l, day))
		if arbiter != "" {
			h.Arbiter = address(arbiter)
		}
		return &h
	}
	open := c.secret(create(c.secretLeg(stranger, merchant, c.eur), rival), stranger)
	captured := c.secret(create(c.secretLeg(rival, supplier, c.bond), ""), rival)
	released := c.secret(create(c.secretLeg(stranger, supplier, c.eur), ""), stranger)
	outgoing := c.whole(create(leg(customer, supplier, c.eur, 2100), ""), customer)
	incoming := c.whole(create(leg(supplier, savings, c.eur, 2200), ""), supplier)
	arbitrated := c.whole(create(leg(supplier, employer, c.eur, 2300), customer), supplier)
	c.block(open, outgoing, captured, incoming, released, arbitrated,
		c.whole(create(leg(tenant, customer, c.bond, 2350), ""), tenant),
		c.secret(create(c.secretLeg(stranger, merchant, c.points), ""), stranger))

	c.block(
		c.partial(&ledger.Settle{
			Captures: []ledger.Capture{
				{Hold: c.holdID(captured), By: address(supplier), Amount: captured.Op.(*ledger.CreateHold).Amount},
				{Hold: c.holdID(outgoing), By: address(supplier), Amount: ledger.NewAmount(600)},
			},
			Legs: []ledger.Leg{c.secretLeg(supplier, stranger, c.eur), leg(supplier, customer, c.eur, 2400)},
			Holds: []ledger.Hold{
				c.hold(c.secretLeg(supplier, merchant, c.eur), day), c.hold(leg(supplier, customer, c.bond, 2500), day),
			},
		}, supplier),
		// This settlement creates a hold for the customer, but its only payment is between other accounts.
		c.partial(&ledger.Settle{
			Legs:  []ledger.Leg{c.secretLeg(supplier, stranger, c.eur)},
			Holds: []ledger.Hold{c.hold(leg(supplier, customer, c.eur, 2550), day)},
		}, supplier),
		c.secret(&ledger.ReleaseHold{Hold: c.holdID(released)}, supplier),
		c.whole(&ledger.CaptureHold{Hold: c.holdID(incoming), Amount: ledger.NewAmount(700)}, savings),
		c.whole(&ledger.CaptureHold{Hold: c.holdID(arbitrated), Amount: ledger.NewAmount(800)}, customer),
	)
}

// controlsBlock commits a block of administrative operations: issuance, redemption, clawbacks and freezes.
func (c *chain) controlsBlock() {
	bond := c.bond
	own := address(customer)
	other := address(stranger)
	c.block(append([]*ledger.Tx{
		c.secret(&ledger.Issue{Asset: bond, To: other, Amount: c.secretAmount(), Reference: c.secretText()}, issuer),
		c.whole(&ledger.Issue{Asset: bond, To: own, Amount: ledger.NewAmount(2600)}, issuer),
		c.secret(&ledger.Redeem{Asset: bond, From: other, Amount: c.secretAmount(), Reference: c.secretText()}, issuer, stranger),
		c.secret(&ledger.Clawback{Asset: bond, From: other, To: address(issuer), Amount: c.secretAmount(), Reason: 1}, issuer),
		c.secret(&ledger.FreezeBalance{Asset: bond, Account: other, Amount: c.secretAmount(), Reference: c.secretText()}, issuer),
		c.secret(&ledger.FreezeHolder{Asset: bond, Account: address(frozen), Reference: c.secretText()}, issuer),
		c.partial(&ledger.Propose{VotingPeriod: 3600, Actions: ledger.ActionList{
			&ledger.FreezeAccountAction{Account: address(frozen), Reference: c.secretText()},
			&ledger.FreezeAccountAction{Account: own, Reference: c.secretText()}, &ledger.UnfreezeAccountAction{Account: own},
		}}, member),
	}, c.ownControls()...)...)
}

// strangersAct makes changes to other accounts that the customer must not be able to detect. It empties two accounts, so
// a response that depends on their balances would change.
func (c *chain) strangersAct() {
	txs := []*ledger.Tx{
		c.secret(&ledger.AdmitAccount{Account: address(latecomer)}, member),
		c.secret(&ledger.FreezeBalance{Asset: c.bond, Account: address(stranger)}, issuer),
		c.secret(&ledger.FreezeHolder{Asset: c.bond, Account: address(tenant)}, issuer), // the payer of a hold for the customer
		c.secret(new(ledger.CreateHold(c.hold(c.secretLeg(merchant, latecomer, c.eur), day))), merchant),
		c.blockByBankB(),
	}
	for _, name := range []string{stranger, employer} {
		var legs []ledger.Leg
		for _, asset := range []crypto.Address{c.eur, c.bond, c.points} {
			all := c.balance(name, asset).Available
			legs = append(legs, ledger.Leg{From: address(name), To: address(latecomer), Asset: asset, Amount: all})
		}
		txs = append(txs, c.secret(transfer(legs...), name))
	}
	c.block(append(txs, c.strangersUseBanks()...)...)
	c.submit(c.secret(transfer(c.secretLeg(merchant, rival, c.eur)), merchant))
}

// closingBlocks commits two blocks and submits a transaction, so that open subscriptions and filters have data to
// deliver. Readers of the streams stop when they see the last block or the pending transaction.
func (c *chain) closingBlocks() (batch, pending *ledger.Tx) {
	legs := slices.Repeat([]ledger.Leg{leg(supplier, customer, c.eur, 2900)}, batchLegs)
	batch = c.partial(transfer(append(legs, c.secretLeg(supplier, rival, c.eur))...), supplier)
	c.block(c.secret(transfer(c.secretLeg(rival, stranger, c.eur)), rival), batch)
	c.block(c.whole(transfer(leg(customer, supplier, c.eur, 3000)), customer))
	pending = c.whole(transfer(leg(customer, supplier, c.eur, 3100)), customer)
	c.submit(pending)
	return batch, pending
}
