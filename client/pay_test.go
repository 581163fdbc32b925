//go:build long

package client_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestIdenticalConcurrentPaymentsAreEachPaid(t *testing.T) {
	urls, stop := startDevnet()
	defer stop()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	clients := make([]*client.Client, 20)
	for i := range clients {
		clients[i] = must(client.Dial(ctx, urls[i%len(urls)]))
		defer clients[i].Close()
	}
	c := clients[0]
	signer := devnetSigner(0)
	leg := ledger.Leg{From: signer.Address(), To: crypto.Address{19: 0x99}, Asset: must(c.Asset(ctx, "USD")).Asset, Amount: ledger.NewAmount(1)}
	op := &ledger.Transfer{Legs: []ledger.Leg{leg}}

	total := uint64(0)
	concurrently := func(name string, count int, pay func(i int) (*wire.Receipt, error)) {
		var senders sync.WaitGroup
		for i := range count {
			senders.Go(func() {
				r, err := pay(i)
				if err == nil {
					r, err = c.WaitReceipt(ctx, r.Hash) // the payment may have been sent through a node that is ahead of c's node
				}
				if err != nil || r.Status != "applied" {
					t.Errorf("%s: %+v, %v", name, r, err)
				}
			})
		}
		senders.Wait()
		total += uint64(count)
		if got := must(c.Balance(ctx, leg.To, leg.Asset, nil)).Available; got != ledger.NewAmount(total) {
			t.Fatalf("%s: the payee has %s, want %d", name, got, total)
		}
	}
	// Without an expiry time, two payments that pick the same nonce have identical transaction bodies.
	concurrently("clients that share only the key", len(clients), func(i int) (*wire.Receipt, error) {
		return clients[i].Pay(ctx, leg.From, op, client.PayOptions{ValidFor: -1}, signer)
	})
	concurrently("drafts of one client", 20, func(int) (*wire.Receipt, error) {
		body := must(c.Build(ctx, leg.From, op, client.BuildOptions{ValidFor: -1}))
		return c.SubmitAndWait(ctx, must(c.Sign(ctx, body, ledger.SchemeBodyHash, signer)).Raw)
	})
	goroutines := 1000
	if testing.Short() {
		goroutines = 50
	}
	concurrently("goroutines of one client", goroutines, func(int) (*wire.Receipt, error) {
		return c.Pay(ctx, leg.From, op, client.PayOptions{}, signer)
	})
	checkIdenticalDebits(ctx, t, c)
}
