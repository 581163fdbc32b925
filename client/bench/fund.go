package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holiman/uint256"
	"golang.org/x/sync/errgroup"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

const (
	// fundingLegs is how many accounts one transaction funds.
	fundingLegs = 500
	// admittedAtOnce is the number of accounts admitted concurrently, and so the
	// number of nonces in flight.
	admittedAtOnce = 64
	// fundingWait is the timeout for one funding or admission transaction.
	fundingWait = time.Minute
	// fundingTries is the maximum number of attempts at such a transaction, if
	// blocks refuse it because of their limit on new accounts.
	fundingTries = 5
	// fastest is the rate, in transactions per second, for which a run without a
	// fixed rate is funded.
	fastest = 50_000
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
	b, err := c.Balance(ctx, funder, p.address, nil)
	if err != nil {
		return err
	}
	need := p.need(cfg)
	share := divide(b.Available, uint64(len(p.accounts)))
	var poor []int
	for i := range p.accounts {
		if p.accounts[i].opening.Cmp(need) < 0 {
			poor = append(poor, i)
		}
	}
	if len(poor) > 0 && share.Cmp(need) < 0 {
		return fmt.Errorf("account %s has %s %s, and the run needs %s for each of %d accounts: pay from an account that has more (--mnemonic, --keystore), take another asset, or run shorter",
			funder, client.FormatDecimal(b.Available, p.asset.Decimals), p.asset.Symbol,
			client.FormatDecimal(need, p.asset.Decimals), len(p.accounts))
	}
	for done := 0; done < len(poor); {
		cfg.Stage("fund", done, len(poor))
		part := poor[done:min(done+fundingLegs, len(poor))]
		if err := p.pay(ctx, c, cfg.Funder, part, need); err != nil {
			return fmt.Errorf("fund accounts from %s: %w", funder, err)
		}
		done += len(part)
	}
	cfg.Stage("fund", len(poor), len(poor))
	return nil
}

// need returns the most that an account can pay during the run, assuming that
// it receives nothing.
func (p *plan) need(cfg *Config) ledger.Amount {
	transactions := p.total
	if transactions == 0 {
		transactions = uint64(fastest * cfg.Duration.Seconds())
	}
	each := transactions/uint64(len(p.accounts)) + 1
	return ledger.NewAmount(each * uint64(p.legs) * maxUnits)
}

// divide returns a / n, rounded down.
func divide(a ledger.Amount, n uint64) ledger.Amount {
	out, _ := ledger.AmountFromUint256(new(uint256.Int).Div(a.Uint256(), uint256.NewInt(n)))
	return out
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
		var e *client.Error
		if errors.As(err, &e) && e.Name == client.NameNotFound {
			absent = append(absent, a.address)
			continue
		}
		if err != nil {
			return nil, err
		}
		a.base = ledger.Nonce(found.NextNonce)
		for _, b := range found.Balances {
			if b.Asset == p.address {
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
	for done := 0; done < len(absent); {
		cfg.Stage("admit", done, len(absent))
		part := absent[done:min(done+admittedAtOnce, len(absent))]
		if err := admitAll(ctx, c, cfg.Registrar, part); err != nil {
			return fmt.Errorf("admit accounts by %s: %w", cfg.Registrar.Address(), err)
		}
		done += len(part)
	}
	cfg.Stage("admit", len(absent), len(absent))
	return nil
}

func admitAll(ctx context.Context, c *client.Client, registrar client.Signer, part []crypto.Address) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, account := range part {
		group.Go(func() error { return transact(ctx, c, registrar, &ledger.AdmitAccount{Account: account}) })
	}
	return group.Wait()
}

// pay transfers amount to each account in part, in one transaction.
func (p *plan) pay(ctx context.Context, c *client.Client, signer client.Signer, part []int, amount ledger.Amount) error {
	legs := make([]ledger.Leg, len(part))
	for i, at := range part {
		legs[i] = ledger.Leg{From: signer.Address(), To: p.accounts[at].address, Asset: p.address, Amount: amount}
	}
	if err := transact(ctx, c, signer, &ledger.Transfer{Legs: legs}); err != nil {
		return err
	}
	for _, at := range part {
		sum, ok := p.accounts[at].opening.Add(amount)
		if !ok {
			return fmt.Errorf("account %s would hold more than an amount can say", p.accounts[at].address)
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
