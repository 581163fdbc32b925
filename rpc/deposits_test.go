package rpc

import (
	"reflect"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
)

// interbank has two deposit assets, whose reserve asset is the settlement asset, which Alice issues.
//
//	Asset  Issuer   Reserve  Customer
//	a      notary   1,000    Bob, who has 5,000
//	b      bankB    0        shop
type interbank struct {
	*bank
	a, b, bankB crypto.Address
}

func newInterbank(t *testing.T) *interbank {
	k := &interbank{bank: newBank(t, func(g *ledger.Genesis) {
		g.Protocol = ledger.ProtocolDeposits
		g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: ledgertest.Address("bankB")})
		for i := range g.Accounts {
			g.Accounts[i].Member = founder
		}
		ledgertest.AddMember(g, "founder", ledger.MinFoundingPower, "validator", "issuer", "registrar")
	})}
	k.bankB = ledgertest.Address("bankB")
	k.keys[founder], k.keys[k.bankB] = ledgertest.Key("founder"), ledgertest.Key("bankB")
	k.a = k.openBank(k.notary, "DEPA", k.node.net.Settlement, bob)
	k.b = k.openBank(k.bankB, "DEPB", k.node.net.Settlement, k.shop)
	k.must(k.notary, &ledger.Issue{Asset: k.a, To: bob, Amount: ledger.NewAmount(5000)})
	return k
}

// must commits an operation, which must be applied.
func (k *interbank) must(sender crypto.Address, op ledger.Operation) *wire.Receipt {
	k.t.Helper()
	receipt := k.node.receipts[k.do(sender, op).Hash]
	if receipt.Code != 0 {
		k.t.Fatalf("%s: %s", receipt.Kind, receipt.Message)
	}
	return receipt
}

// openBank creates a deposit asset, which the customer chooses.
func (k *interbank) openBank(issuer crypto.Address, symbol string, reserve, customer crypto.Address) crypto.Address {
	k.t.Helper()
	asset := k.must(issuer, &ledger.CreateDeposit{Symbol: symbol, Name: symbol, ReserveAsset: reserve, Member: founder}).Events[0].Asset
	k.must(issuer, &ledger.ApproveHolder{Asset: asset, Account: customer})
	k.must(customer, &ledger.ChooseDeposit{Asset: asset})
	return asset
}

// toShop returns a leg from Bob to the shop, which converts.
func (k *interbank) toShop(amount uint64) ledger.Leg {
	return ledger.Leg{From: bob, To: k.shop, Asset: k.a, Amount: ledger.NewAmount(amount), Reference: "INV-1"}
}

// holdFor commits a hold of Bob's deposits, and returns its ID.
func (k *interbank) holdFor(payee crypto.Address, amount uint64) crypto.Address {
	k.t.Helper()
	return k.must(bob, &ledger.CreateHold{From: bob, To: payee, Asset: k.a, Amount: ledger.NewAmount(amount), Expiry: genesisTime + 1000}).Events[0].Other
}

func TestDepositPositionShowsExactlyWhatTheBankCanSettle(t *testing.T) {
	k := newInterbank(t)
	h, reserve := k.unbound(), k.node.net.Settlement
	freeze := func(amount uint64) {
		k.must(alice, &ledger.FreezeBalance{Asset: reserve, Account: k.notary, Amount: ledger.NewAmount(amount)})
	}
	for i, step := range []struct {
		do                                      func()
		supply, reserve, committed, uncommitted uint64
	}{
		{func() {}, 5000, 1000, 0, 1000},
		{func() { k.must(bob, transferOfLegs(k.toShop(100))) }, 4900, 900, 0, 900},
		{func() { k.holdFor(k.shop, 200) }, 4900, 900, 200, 700},
		{func() { k.hold(k.notary, alice, crypto.Address{}, 1000) }, 4900, 900, 200, 650},
		{func() { freeze(800) }, 4900, 900, 200, 0},
		{func() { freeze(30) }, 4900, 900, 200, 620},
		{func() { k.freeze(k.notary) }, 4900, 900, 200, 0},
	} {
		step.do()
		var got wire.Deposit
		h.result(t, &got, "ledger_getDeposit", k.a)
		want := wire.Deposit{Asset: k.a, Issuer: k.notary, Member: founder, MemberName: "founder", ReserveAsset: reserve, Position: &wire.BankPosition{
			Supply: ledger.NewAmount(step.supply), Reserve: ledger.NewAmount(step.reserve),
			Committed: ledger.NewAmount(step.committed), Uncommitted: ledger.NewAmount(step.uncommitted),
		}}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("step %d: got %+v with %+v, want %+v with %+v", i, got, got.Position, want, want.Position)
		}
		for amount, code := range map[uint64]ledger.Code{step.uncommitted: ledger.Applied, step.uncommitted + 1: ledger.CodeBankCannotSettle} {
			var result wire.Simulation
			h.result(t, &result, "ledger_simulate", k.body(bob, transferOfLegs(k.toShop(amount))))
			if amount > 0 && result.Code != uint32(code) {
				t.Errorf("step %d: a payment of %d has the result %q, want %s", i, amount, result.Message, code)
			}
		}
	}
}

func TestOnlyTheIssuersBoundKeyGetsTheDepositPosition(t *testing.T) {
	k := newInterbank(t)
	for _, key := range []crypto.Address{k.notary, bob, alice} {
		if got := askFor[wire.Deposit](k.bank, key, "ledger_getDeposit", k.a); got.Issuer != k.notary || (got.Position != nil) != (key == k.notary) {
			t.Errorf("the key of %s gets %+v", key, got)
		}
	}
	other := k.must(k.notary, &ledger.CreateAsset{Symbol: "POINTS", Name: "Points"}).Events[0].Asset
	for _, address := range []crypto.Address{other, k.node.net.Settlement, k.notary, {}} {
		if got := askFor[wire.Deposit](k.bank, k.notary, "ledger_getDeposit", address); got != nil {
			t.Errorf("%s is the deposit asset %+v", address, got)
		}
	}
}

