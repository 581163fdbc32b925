package ledgertest

import (
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Banks is a council of four members with two deposit assets, whose reserve asset is GOLD.
//
//	Member  Issuer  Asset  Reserve  Customers
//	m0      bankA   DEPA   1,000    alice, who has 5,000 DEPA, and carol
//	m1      bankB   DEPB   1,000    bob and erin
//
// Each customer is sponsored by its bank's member, and has chosen its bank's asset. The account "issuer" issues GOLD.
type Banks struct {
	*Council
	A, B, Reserve crypto.Address // DEPA, DEPB and GOLD
}

// BanksGenesis returns the genesis that NewBanks uses. It has the accounts and the reserves, but no deposit assets,
// because only transactions can create them.
func BanksGenesis() *ledger.Genesis {
	const power = ledger.MinFoundingPower
	g := CouncilGenesis(power, power, power, power)
	g.Protocol = ledger.ProtocolDeposits
	for _, a := range [][2]string{{"bankA", "m0"}, {"alice", "m0"}, {"carol", "m0"}, {"bankB", "m1"}, {"bob", "m1"}, {"erin", "m1"}} {
		g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: Address(a[0]), Member: Address(a[1])})
	}
	for _, issuer := range []string{"bankA", "bankB"} {
		g.Balances = append(g.Balances, ledger.GenesisBalance{Account: Address(issuer), Symbol: "GOLD", Amount: ledger.NewAmount(1000)})
	}
	return g
}

// NewBanks creates a network with two banks.
func NewBanks(t testing.TB) *Banks {
	t.Helper()
	return FoundBanks(t, NewCouncilOf(t, BanksGenesis()))
}

// FoundBanks creates the two banks on a council whose genesis is, or extends, BanksGenesis. A test that needs the
// blocks can set Observe first.
func FoundBanks(t testing.TB, c *Council) *Banks {
	t.Helper()
	b := &Banks{Council: c, Reserve: c.Asset("GOLD")}
	b.A = b.Found(t, "m0", "bankA", "DEPA", "alice", "carol")
	b.B = b.Found(t, "m1", "bankB", "DEPB", "bob", "erin")
	b.mustApply(t, c.Sign(t, "bankA", &ledger.Issue{Asset: b.A, To: Address("alice"), Amount: ledger.NewAmount(5000)}))
	return b
}

// Found creates a deposit asset in one block, in which the customers are also approved and choose it.
func (b *Banks) Found(t testing.TB, member, issuer, symbol string, customers ...string) crypto.Address {
	t.Helper()
	create := b.SignTogether(t, &ledger.CreateDeposit{Symbol: symbol, Name: symbol, ReserveAsset: b.Reserve, Member: Address(member)}, issuer, member)
	asset, txs := b.Net.AssetAddress(create.Sender, create.Nonce), []*ledger.Tx{create}
	for _, name := range customers {
		txs = append(txs,
			b.Sign(t, issuer, &ledger.ApproveHolder{Asset: asset, Account: Address(name)}),
			b.Sign(t, name, &ledger.ChooseDeposit{Asset: asset}))
	}
	b.mustApply(t, txs...)
	return asset
}

func (b *Banks) mustApply(t testing.TB, txs ...*ledger.Tx) {
	t.Helper()
	for i, code := range Codes(b.Apply(t, txs...)) {
		if code != ledger.Applied {
			t.Fatalf("%s: %s", txs[i].Op.Kind(), code)
		}
	}
}
