package network

import (
	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Bank is a deposit asset whose reserve asset is Second. Accounts are given by their ledgertest names.
type Bank struct {
	Asset crypto.Address

	n      *Network
	issuer string
}

// FoundBank creates a deposit asset of validator 0's member. Its reserve is empty. The network needs
// ledger.ProtocolDeposits.
func (n *Network) FoundBank(symbol string) *Bank {
	n.t.Helper()
	b, member := &Bank{n: n, issuer: "issuer of " + symbol}, n.validators[0].name()
	n.Apply(&ledger.AdmitAccount{Account: ledgertest.Address(b.issuer)}, member)
	create := &ledger.CreateDeposit{Symbol: symbol, Name: symbol, ReserveAsset: b.reserveAsset(), Member: ledgertest.Address(member)}
	b.Asset = n.Apply(create, b.issuer, member).Events[0].Asset
	return b
}

func (b *Bank) reserveAsset() crypto.Address {
	var asset wire.Asset
	b.n.Read(0, &asset, Ask("ledger_getAsset", Second))
	return asset.Asset
}

// AddReserve issues units of the reserve asset to the bank.
func (b *Bank) AddReserve(units uint64) {
	b.n.t.Helper()
	b.n.Apply(&ledger.Issue{Asset: b.reserveAsset(), To: ledgertest.Address(b.issuer), Amount: ledger.NewAmount(units)}, "issuer")
}

// Open approves a customer, and issues units to it unless they are zero.
func (b *Bank) Open(customer string, units uint64) {
	b.n.t.Helper()
	b.n.Apply(&ledger.ApproveHolder{Asset: b.Asset, Account: ledgertest.Address(customer)}, b.issuer)
	if units > 0 {
		b.n.Apply(&ledger.Issue{Asset: b.Asset, To: ledgertest.Address(customer), Amount: ledger.NewAmount(units)}, b.issuer)
	}
}

// Choose has an approved customer choose the bank.
func (b *Bank) Choose(customer string) {
	b.n.t.Helper()
	b.n.Apply(&ledger.ChooseDeposit{Asset: b.Asset}, customer)
}

// Apply sends an operation through validator 0, and fails the test unless it is applied. The named accounts sign it, and
// the first is its sender.
func (n *Network) Apply(op ledger.Operation, names ...string) *wire.Receipt {
	n.t.Helper()
	c, err := client.Dial(n.t.Context(), n.RPC(0).URL())
	if err != nil {
		n.t.Fatal(err)
	}
	defer c.Close()
	var signers []client.Signer
	for _, name := range names {
		signers = append(signers, client.NewLocalSigner(ledgertest.Key(name)))
	}
	receipt, err := c.Pay(n.t.Context(), signers[0].Address(), op, client.PayOptions{}, signers...)
	if err != nil {
		n.t.Fatalf("%s by %s: %v", op.Kind(), names[0], err)
	}
	return receipt
}
