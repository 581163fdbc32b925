package main

import (
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// pay makes the payment with client.Pay, which signs again under another nonce if the first nonce is taken.
func (f *sendFlags) pay(o *operationBuilder, body ledger.Body, record *txfile.RecordWriter) error {
	if f.key == "" {
		if err := f.checkNotRepeated(o, body); err != nil {
			return err
		}
	}
	network := o.node.Network()
	allocator := nonceFile(network, body.Sender).Allocator(body.Nonce, body.ValidUntil)
	defer allocator.Close()
	body.Nonce = allocator.First
	confirmed, signers, err := f.authorise(o, body)
	if err != nil {
		if found, outcome := f.resume(o, body); found { // a concurrent command's payment may have spent the balance
			return outcome
		}
		return err
	}
	var saved outboxRecord
	defer saved.writer.Close()
	write := record.Write
	if f.record == "" {
		record, write = &saved.writer, saved.write
	}
	options := client.PayOptions{Nonces: allocator, Record: func(tx *ledger.Tx) error { return write(txfile.FromTx(network, tx, true)) }}
	if f.key != "" {
		if err := f.saveBuilt(body); err != nil {
			return exitError(exitConfig, fmt.Errorf("--idempotency-store: %w", err), "")
		}
		options = f.keyOptions()
		options.Nonces = allocator
	}
	ctx, cancel := f.node.newTimeout(o.c.Context())
	defer cancel()
	receipt, err := confirmed.pay(ctx, o.node, options, signers...)
	if err == nil && f.key != "" {
		f.markNodes()
	}
	if e, failed := errors.AsType[*client.Error](err); failed && e.Outcome == wire.OutcomeFailed {
		if err := record.Discard(); err != nil {
			warn(o.c, "the payment failed, but its record could not be removed; the file must be deleted, not sent: %v", err)
		}
	}
	printed, err := deliverOutcome(o.c, clearsign.Online(ctx, o.node), receipt, err, func() string {
		if f.record != "" || f.key != "" {
			return f.record
		}
		return saved.abandon()
	})
	if err == nil {
		interrupted := o.c.Context().Err() != nil // a wrapper such as timeout(1) then reports a failure
		saved.finish(printed && !interrupted)
	}
	return err
}

// sendWithNonce signs and sends a transaction under the nonce that the user chose.
func (f *sendFlags) sendWithNonce(o *operationBuilder, body ledger.Body) error {
	confirmed, signers, err := f.authorise(o, body)
	if err != nil {
		return err
	}
	tx, err := confirmed.sign(o.c.Context(), o.node, signers...)
	if err != nil {
		return err
	}
	nonceFile(o.node.Network(), body.Sender).Claim(&body)
	ctx, cancel := f.node.newTimeout(o.c.Context())
	defer cancel()
	receipt, err := o.node.SubmitAndWait(ctx, tx.Raw)
	if e, failed := errors.AsType[*client.Error](err); failed && e.Outcome == wire.OutcomeFailed && e.LedgerCode == ledger.CodeNonceSpent {
		// If the user reruns the command, the new body has a later expiry. The first run's transaction then looks like
		// a different payment that spent the nonce.
		return &failure{code: exitRefused, name: e.Name, err: errors.New(e.Message), payment: paymentReport{Outcome: wire.OutcomeUnknown, Hash: e.Submitted},
			hint: fmt.Sprintf("an earlier run of this command may have made the payment: check `tally tx get %s` before you use another nonce", e.Hash)}
	}
	return reportOutcome(o.c, clearsign.Online(ctx, o.node), receipt, err, func() string {
		return saveUnresolved(txfile.FromTx(o.node.Network(), tx, false))
	})
}
