package backend

import (
	"context"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// FindPayment waits longer for the index than Follow does, because giving up makes a payment's outcome unknown.
const (
	maxPaymentLag  = 64 // blocks
	paymentTimeout = 5 * time.Second
)

// FindPayment reads the mempool, then the committed height, then the index up to that height. A block is committed
// before its transactions leave the mempool, so this order cannot miss a transaction on its way to the index.
func (b *Backend) FindPayment(ctx context.Context, sender crypto.Address, content crypto.Hash) (*wire.FoundPayment, error) {
	behind := b.Behind()
	pending := b.App.PendingPayment(sender, content)
	committed := b.Store.Height()
	if !behind {
		b.awaitIndex(ctx, committed, maxPaymentLag, paymentTimeout)
	}
	height := b.Height()
	applied, complete, err := b.appliedPayment(sender, content)
	switch {
	case applied != nil || err != nil:
		return applied, err
	case pending != nil:
		return &wire.FoundPayment{Status: wire.PaymentPending, Height: uint64(height), Raw: pending}, nil
	case b.halted() != "":
		return nil, &native.HaltedError{Reason: b.halted()}
	case behind:
		return nil, native.ErrCatchingUp
	case !complete || height < committed:
		return nil, native.ErrIndexing
	}
	return &wire.FoundPayment{Status: wire.PaymentNone, Height: uint64(height)}, nil
}

// appliedPayment adds the transaction to the result of index.Index.Payment.
func (b *Backend) appliedPayment(sender crypto.Address, content crypto.Hash) (*wire.FoundPayment, bool, error) {
	receipt, complete, err := b.Index.Payment(sender, content)
	if err != nil || receipt == nil {
		return nil, complete, err
	}
	tx, err := b.Transaction(receipt.Hash)
	if err != nil {
		return nil, false, err
	}
	if tx == nil { // pruned in the meantime; a retry finds any later payment
		return nil, false, nil
	}
	return &wire.FoundPayment{Status: wire.PaymentApplied, Height: uint64(b.Height()), Raw: tx.Raw, Receipt: wireReceipt(receipt)}, complete, nil
}
