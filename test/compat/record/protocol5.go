package main

import (
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/test/compat/homes"
)

// The issuers of the two deposit assets.
const issuerA, issuerB = "issuer A", "issuer B"

// deposits founds two banks, and converts payments between them in every way. It leaves one committed hold open.
func (m *maker) deposits() {
	const customer, merchant, asset = homes.Customer, homes.Merchant, homes.DepositA
	m.foundBank("Bank A", issuerA, homes.DepositA, customer)
	m.foundBank("Bank B", issuerB, homes.DepositB, merchant)

	m.send(customer, "transfer", legs(m.leg(customer, merchant, asset, 300, "between banks")))
	m.send(merchant, "transfer", legs(m.leg(merchant, customer, homes.DepositB, 20, "refund")))
	m.ethereum(ledger.EnvelopeDynamicFee, customer, merchant, asset, 301)
	m.grant(customer, merchant, "pay", "100", object{"asset": m.assets[asset]})
	m.send(merchant, "transferFrom", legs(m.leg(customer, merchant, asset, 60, "MANDATE-3")))
	m.committedHolds()
	m.delegation()
}

// foundBank creates a deposit asset with a reserve, and a customer who has chosen it and holds some of it.
func (m *maker) foundBank(member, issuer, symbol, customer string) {
	euro := m.assets["EUR"]
	for _, name := range []string{issuer, customer} {
		m.send(member, "admitAccount", object{"account": m.address(name)})
	}
	create := object{"symbol": symbol, "name": "Euros at " + member, "reserveAsset": euro, "member": m.address(member)}
	asset := assetOf(m.send(issuer, "createDeposit", create, member))
	m.assets[symbol] = asset
	m.send("Bank A", "issue", object{"asset": euro, "to": m.address(issuer), "amount": "50000", "reference": "reserve"})
	m.send(issuer, "approveHolder", object{"asset": asset, "account": m.address(customer)})
	m.send(issuer, "issue", object{"asset": asset, "to": m.address(customer), "amount": "100000"})
	m.send(customer, "chooseDeposit", object{"asset": asset})
}

// committedHolds ends committed holds by expiry, release and capture, and captures part of the one that stays open.
func (m *maker) committedHolds() {
	commit := func(amount uint64, expiry int64) string {
		hold := m.leg(homes.Customer, homes.Merchant, homes.DepositA, amount, "order 9")
		hold["expiry"] = expiry
		m.send(homes.Customer, "createHold", hold)
		return m.holds[len(m.holds)-1]
	}
	commit(111, soon())
	m.send(homes.Merchant, "releaseHold", object{"hold": commit(30, far())})
	m.send(homes.Merchant, "captureHold", object{"hold": commit(20, far()), "amount": "20"})
	m.recording.CommittedHold = commit(400+homes.CommittedCents, far())
	m.send(homes.Merchant, "captureHold", object{"hold": m.recording.CommittedHold, "amount": "400", "reference": "part"})
}

// delegation uses each of the four allowances with which an issuer delegates its work.
func (m *maker) delegation() {
	const delegate = "dave"
	asset := m.assets[homes.DepositA]
	for _, purpose := range []string{"approve", "redeem", "freeze", "unfreeze"} {
		m.grant(issuerA, delegate, purpose, "100", object{"asset": asset})
	}
	for _, operation := range []string{"approveHolder", "freezeHolder", "unfreezeHolder"} {
		m.send(delegate, operation, object{"asset": asset, "account": m.address("alice")})
	}
	m.send(delegate, "redeem", object{"asset": asset, "from": m.address(homes.Customer), "amount": "50"}, homes.Customer)
}
