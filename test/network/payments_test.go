//go:build long

package network

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// payer repeatedly pays one unit through the Go client, until it is stopped.
type payer struct {
	account int
	paid    int
	err     error
}

func (p *payer) work(ctx context.Context, n *Network, c *client.Client, stop *atomic.Bool, receipts *atomic.Int64) {
	signer := client.NewLocalSigner(key(p.account))
	for !stop.Load() {
		nonce := ledger.Nonce(p.paid)
		body, err := c.Build(ctx, signer.Address(), &ledger.Transfer{Legs: []ledger.Leg{
			{From: signer.Address(), To: address(p.account + accounts/2), Asset: n.Ledger.Settlement, Amount: ledger.NewAmount(1)},
		}}, client.BuildOptions{Nonce: &nonce})
		if err == nil {
			err = p.pay(ctx, c, body, signer)
		}
		if err != nil {
			p.err = fmt.Errorf("payment %d of account %d: %w", p.paid, p.account, err)
			return
		}
		p.paid++
		receipts.Add(1)
	}
}

// pay makes one payment, which must be applied.
func (p *payer) pay(ctx context.Context, c *client.Client, body ledger.Body, signer client.Signer) error {
	tx, err := c.Sign(ctx, body, ledger.SchemeTypedData, signer)
	if err != nil {
		return err
	}
	receipt, err := c.SubmitAndWait(ctx, tx.Raw)
	switch {
	case err != nil:
		return err
	case receipt.Hash != tx.Hash || receipt.Status != "applied":
		return fmt.Errorf("the receipt is %+v", receipt)
	}
	return nil
}

// payers share one client for all validators. Each payment must return a receipt and be applied once, even if a
// validator is killed during the call.
type payers struct {
	n        *Network
	all      []payer
	receipts atomic.Int64
	stopping atomic.Bool
	done     sync.WaitGroup
}

func (n *Network) startPayers(t testing.TB) *payers {
	t.Helper()
	urls := make([]string, len(n.validators))
	for i, v := range n.validators {
		urls[i] = []string{"http://", "ws://"}[i%2] + v.rpc
	}
	ctx, cancel := context.WithCancel(context.Background())
	c, err := client.Dial(ctx, urls...)
	if err != nil {
		t.Fatal(err)
	}
	p := &payers{n: n, all: make([]payer, accounts/2)}
	for i := range p.all {
		p.all[i].account = payerAccounts + i
		p.done.Go(func() { p.all[i].work(ctx, n, c, &p.stopping, &p.receipts) })
	}
	t.Cleanup(func() {
		cancel()
		p.done.Wait()
		c.Close()
	})
	return p
}

// more waits for the given number of additional payments.
func (p *payers) more(count int64) {
	p.n.t.Helper()
	want := p.receipts.Load() + count
	p.n.Until(fmt.Sprintf("%d more payments", count), func() error {
		if got := p.receipts.Load(); got < want {
			return fmt.Errorf("there are %d of %d", got, want)
		}
		return nil
	})
}

// stop waits for the payments in flight, and checks that none has failed.
func (p *payers) stop() {
	p.n.t.Helper()
	p.stopping.Store(true)
	p.n.Join("the last payments have receipts", &p.done, func() string { return fmt.Sprintf("there are %d", p.receipts.Load()) })
	var failures []error
	for i := range p.all {
		failures = append(failures, p.all[i].err)
	}
	if err := errors.Join(failures...); err != nil {
		p.n.t.Fatal(err)
	}
}

// paidOnce checks on every validator that each payment has moved one unit, once.
func (n *Network) paidOnce(payers []payer) {
	n.t.Helper()
	for v := range n.validators {
		for _, p := range payers {
			for _, want := range []struct {
				account int
				balance uint64
				nonce   uint64
			}{{p.account, funds - uint64(p.paid), uint64(p.paid)}, {p.account + accounts/2, funds + uint64(p.paid), 0}} {
				var b wire.Balance
				var a wire.Account
				n.Read(v, &b, Ask("ledger_getBalance", address(want.account), n.Ledger.Settlement))
				n.Read(v, &a, Ask("ledger_getAccount", address(want.account)))
				if b.Available != ledger.NewAmount(want.balance) || a.NextNonce != want.nonce {
					n.t.Errorf("%s: account %d has %s and the next nonce %d, want %d and %d", n.validators[v].name(),
						want.account, b.Available, a.NextNonce, want.balance, want.nonce)
				}
			}
		}
	}
}
