//go:build long

package network

import (
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/keystore"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Each bank starts with these amounts, in cents.
const (
	openingReserve = 1_000_000_000
	openingDeposit = 5_000_000_000
)

// rehearsalBank is a deposit asset that has one customer, and whose reserve asset is Second.
type rehearsalBank struct {
	symbol   string
	asset    crypto.Address
	customer *crypto.PrivateKey
}

// foundBanks gives banks A and C deposit assets, and starts payments between their customers. Neither of those members
// is ever removed, which would stop its asset from converting.
func (r *rehearsal) foundBanks() {
	a, c := r.foundBank(bankA, "EURA"), r.foundBank(bankC, "EURC")
	r.banks = []rehearsalBank{a, c}
	r.bankFeed = r.startClient(currentSource, officeReplica, "bank-feed", map[string]any{
		"accounts": []any{a.customer.Address(), c.customer.Address()}, "fromHeight": r.Height() + 1,
	})
	r.bankPayer = r.startClient(currentSource, bankA, "interbank", map[string]any{
		"payers": []any{payerSettings(a.customer, a.asset), payerSettings(c.customer, c.asset)}, "rate": *rehearsalRate / 4,
	})
}

// foundBank follows "Founding two banks" and "Onboarding a customer" in docs/payments/deposits.md, through the member's node.
func (r *rehearsal) foundBank(who int, symbol string) rehearsalBank {
	issuer, customer, draft := "issuer of "+symbol, "customer of "+symbol, r.file(symbol+".json")
	issuerAccount, customerAccount := ledgertest.Address(issuer).String(), ledgertest.Address(customer).String()
	asIssuer, asCustomer, asCentralBank := r.keysFlag(issuer), r.keysFlag(customer), r.keysFlag("issuer")

	r.transact(who, "account", "admit", issuerAccount)
	r.run(who, "asset", "create", "--symbol", symbol, "--name", symbol, "--deposit-of", Second, "--from", issuerAccount, "--build", draft)
	r.run(who, "tx", "sign", draft, "--yes", asIssuer)
	r.run(who, "tx", "sign", draft, "--yes")
	r.run(who, "tx", "send", draft, "--timeout", stallTimeout.String())
	r.transact(who, "asset", "issue", "--asset", Second, "--amount", fmt.Sprint(openingReserve/100), "--to", issuerAccount, asCentralBank)

	r.transact(who, "account", "admit", customerAccount)
	r.transact(who, "asset", "approve", symbol, customerAccount, asIssuer)
	r.transact(who, "account", "choose-deposit", symbol, asCustomer)
	r.transact(who, "asset", "issue", "--asset", symbol, "--amount", fmt.Sprint(openingDeposit/100), "--to", customerAccount, asIssuer)
	var created wire.Asset
	r.Read(who, &created, Ask("ledger_getAsset", symbol))
	return rehearsalBank{symbol, created.Asset, ledgertest.Key(customer)}
}

// keysFlag stores a ledgertest key in a new directory, and returns the flag with which a command signs with it.
func (r *rehearsal) keysFlag(name string) string {
	dir := r.t.TempDir()
	_, err := keystore.Store(dir, ledgertest.Key(name), passphrase, true)
	r.must(err)
	return "--keys=" + dir
}

// checkBanks lets the banks' customers finish their orders. Each order must then appear once in the deposit feed and in the
// explorer, and the orders must explain each bank's figures.
func (r *rehearsal) checkBanks() {
	r.stopService(r.bankPayer)
	paid := r.entries(r.bankPayer, "paid")
	r.WaitCaughtUp(r.nodes()...)
	r.waitIndexed(r.Height())
	var listed []backOfficeEntry
	for _, b := range r.banks {
		credits := r.listedCredits(b.customer.Address())
		r.waitOrder(r.bankFeed, "deposit", credits[0].Order)
		listed = append(listed, credits...)
	}
	r.compareOrders("the explorer", listed, paid)
	r.compareOrders("the deposits", r.entries(r.bankFeed, "deposit"), paid)
	for _, b := range r.banks {
		r.reconcile(b, paid)
	}
	r.logf("%d orders between banks were paid and credited once", len(paid))
}

// reconcile calculates a bank's figures from the orders of both banks, and compares them with every node and the explorer.
func (r *rehearsal) reconcile(b rehearsalBank, orders []backOfficeEntry) {
	var in, out, committed uint64
	for _, e := range orders {
		if e.Asset == b.asset {
			in += e.Amount
		} else {
			out, committed = out+e.Amount, committed+e.Held
		}
	}
	supply, reserve := openingDeposit+in-out, openingReserve+in-out
	expect := func(source, figure string, got ledger.Amount, want uint64) {
		if got != ledger.NewAmount(want) {
			r.t.Errorf("%s: %s of %s is %s, but %d according to the orders", source, figure, b.symbol, got, want)
		}
	}
	for _, who := range r.nodes() {
		var deposit wire.Deposit
		var balance wire.Balance
		r.Read(who, &deposit, Ask("ledger_getDeposit", b.asset))
		r.Read(who, &balance, Ask("ledger_getBalance", b.customer.Address(), b.asset))
		expect(r.name(who), "the supply", deposit.Position.Supply, supply)
		expect(r.name(who), "the reserve", deposit.Position.Reserve, reserve)
		expect(r.name(who), "the committed reserve", deposit.Position.Committed, committed)
		expect(r.name(who), "the customer's available balance", balance.Available, supply-committed)
	}

	var asset struct {
		Deposit struct{ Position wire.BankPosition }
	}
	var report struct {
		ClosingSupply ledger.Amount
		Deposit       struct{ Issued, PaidIn, PaidOut, ClosingReserve ledger.Amount }
	}
	r.askExplorer("/assets/"+b.symbol, &asset)
	r.askExplorer("/assets/"+b.symbol+"/reconciliation", &report)
	expect("the explorer", "the reserve", asset.Deposit.Position.Reserve, reserve)
	expect("the explorer", "the committed reserve", asset.Deposit.Position.Committed, committed)
	expect("the explorer", "issued", report.Deposit.Issued, openingDeposit)
	expect("the explorer", "paidIn", report.Deposit.PaidIn, in)
	expect("the explorer", "paidOut", report.Deposit.PaidOut, out)
	expect("the explorer", "closingSupply", report.ClosingSupply, supply)
	expect("the explorer", "closingReserve", report.Deposit.ClosingReserve, reserve)
	r.logf("%s: %d paid in, %d paid out; supply %d, reserve %d, committed %d", b.symbol, in, out, supply, reserve, committed)
}
