package devnet

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/layout"
)

// demoFirstBank is the index of the first bank's keys in the devnet's mnemonic: its issuer, and then its customers.
const demoFirstBank uint32 = 300

const (
	demoCustomers = 2 // of each bank
	// demoDeposit is each customer's first balance, in cents. The bank's reserve covers it fully.
	demoDeposit = 1_000_000_00
)

// demoBank is a bank whose deposit asset settles in the devnet's dollar.
type demoBank struct {
	admin, issuer *crypto.PrivateKey
	customers     []*crypto.PrivateKey
	asset         crypto.Address
}

// createBanks founds two banks, if the network's protocol has deposit assets. It completes the work of an earlier run.
func (d *demo) createBanks(ctx context.Context) error {
	protocol, err := d.node.Backend().ProtocolAt(d.node.Height())
	if err != nil || protocol < ledger.ProtocolDeposits || len(d.admins) == 0 {
		return err
	}
	var banks []*demoBank
	for i, letter := range []string{"A", "B"} {
		keys := layout.DeriveKeys(demoFirstBank+uint32(i*(1+demoCustomers)), 1+demoCustomers)
		b := &demoBank{admin: d.admins[i%len(d.admins)], issuer: keys[0], customers: keys[1:]}
		if err := d.found(ctx, b, letter); err != nil {
			return err
		}
		for _, customer := range b.customers {
			if err := d.onboard(ctx, b, customer); err != nil {
				return err
			}
		}
		banks = append(banks, b)
	}
	d.banks = banks
	return nil
}

// found creates a bank's deposit asset, in the issuer's first transaction.
func (d *demo) found(ctx context.Context, b *demoBank, letter string) error {
	issuer, dollar := b.issuer.Address(), d.asset(1)
	b.asset = d.node.Network().AssetAddress(issuer, 0)
	if done, err := d.has(ledger.KeyDeposit(issuer)); done || err != nil {
		return err
	}
	if err := d.ensure(ctx, ledger.KeyAccount(issuer), &ledger.AdmitAccount{Account: issuer}, b.admin); err != nil {
		return err
	}
	reserve := &ledger.Issue{Asset: dollar, To: issuer, Amount: ledger.NewAmount(demoCustomers * demoDeposit), Reference: "RESERVE"}
	if err := d.ensure(ctx, ledger.KeyBalance(issuer, dollar), reserve, d.keys[0]); err != nil {
		return err
	}
	create := &ledger.CreateDeposit{Symbol: "USD" + letter, Name: "Deposits at Bank " + letter, ReserveAsset: dollar, Member: b.admin.Address()}
	return d.ensure(ctx, ledger.KeyDeposit(issuer), create, b.issuer, b.admin)
}

// onboard admits, approves and funds a customer, which then chooses the bank.
func (d *demo) onboard(ctx context.Context, b *demoBank, key *crypto.PrivateKey) error {
	customer := key.Address()
	deposit := &ledger.Issue{Asset: b.asset, To: customer, Amount: ledger.NewAmount(demoDeposit), Reference: "OPENING"}
	for _, step := range []struct {
		record []byte
		op     ledger.Operation
		sender *crypto.PrivateKey
	}{
		{ledger.KeyAccount(customer), &ledger.AdmitAccount{Account: customer}, b.admin},
		{ledger.KeyHolder(b.asset, customer), &ledger.ApproveHolder{Asset: b.asset, Account: customer}, b.issuer},
		{ledger.KeyBalance(customer, b.asset), deposit, b.issuer},
		{ledger.KeyChoice(customer, d.asset(1)), &ledger.ChooseDeposit{Asset: b.asset}, key},
	} {
		if err := d.ensure(ctx, step.record, step.op, step.sender); err != nil {
			return err
		}
	}
	return nil
}

// has reports whether the state has a record.
func (d *demo) has(key []byte) (bool, error) {
	state, err := d.node.Backend().State()
	if err != nil {
		return false, err
	}
	value, err := state.Get(key)
	return len(value) > 0, err
}

// ensure applies the operation that creates a record, unless the record exists. The first key is the sender's.
func (d *demo) ensure(ctx context.Context, record []byte, op ledger.Operation, keys ...*crypto.PrivateKey) error {
	if done, err := d.has(record); done || err != nil {
		return err
	}
	tx, err := d.sign(keys[0].Address(), op, "", keys...)
	if err == nil {
		err = d.submit(ctx, tx)
	}
	if err != nil {
		return err
	}
	r, err := d.wait(ctx, tx.Hash)
	if err == nil && ledger.Code(r.Code) != ledger.Applied {
		return errors.New(r.Kind + ": " + r.Message)
	}
	return err
}

// payOtherBank makes an ordinary transfer between customers of the two banks, which the ledger converts.
func (d *demo) payOtherBank(ctx context.Context) error {
	if len(d.banks) == 0 {
		return nil
	}
	i := rand.IntN(len(d.banks))
	from, to := d.banks[i], d.banks[1-i]
	payer, payee := from.customers[rand.IntN(demoCustomers)], to.customers[rand.IntN(demoCustomers)]
	leg := ledger.Leg{
		From: payer.Address(), To: payee.Address(), Asset: from.asset, Amount: d.amount(1, 1), Reference: fmt.Sprintf("BILL-%05d", 1000+d.payment),
	}
	_, err := d.send(ctx, payer, &ledger.Transfer{Legs: []ledger.Leg{leg}}, "")
	return err
}
