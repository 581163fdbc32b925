//go:build long && unix

package guide

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/ledger"
)

// A thief keeps taking cents from Bob's account in docs/payments/incidents.md, with its key, its allowance and its hold. Unlike
// the command line, it submits transactions without simulating them.
type thief struct {
	node               *client.Client
	key                *crypto.PrivateKey
	victim, euro, hold crypto.Address
	stop               context.CancelFunc
	requests           chan chan struct{} // each request is closed after a complete round
	done               chan struct{}      // closed when run has returned

	// run owns these fields until done is closed.
	err      error
	nonces   map[crypto.Address]ledger.Nonce // for each sender, the nonce after the last one that the node admitted
	atFreeze *ledger.Amount                  // the thief's balance when it first saw the freeze
}

// start returns once each way of stealing has worked.
func (th *thief) start(ctx context.Context, url, hold string) (err error) {
	th.key, th.victim = guideKey(thiefKey), guideKey(bobKey).Address()
	if th.hold, err = pasted.Address(hold); err != nil {
		return err
	}
	if th.node, err = client.Dial(ctx, url); err != nil {
		return err
	}
	context.AfterFunc(ctx, th.node.Close)
	euro, err := th.node.Asset(ctx, "EUR")
	if err != nil {
		return err
	}
	th.euro, th.requests, th.done = euro.Asset, make(chan chan struct{}), make(chan struct{})
	th.nonces = map[crypto.Address]ledger.Nonce{}
	ctx, th.stop = context.WithCancel(ctx)
	go func() {
		defer close(th.done)
		th.err = th.run(ctx)
	}()
	return th.awaitRound()
}

func (th *thief) run(ctx context.Context) error {
	for first := true; ; first = false {
		request := make(chan struct{})
		select {
		case request = <-th.requests:
		case <-time.After(20 * time.Millisecond):
		}
		if err := th.round(ctx, first); err != nil {
			return err
		}
		close(request)
	}
}

// awaitRound waits for a round that starts after the call.
func (th *thief) awaitRound() error {
	request := make(chan struct{})
	for requests := th.requests; ; requests = nil {
		select {
		case requests <- request:
		case <-request:
			return nil
		case <-th.done:
			return th.err
		}
	}
}

// round tries each way of stealing once. All must work in the first round, and none after the freeze.
func (th *thief) round(ctx context.Context, first bool) error {
	self, cent := th.key.Address(), ledger.NewAmount(1)
	legs := []ledger.Leg{{From: th.victim, To: self, Asset: th.euro, Amount: cent}}
	attempts := []ledger.Body{
		{Sender: th.victim, Op: &ledger.Transfer{Legs: legs}},
		{Sender: self, Op: &ledger.TransferFrom{Legs: legs}},
		{Sender: self, Op: &ledger.CaptureHold{Hold: th.hold, Amount: cent}},
	}
	if th.atFreeze != nil {
		attempts = append(attempts, ledger.Body{Sender: th.victim, Op: &ledger.SetKeys{}})
	}
	for _, body := range attempts {
		wasFrozen := th.atFreeze != nil
		code, err := th.submit(ctx, body)
		if err != nil {
			return fmt.Errorf("the thief's %s: %w", body.Op.Kind(), err)
		}
		if wasFrozen && code == ledger.Applied {
			return fmt.Errorf("the thief's %s was applied after the freeze", body.Op.Kind())
		}
		if first && code != ledger.Applied {
			return fmt.Errorf("the thief's %s failed before the freeze: %s", body.Op.Kind(), code)
		}
		if err := th.noteFreeze(ctx); err != nil {
			return err
		}
	}
	return nil
}

// submit signs and sends a transaction, and returns its result.
func (th *thief) submit(ctx context.Context, body ledger.Body) (_ ledger.Code, err error) {
	if body.Nonce, err = th.node.NextNonce(ctx, body.Sender); err != nil {
		return 0, err
	}
	body.Nonce = max(body.Nonce, th.nonces[body.Sender])
	tx, _ := ledger.Sign(th.node.Network(), body, ledger.SchemeBodyHash, th.key)
	for { // resubmitting reveals whether the freeze has evicted the transaction from the mempool
		_, err := th.node.Submit(ctx, tx.Raw)
		if e, ok := errors.AsType[*client.Error](err); ok && e.LedgerCode != ledger.Applied {
			if e.LedgerCode != ledger.CodeNonceSpent { // otherwise its receipt is about to be indexed
				return e.LedgerCode, nil
			}
		} else if err != nil {
			return 0, err
		}
		th.nonces[body.Sender] = body.Nonce + 1
		receipt, err := th.node.Receipt(ctx, tx.Hash)
		if err != nil {
			return 0, err
		}
		if receipt != nil {
			return ledger.Code(receipt.Code), nil
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func (th *thief) noteFreeze(ctx context.Context) error {
	account, err := th.node.AccountInfo(ctx, th.victim, nil)
	if err != nil || th.atFreeze != nil || account.Status == ledger.StatusActive.String() {
		return err
	}
	balance, err := th.node.Balance(ctx, th.key.Address(), th.euro, nil)
	if err == nil {
		th.atFreeze = &balance.Available
	}
	return err
}

// finish stops the thief, and checks that Bob's new account has everything that was not stolen before the freeze.
func (th *thief) finish(ctx context.Context) error {
	if err := th.awaitRound(); err != nil {
		return err
	}
	th.stop()
	<-th.done
	if th.atFreeze == nil {
		return errors.New("the account was never frozen")
	}
	rest, _ := ledger.NewAmount(1000_00).Sub(*th.atFreeze)
	for index, want := range map[uint32]ledger.Amount{thiefKey: *th.atFreeze, newBobKey: rest} {
		got, err := th.node.Balance(ctx, guideKey(index).Address(), th.euro, nil)
		if err != nil {
			return err
		}
		if got.Available != want {
			return fmt.Errorf("the account of key %d has %s, want %s", index, got.Available, want)
		}
	}
	return nil
}
