package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/tools/bench"
)

const (
	bankCount     = 3
	bankTransfers = 40_000 // of each kind, in one turn
	bankFunds     = 1e12   // the opening balance of each customer, in the smallest unit
)

// banks are three banks with fewAccounts customers in total. Customer i has chosen the asset of bank i mod bankCount.
type banks struct {
	assets    [bankCount]crypto.Address
	customers []*payer
	turns     int // so far
}

// prepareBanks creates the population for plain transfers, and as many customers of banks.
func prepareBanks(ctx context.Context, r *run) error {
	if err := r.populate(ctx, plan{accounts: fewAccounts, transfers: r.pairs * r.scaled(bankTransfers)}); err != nil {
		return err
	}
	r.banks = &banks{}
	for i := range fewAccounts {
		customer, err := newPayer(fewAccounts + i)
		if err != nil {
			return err
		}
		r.banks.customers = append(r.banks.customers, customer)
	}
	for bank := range bankCount {
		issuer, err := r.foundBank(ctx, bank)
		if err != nil {
			return fmt.Errorf("found bank %d: %w", bank, err)
		}
		if err := r.onboard(ctx, bank, issuer); err != nil {
			return fmt.Errorf("onboard the customers of bank %d: %w", bank, err)
		}
	}
	return nil
}

// foundBank creates the deposit asset of a devnet's member, with the population's second asset as its reserve asset.
func (r *run) foundBank(ctx context.Context, bank int) (*payer, error) {
	c, err := client.Dial(ctx, r.net.RPC[0])
	if err != nil {
		return nil, err
	}
	defer c.Close()
	p, admin := r.population, client.NewLocalSigner(layout.DeriveKeys(layout.FirstAdmin+uint32(bank), 1)[0])
	issuer, err := newPayer(2*fewAccounts + bank)
	if err != nil {
		return nil, err
	}
	if _, err := c.Pay(ctx, admin.Address(), &ledger.AdmitAccount{Account: issuer.address}, client.PayOptions{}, admin); err != nil {
		return nil, err
	}
	create := &ledger.CreateDeposit{Symbol: fmt.Sprint("BANK", bank), Name: "Deposit", ReserveAsset: p.assets[1], Member: admin.Address()}
	if _, err := c.Pay(ctx, issuer.address, create, client.PayOptions{}, client.NewLocalSigner(issuer.key), admin); err != nil {
		return nil, err
	}
	r.banks.assets[bank] = p.net.AssetAddress(issuer.address, issuer.nonce)
	issuer.nonce++
	return issuer, r.sendEach(ctx, 1, func(int) (*payer, ledger.Operation) {
		return p.funder, &ledger.Issue{Asset: p.assets[1], To: issuer.address, Amount: ledger.NewAmount(bankFunds * fewAccounts)}
	})
}

// onboard creates a bank's customers, approves them, has them choose its asset, and funds them.
func (r *run) onboard(ctx context.Context, bank int, issuer *payer) error {
	p, asset := r.population, r.banks.assets[bank]
	var customers []*payer
	var opening ledger.Transfer
	for i := bank; i < fewAccounts; i += bankCount {
		customer := r.banks.customers[i]
		customers = append(customers, customer)
		opening.Legs = append(opening.Legs, ledger.Leg{From: p.funder.address, To: customer.address, Asset: p.assets[0], Amount: ledger.NewAmount(1)})
	}
	if err := r.sendEach(ctx, 1, func(int) (*payer, ledger.Operation) { return p.funder, &opening }); err != nil {
		return err
	}
	for _, step := range []func(customer *payer) (*payer, ledger.Operation){
		func(c *payer) (*payer, ledger.Operation) {
			return issuer, &ledger.ApproveHolder{Asset: asset, Account: c.address}
		},
		func(c *payer) (*payer, ledger.Operation) { return c, &ledger.ChooseDeposit{Asset: asset} },
		func(c *payer) (*payer, ledger.Operation) {
			return issuer, &ledger.Issue{Asset: asset, To: c.address, Amount: ledger.NewAmount(bankFunds)}
		},
	} {
		if err := r.sendEach(ctx, len(customers), func(i int) (*payer, ledger.Operation) { return step(customers[i]) }); err != nil {
			return err
		}
	}
	return nil
}

// sendEach sends n operations that expire, and waits until every validator has applied them.
func (r *run) sendEach(ctx context.Context, n int, next func(i int) (*payer, ledger.Operation)) error {
	p := r.population
	p.validUntil = ledger.UnixTime(time.Now().Add(time.Hour).Unix())
	signed := p.sign(n, next)
	p.validUntil = 0
	if _, err := r.send(ctx, bench.Config{Inflight: 200}, signed); err != nil {
		return err
	}
	_, err := r.net.awaitExplorer(ctx)
	return err
}

// nextPayment returns a payment from a random customer to a customer of another bank.
func (b *banks) nextPayment(p *population) (*payer, ledger.Operation) {
	from := p.random.IntN(len(b.customers))
	to := from
	for to%bankCount == from%bankCount {
		to = p.random.IntN(len(b.customers))
	}
	leg := p.leg(b.customers[from], 0, payment{units: logUniform(p.random, minAmount, maxAmount)})
	leg.To, leg.Asset = b.customers[to].address, b.assets[from%bankCount]
	return b.customers[from], &ledger.Transfer{Legs: []ledger.Leg{leg}}
}

// banksTurn measures plain transfers and payments between banks on one network. Their order alternates between turns.
func banksTurn(ctx context.Context, r *run) ([]figure, error) {
	const plain, converted = 0, 1
	p, transfers := r.population, r.scaled(bankTransfers)
	signed := [...][][]byte{
		plain:     p.signTransfers(transfers),
		converted: p.sign(transfers, func(int) (*payer, ledger.Operation) { return r.banks.nextPayment(p) }),
	}
	order := []int{plain, converted}
	if r.banks.turns++; r.banks.turns%2 == 0 {
		slices.Reverse(order)
	}
	var samples [len(signed)]sample
	for _, kind := range order {
		named := *r
		named.name += [...]string{plain: "-plain", converted: "-converted"}[kind] // the name of the profile
		var err error
		if samples[kind], err = named.measure(ctx, saturatingPace, signed[kind]); err != nil {
			return nil, err
		}
	}
	return slices.Concat([]figure{
		{"Plain transfers/s", samples[plain].rate()},
		{"Payments between banks/s", samples[converted].rate()},
		{"Between banks/plain", samples[converted].rate() / samples[plain].rate()},
	}, samples[plain].costs("plain transfer", transfers), samples[converted].costs("payment between banks", transfers)), nil
}
