package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holiman/uint256"
	"golang.org/x/sync/errgroup"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

const (
	// fundingLegs is how many accounts one transaction funds.
	fundingLegs = 500
	// admissionBatch is the number of accounts admitted concurrently, and so the
	// number of nonces in flight.
	admissionBatch = 64
	// fundingWait is the timeout for one funding or admission transaction.
	fundingWait = time.Minute
	// fundingTries is the maximum number of attempts at a funding or admission
	// transaction that is refused because of the per-block limit on new accounts.
	fundingTries = 5
	// fundedRate is the rate, in transactions per second, from which the accounts' funding is computed if the run
	// has no fixed rate.
	fundedRate = 50_000
)

// fund reads the accounts' balances and funds those that could run out.
func (p *plan) fund(ctx context.Context, c *client.Client, cfg *Config) error {
	absent, err := p.open(ctx, c, cfg)
	if err != nil {
		return err
	}
	if err := p.admit(ctx, c, cfg, absent); err != nil {
		return err
	}
	funder := cfg.Funder.Address()
	b, err := c.Balance(ctx, funder, p.asset.Asset, nil)
	if err != nil {
		return err
	}
	need := p.need(cfg)
	share := new(uint256.Int).Div(b.Available.Uint256(), uint256.NewInt(uint64(len(p.accounts))))
	var unfunded []int
	for i := range p.accounts {
		if p.accounts[i].opening.Cmp(need) < 0 {
			unfunded = append(unfunded, i)
		}
	}
	if len(unfunded) > 0 && share.Lt(need.Uint256()) {
		return fmt.Errorf("account %s has %s, and the run needs %s for each of %d accounts: "+
			"use a funding account with a higher balance (--mnemonic, --keystore), another asset, or a shorter run",
			funder, describe.WithSymbol(client.FormatDecimal(b.Available, p.asset.Decimals), p.asset.Symbol),
			client.FormatDecimal(need, p.asset.Decimals), len(p.accounts))
	}
	for done := 0; done < len(unfunded); done += fundingLegs {
		cfg.Stage("fund", done, len(unfunded))
		part := unfunded[done:min(done+fundingLegs, len(unfunded))]
		if err := p.pay(ctx, c, cfg.Funder, part, need); err != nil {
			return fmt.Errorf("fund accounts from %s: %w", funder, err)
		}
	}
	cfg.Stage("fund", len(unfunded), len(unfunded))
	return nil
}

// The need method returns the funding that each account needs: the most that it can pay during the run, assuming
// that it receives nothing.
func (p *plan) need(cfg *Config) ledger.Amount {
	transactions := p.total
	if transactions == 0 {
		transactions = uint64(fundedRate * cfg.Duration.Seconds())
	}
	each := transactions/uint64(len(p.accounts)) + 1
	return ledger.NewAmount(each * uint64(p.legs) * maxUnits)
}

// open reads the accounts' balances and nonces, and returns the accounts that
// do not exist.
func (p *plan) open(ctx context.Context, c *client.Client, cfg *Config) (absent []crypto.Address, err error) {
	for i := range p.accounts {
		if i%1000 == 0 {
			cfg.Stage("look up accounts", i, len(p.accounts))
		}
		a := &p.accounts[i]
		found, err := c.Account(ctx, a.address, nil)
		if isNotFound(err) {
			absent = append(absent, a.address)
			continue
		}
		if err != nil {
			return nil, err
		}
		a.base = ledger.Nonce(found.NextNonce)
		for _, b := range found.Balances {
			if b.Asset == p.asset.Asset {
				a.opening = b.Available
			} else {
				a.others = append(a.others, b)
			}
		}
	}
	return absent, nil
}

// admit has the registrar admit the absent accounts, in batches of concurrent
// transactions.
func (p *plan) admit(ctx context.Context, c *client.Client, cfg *Config, absent []crypto.Address) error {
	if cfg.Registrar == nil {
		return nil
	}
	for done := 0; done < len(absent); done += admissionBatch {
		cfg.Stage("admit", done, len(absent))
		part := absent[done:min(done+admissionBatch, len(absent))]
		group, ctx := errgroup.WithContext(ctx)
		for _, account := range part {
			group.Go(func() error { return transact(ctx, c, cfg.Registrar, &ledger.AdmitAccount{Account: account}) })
		}
		if err := group.Wait(); err != nil {
			return fmt.Errorf("admit accounts through registrar %s: %w", cfg.Registrar.Address(), err)
		}
	}
	cfg.Stage("admit", len(absent), len(absent))
	return nil
}

// pay transfers amount to each of the given accounts, in one transaction.
func (p *plan) pay(ctx context.Context, c *client.Client, signer client.Signer, part []int, amount ledger.Amount) error {
	legs := make([]ledger.Leg, len(part))
	for i, at := range part {
		legs[i] = ledger.Leg{From: signer.Address(), To: p.accounts[at].address, Asset: p.asset.Asset, Amount: amount}
	}
	if err := transact(ctx, c, signer, &ledger.Transfer{Legs: legs}); err != nil {
		return err
	}
	for _, at := range part {
		sum, ok := p.accounts[at].opening.Add(amount)
		if !ok {
			return fmt.Errorf("the balance of account %s would overflow", p.accounts[at].address)
		}
		p.accounts[at].opening = sum
	}
	return nil
}

// transact applies an operation. It retries if a block refused the operation because
// other transactions had used up that block's limit on new accounts.
func transact(ctx context.Context, c *client.Client, signer client.Signer, op ledger.Operation) error {
	ctx, cancel := context.WithTimeout(ctx, fundingWait)
	defer cancel()
	for try := 1; ; try++ {
		receipt, err := c.Pay(ctx, signer.Address(), op, client.PayOptions{}, signer)
		if try == fundingTries || receipt == nil || receipt.Code != uint32(ledger.CodeNewAccountLimit) {
			return err
		}
	}
}

func isNotFound(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Name == client.NameNotFound
}
