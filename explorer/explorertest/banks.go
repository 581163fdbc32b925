package explorertest

import (
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// Banks is a chain with the deposit assets EURA and EURB, whose reserve asset is EUR. Their issuers are bankA and
// bankB, of the members m0 and m1, and each has a reserve of 1,000.00. Both banks have approved all Customers. Alice,
// carol and bankA have chosen EURA, and bob and bankB EURB. Dave has not chosen. Alice has 500.00 EURA.
type Banks struct {
	*Chain
	Reserve, A, B crypto.Address
}

// Customers are the accounts that can hold the assets of Banks.
var Customers = []string{"alice", "bob", "carol", "dave", "bankA", "bankB"}

// NewBanks returns the chain.
func NewBanks(t testing.TB, seed uint64) *Banks {
	t.Helper()
	b := &Banks{Chain: NewOf(t, seed, withEuros)}
	b.Reserve = b.AssetOf("EUR")
	b.Apply(b.Sign("m0", &ledger.AdmitAccount{Account: ledgertest.Address("bankA")}, ""),
		b.Sign("m1", &ledger.AdmitAccount{Account: ledgertest.Address("bankB")}, ""))
	b.A, b.B = b.newBank("m0", "bankA", "EURA"), b.newBank("m1", "bankB", "EURB")
	b.Apply(b.Choose("alice", b.A), b.Choose("carol", b.A), b.Choose("bankA", b.A), b.Choose("bob", b.B), b.Choose("bankB", b.B),
		b.Sign("bankA", &ledger.Issue{Asset: b.A, To: ledgertest.Address("alice"), Amount: ledger.NewAmount(500_00)}, ""))
	return b
}

func (b *Banks) newBank(member, issuer, symbol string) crypto.Address {
	b.t.Helper()
	create := &ledger.CreateDeposit{Symbol: symbol, Name: "Deposits at " + issuer, ReserveAsset: b.Reserve, Member: ledgertest.Address(member)}
	b.Apply(b.SignTogether(create, issuer, member))
	asset := b.AssetOf(symbol)
	txs := []*ledger.Tx{b.Sign("issuer", &ledger.Issue{Asset: b.Reserve, To: ledgertest.Address(issuer), Amount: ledger.NewAmount(1_000_00)}, "")}
	for _, name := range Customers {
		txs = append(txs, b.Sign(issuer, &ledger.ApproveHolder{Asset: asset, Account: ledgertest.Address(name)}, ""))
	}
	b.Apply(txs...)
	return asset
}

// SignTogether returns a transaction with an expiry, which all of the accounts sign and the first one sends.
func (b *Banks) SignTogether(op ledger.Operation, signers ...string) *ledger.Tx {
	b.t.Helper()
	sender := ledgertest.Address(signers[0])
	body := ledger.Body{Sender: sender, Nonce: b.nonces[sender], Op: op, ValidUntil: b.At(b.Top()).Time + b.pause + 100}
	b.nonces[sender]++
	var keys []*crypto.PrivateKey
	for _, name := range signers {
		keys = append(keys, ledgertest.Key(name))
	}
	tx, code := ledger.Sign(b.net, body, ledger.SchemeBodyHash, keys...)
	if code != ledger.Applied {
		b.t.Fatalf("%s of %s: %s", op.Kind(), signers[0], code)
	}
	return tx
}

// Choose returns a transaction in which an account chooses a deposit asset.
func (b *Banks) Choose(by string, asset crypto.Address) *ledger.Tx {
	return b.SignTogether(&ledger.ChooseDeposit{Asset: asset}, by)
}

// Leg returns a payment between two named accounts.
func Leg(from, to string, asset crypto.Address, amount uint64, reference string) ledger.Leg {
	return ledger.Leg{From: ledgertest.Address(from), To: ledgertest.Address(to), Asset: asset, Amount: ledger.NewAmount(amount), Reference: reference}
}

// GrowPayments adds blocks of random transactions in the three assets. Some are refused.
func (b *Banks) GrowPayments(blocks int) {
	b.t.Helper()
	for range blocks {
		var txs []*ledger.Tx
		for range b.random.IntN(8) {
			by, op := b.bankOperation()
			txs = append(txs, b.SignTogether(op, by))
		}
		b.Block(txs...)
	}
}

func (b *Banks) bankOperation() (string, ledger.Operation) {
	c := b.Chain
	by, bank, asset := pick(c, Customers...), "bankA", b.A
	if c.random.IntN(2) == 0 {
		bank, asset = "bankB", b.B
	}
	leg := func(from string, asset crypto.Address) ledger.Leg {
		return Leg(from, pick(c, Customers...), asset, 1+c.random.Uint64N(300), c.reference())
	}
	switch n, holds := c.random.IntN(20), c.Holds(); {
	case n < 8:
		op := &ledger.Transfer{}
		for range pick(c, 1, 1, 3, 12) {
			op.Legs = append(op.Legs, leg(by, asset))
		}
		return by, op
	case n < 11:
		return bank, &ledger.Issue{Asset: asset, To: ledgertest.Address(by), Amount: c.amount()}
	case n == 11:
		return bank, &ledger.Redeem{Asset: asset, From: ledgertest.Address(bank), Amount: ledger.NewAmount(7)}
	case n == 12:
		return by, &ledger.ChooseDeposit{Asset: asset}
	case n == 13:
		return by, &ledger.Transfer{Legs: []ledger.Leg{leg(by, b.Reserve)}}
	case n < 17 || len(holds) == 0:
		l := leg(by, asset)
		for l.To == l.From {
			l = leg(by, asset)
		}
		return by, &ledger.CreateHold{From: l.From, To: l.To, Asset: asset, Amount: l.Amount, Reference: l.Reference,
			Expiry: c.At(c.Top()).Time + 60 + ledger.UnixTime(c.random.IntN(400))}
	}
	return b.endOfHold(pick(c, c.Holds()...))
}

// endOfHold returns an operation in which a hold's payee captures or releases it.
func (b *Banks) endOfHold(id crypto.Address) (string, ledger.Operation) {
	h, _, err := ledger.ReadHold(b.state(), id)
	if err != nil {
		b.t.Fatal(err)
	}
	payee := slices.IndexFunc(Customers, func(name string) bool { return ledgertest.Address(name) == h.To })
	return Customers[payee], pick[ledger.Operation](b.Chain, &ledger.CaptureHold{Hold: id, Amount: h.Amount, Reference: "all"},
		&ledger.CaptureHold{Hold: id, Amount: ledger.NewAmount(1)}, &ledger.ReleaseHold{Hold: id})
}
