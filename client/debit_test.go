package client_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/proof"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func devnetSigner(index uint32) client.Signer {
	return client.NewLocalSigner(must(mnemonic.Derive("test test test test test test test test test test test junk", "", index)))
}

// A direct debit: the customer grants a monthly allowance once, and the shop then collects without her signature.
func ExampleClient_Allowance() {
	urls, stop := startDevnet()
	defer stop()
	ctx := context.Background()
	c := must(client.Dial(ctx, urls...))
	defer c.Close()
	customer := devnetSigner(0)
	shop := devnetSigner(1)
	usd := must(c.Asset(ctx, "USD"))

	must(c.Pay(ctx, customer.Address(), &ledger.GrantAllowance{
		Spender: shop.Address(), Purpose: ledger.PurposePay, Asset: usd.Asset, Amount: must(client.ParseDecimal("50", usd.Decimals)),
		Monthly: true, AnyPayee: true, Expiry: ledger.UnixTime(time.Now().AddDate(1, 0, 0).Unix()),
	}, client.PayOptions{}, customer))

	receipt := must(c.Pay(ctx, shop.Address(), &ledger.TransferFrom{Legs: []ledger.Leg{
		{From: customer.Address(), To: shop.Address(), Asset: usd.Asset, Amount: must(client.ParseDecimal("19.99", usd.Decimals))},
	}}, client.PayOptions{}, shop))
	used := receipt.Events[0]
	fmt.Println(used.Type.Name(), client.FormatDecimal(used.Remaining, usd.Decimals), "left")

	allowance := must(c.Allowance(ctx, used.AllowanceID()))
	fmt.Println(client.FormatDecimal(allowance.Amount, usd.Decimals), usd.Symbol, "monthly:", allowance.Monthly)

	// Output:
	// allowanceUsed 30.01 left
	// 50 USD monthly: true
}

// checkIdenticalDebits collects identical debits concurrently, until an allowance is exhausted.
func checkIdenticalDebits(ctx context.Context, t *testing.T, c *client.Client) {
	const count = 6
	owner, spender := devnetSigner(1), devnetSigner(2)
	leg := ledger.Leg{From: owner.Address(), To: spender.Address(), Asset: must(c.Asset(ctx, "USD")).Asset, Amount: ledger.NewAmount(1)}
	debit := &ledger.TransferFrom{Legs: []ledger.Leg{leg}}
	must(c.Pay(ctx, leg.From, &ledger.Approve{Asset: leg.Asset, Spender: leg.To, Amount: ledger.NewAmount(count)}, client.PayOptions{}, owner))
	before := must(c.Balance(ctx, leg.From, leg.Asset, nil)).Available

	var senders sync.WaitGroup
	var last atomic.Pointer[ledger.Tx] // the debit that exhausted the allowance
	for range count {
		senders.Go(func() {
			var recorded *ledger.Tx
			record := func(tx *ledger.Tx) error { recorded = tx; return nil }
			if r, err := c.Pay(ctx, leg.To, debit, client.PayOptions{ValidFor: -1, Record: record}, spender); err != nil {
				t.Error(err)
			} else if r.Events[0].Remaining.IsZero() {
				last.Store(recorded)
			}
		})
	}
	if senders.Wait(); last.Load() == nil {
		t.Fatal("the debits did not exhaust the allowance")
	}
	hash := must(c.WaitReceipt(ctx, last.Load().Hash)).Hash
	if again := must(c.ResumePayment(ctx, last.Load().Raw)); again.Hash != hash {
		t.Errorf("resuming the last debit returns %+v", again)
	}
	if paid, _ := before.Sub(must(c.Balance(ctx, leg.From, leg.Asset, nil)).Available); paid != ledger.NewAmount(count) {
		t.Errorf("the owner has paid %s, want %d", paid, count)
	}
	_, err := c.Pay(ctx, leg.To, debit, client.PayOptions{}, spender)
	if e, is := errors.AsType[*client.Error](err); !is || e.LedgerCode != ledger.CodeUnknownAllowance || e.Outcome != wire.OutcomeFailed {
		t.Errorf("a debit beyond the allowance returns %v", err)
	}

	must(c.Pay(ctx, leg.From, &ledger.RevokeAllAllowances{}, client.PayOptions{}, owner)) // proving the debit needs one more block
	p := must(c.ReceiptProof(ctx, hash))
	proven := must(proof.Verify(p, proof.Trust{Network: c.Network(), ValidatorsHash: crypto.Hash(p.NextHeader.ValidatorsHash)}))
	if len(proven.Events) != 3 || proven.Events[1].From != leg.From || proven.Tx.Signers[0] != leg.To {
		t.Errorf("the proof shows %+v", proven)
	}
}
