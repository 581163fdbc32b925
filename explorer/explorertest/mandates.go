package explorertest

import (
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// Mandates is a chain in which bob collects direct debits in EUR, and a recovery of m1 is pending.
type Mandates struct {
	*Chain
	Grant    *ledger.Tx // alice lets bob collect 100.00 a month
	Debits   *ledger.Tx // bob collects 30.00 from alice, and all 77.77 that carol allowed
	Order    *ledger.Tx // dave pays 5.00 from alice to carol
	Issue    *ledger.Tx // dave issues 9.00 to alice
	Admit    *ledger.Tx // dave admits one of the 20 accounts that m0 allowed
	Refused  *ledger.Tx // bob tries to collect too much from alice
	Proposal uint64     // started the recovery
}

// NewMandates returns the chain.
func NewMandates(t testing.TB) *Mandates {
	t.Helper()
	alice := ledgertest.Address("alice")
	bob := ledgertest.Address("bob")
	carol := ledgertest.Address("carol")
	dave := ledgertest.Address("dave")
	m := &Mandates{Chain: NewOf(t, 29, withEuros)}
	eur := m.AssetOf("EUR")
	expiry := m.At(0).Time + 365*24*3600
	cents := ledger.NewAmount
	m.Grant = m.Sign("alice", &ledger.GrantAllowance{Spender: bob, Purpose: ledger.PurposePay, Asset: eur, Amount: cents(100_00),
		Monthly: true, Payees: []crypto.Address{bob}, Expiry: expiry}, "")
	m.Apply(m.Grant,
		m.Sign("carol", &ledger.Approve{Asset: eur, Spender: bob, Amount: cents(77_77)}, ""),
		m.Sign("alice", &ledger.GrantAllowance{Spender: dave, Purpose: ledger.PurposePay, Asset: eur, Amount: cents(50_00),
			Period: 7 * 24 * 3600, AnyPayee: true, Expiry: expiry}, ""),
		m.Sign("issuer", &ledger.GrantAllowance{Spender: dave, Purpose: ledger.PurposeIssue, Asset: eur, Amount: cents(1_000_00),
			AnyPayee: true, Expiry: expiry}, ""),
		m.Sign("m0", &ledger.GrantAllowance{Spender: dave, Purpose: ledger.PurposeAdmit, Amount: cents(20), AnyPayee: true, Expiry: expiry}, ""))
	m.Debits = m.Sign("bob", &ledger.TransferFrom{Legs: []ledger.Leg{
		{From: alice, To: bob, Asset: eur, Amount: cents(30_00), Reference: "POWER-1"},
		{From: carol, To: bob, Asset: eur, Amount: cents(77_77), Reference: "SECRET-LEG"},
	}}, "SECRET-MEMO")
	m.Order = m.Sign("dave", &ledger.TransferFrom{Legs: []ledger.Leg{{From: alice, To: carol, Asset: eur, Amount: cents(5_00)}}}, "ORDER-MEMO")
	m.Issue = m.Sign("dave", &ledger.IssueFor{Owner: ledgertest.Address("issuer"), Asset: eur, To: alice, Amount: cents(9_00)}, "ISSUE-MEMO")
	m.Admit = m.Sign("dave", &ledger.AdmitFor{Owner: ledgertest.Address("m0"), Account: ledgertest.Address("newcomer")}, "")
	m.Apply(m.Debits, m.Order, m.Issue, m.Admit)
	m.Refused = m.Sign("bob", &ledger.TransferFrom{Legs: []ledger.Leg{{From: alice, To: bob, Asset: eur, Amount: cents(70_01)}}}, "")
	m.Block(m.Refused)
	m.Proposal = m.StartRecovery()
	m.Block()
	return m
}

func withEuros(g *ledger.Genesis) {
	g.Protocol = ledger.Protocol
	g.Assets = append(g.Assets, ledger.GenesisAsset{Symbol: "EUR", Name: "Euro", Decimals: 2, Issuer: ledgertest.Address("issuer")})
	for _, name := range []string{"alice", "carol"} {
		g.Balances = append(g.Balances, ledger.GenesisBalance{Account: ledgertest.Address(name), Symbol: "EUR", Amount: ledger.NewAmount(500_00)})
	}
}
