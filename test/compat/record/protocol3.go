package main

import (
	"math/big"

	"github.com/ethereum/go-ethereum/core/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/test/compat/homes"
)

// grant grants an allowance. Unless terms says otherwise, the allowance is in euros, permits any payee and lasts a year.
func (m *maker) grant(owner, spender, purpose, amount string, terms object) {
	terms["spender"] = m.address(spender)
	terms["purpose"] = purpose
	terms["amount"] = amount
	terms["anyPayee"] = terms["payees"] == nil
	if purpose != "admit" && terms["asset"] == nil {
		terms["asset"] = m.assets["EUR"]
	}
	if terms["expiry"] == nil {
		terms["expiry"] = far()
	}
	m.send(owner, "grantAllowance", terms)
}

// allowances performs every operation on allowances. It leaves alice's mandate for bob with 40 of 100 cents
// remaining, and creates the account of homes.Payer.
func (m *maker) allowances() {
	euro := m.assets["EUR"]
	m.grant("alice", "carol", "pay", "5", object{"expiry": soon()}) // expires
	m.grant("alice", "bob", "pay", "100", object{"payees": []string{m.address("bob")}})
	m.send("bob", "transferFrom", legs(m.leg("alice", "bob", "EUR", 60, "MANDATE-1")))
	m.grant("bob", "alice", "pay", "500", object{"monthly": true})
	m.send("alice", "transferFrom", legs(m.leg("bob", "dave", "EUR", 7, "MANDATE-2")))

	m.grant("Bank A", "dave", "admit", "1", object{})
	m.send("dave", "admitFor", object{"owner": m.address("Bank A"), "account": m.address(homes.Payer)}) // exhausts the allowance
	m.grant("Bank A", "dave", "issue", "200000", object{"period": 24 * 3600})
	m.send("dave", "issueFor", object{"owner": m.address("Bank A"), "asset": euro, "to": m.address(homes.Payer), "amount": "100000", "reference": "start"})

	m.send("dave", "approve", object{"asset": euro, "spender": m.address("alice"), "amount": "9"})
	m.send("dave", "revokeAllowance", object{"spender": m.address("alice"), "purpose": "pay", "asset": euro})
	m.callToken("dave", ledgertest.ApproveCall(m.keys["bob"].Address(), big.NewInt(3)))
	m.callToken("bob", ledgertest.TransferFromCall(m.keys["dave"].Address(), m.keys["alice"].Address(), big.NewInt(1)))
	m.send("dave", "revokeAllAllowances", object{})
}

// callToken sends an ERC-20 call to the asset NOTE.
func (m *maker) callToken(from string, data []byte) {
	m.sendEthereum(from, "NOTE", func(network *ledger.Network, nonce ledger.Nonce, token crypto.Address) types.TxData {
		return ledgertest.EthereumCall(network, ledger.EnvelopeDynamicFee, nonce, token, data)
	})
}

// recoveries starts two recoveries of Bank D's admin account. The first is cancelled, and the second stays pending.
func (m *maker) recoveries() {
	start := func() {
		request := object{"member": m.address("Bank D"), "threshold": 2, "keys": m.sorted("erin", "gina"), "votingPeriod": 3600, "delay": 0}
		m.vote(proposalOf(m.send("Bank A", "proposeRecovery", request)), yes, "Bank B", "Bank C")
	}
	start()
	m.send("Bank D", "cancelRecovery", object{})
	start()
}