func TestDepositChoicesArePagedByReserveAsset(t *testing.T) {
	k := newInterbank(t)
	gold := k.must(alice, &ledger.CreateAsset{Symbol: "GOLD", Name: "Gold"}).Events[0].Asset
	want := []wire.DepositChoice{{ReserveAsset: k.node.net.Settlement, Asset: k.a}, {ReserveAsset: gold, Asset: k.openBank(alice, "DEPG", gold, bob)}}
	slices.SortFunc(want, func(x, y wire.DepositChoice) int { return x.ReserveAsset.Compare(y.ReserveAsset) })
	list := func(account crypto.Address, limit int, cursor *string) *wire.DepositChoicePage {
		return askFor[wire.DepositChoicePage](k.bank, account, "ledger_listDepositChoices", account, pageOf(limit, cursor))
	}
	if all := list(bob, 2, nil); !slices.Equal(all.Items, want) || all.Next != nil {
		t.Errorf("got %+v, want %+v", all, want)
	}
	first := list(bob, 1, nil)
	if second := list(bob, 1, first.Next); !slices.Equal(slices.Concat(first.Items, second.Items), want) || second.Next != nil {
		t.Errorf("got %+v and %+v, want %+v", first, second, want)
	}
	if none := list(alice, 1, nil); len(none.Items) != 0 || none.Next != nil {
		t.Errorf("an account without a choice has %+v", none)
	}
	k.fails("notPermitted", k.shop, "ledger_listDepositChoices", bob)
}

func TestHoldReportsWhetherItCommitsReserves(t *testing.T) {
	k := newInterbank(t)
	k.must(k.notary, &ledger.ApproveHolder{Asset: k.a, Account: alice})
	for payee, want := range map[crypto.Address]bool{k.shop: true, alice: false} {
		if got := askFor[wire.OpenHold](k.bank, bob, "ledger_getHold", k.holdFor(payee, 10)); got.Committed != want {
			t.Errorf("got %+v", got)
		}
	}
}

func TestConvertedLegsAreDebitsOfThePayerOnly(t *testing.T) {
	k := newInterbank(t)
	terms := k.terms(k.shop, 100)
	terms.Asset = k.a
	k.must(bob, terms)
	sent, collected := k.must(bob, transferOfLegs(k.toShop(1))), k.must(k.shop, debitOfLegs(k.toShop(2)))
	k.must(k.shop, &ledger.CaptureHold{Hold: k.holdFor(k.shop, 3), Amount: ledger.NewAmount(3)})
	franc := k.must(alice, &ledger.CreateAsset{Symbol: "FRANC", Name: "Franc"}).Events[0].Asset
	other := k.openBank(alice, "DEPF", franc, bob)
	h := k.unbound()
	for name, c := range map[string]struct {
		account, asset crypto.Address
		payees         []crypto.Address
		want           []crypto.Hash
	}{
		"any payee":        {bob, k.a, nil, []crypto.Hash{collected.Hash, sent.Hash}},
		"the payee":        {bob, k.a, []crypto.Address{k.shop}, []crypto.Hash{collected.Hash, sent.Hash}},
		"the banks":        {bob, k.a, []crypto.Address{k.notary, k.bankB, {}}, nil},
		"another bank":     {bob, k.b, nil, []crypto.Hash{collected.Hash, sent.Hash}},
		"another currency": {bob, other, nil, nil},
		"any asset":        {bob, crypto.Address{}, []crypto.Address{k.shop}, []crypto.Hash{collected.Hash, sent.Hash}},
		"the payee's":      {k.shop, k.b, nil, nil},
		"the reserve":      {k.notary, k.node.net.Settlement, nil, nil},
	} {
		var page wire.HistoryPage
		var asset any
		if !c.asset.IsZero() {
			asset = c.asset
		}
		h.result(t, &page, "ledger_listDebits", c.account, asset, 0, nil, c.payees)
		var got []crypto.Hash
		for _, item := range page.Items {
			got = append(got, *item.Hash)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestDelegatedAllowancesOfAFormerIssuerAreDormant(t *testing.T) {
	k := newInterbank(t)
	asset := k.must(alice, &ledger.CreateAsset{Symbol: "NOTE", Name: "Note", Flags: ledger.FlagRestricted | ledger.FlagFreezable}).Events[0].Asset
	for _, purpose := range []ledger.Purpose{ledger.PurposeRedeem, ledger.PurposeApprove, ledger.PurposeFreeze, ledger.PurposeUnfreeze} {
		terms := k.terms(k.shop, 5)
		terms.Purpose, terms.Asset = purpose, asset
		k.must(alice, terms)
	}
	for _, dormant := range []bool{false, true} {
		if dormant {
			k.must(alice, &ledger.ChangeIssuer{Asset: asset, To: bob})
		}
		list := askFor[wire.AllowancePage](k.bank, k.shop, "ledger_listAllowances", wire.AllowanceFilter{Spender: &k.shop}).Items
		if len(list) != 4 || slices.ContainsFunc(list, func(a wire.Allowance) bool { return a.Dormant != dormant }) {
			t.Errorf("got %+v, want 4 with dormant %t", list, dormant)
		}
	}
}
