package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/payrun"
)

// confirmedTx is a transaction that the user has reviewed and accepted. Only the review function creates a
// confirmedTx, and all signing goes through confirmedTx's methods. The displayed text and the signed digest are
// both computed from the transaction's body; no digest is taken from a file or a node.
type confirmedTx struct {
	network *ledger.Network
	body    ledger.Body
}

// review describes a transaction and asks the user to confirm it.
func review(c *cobra.Command, d clearsign.Describer, network *ledger.Network, body ledger.Body, yes bool, question string) (confirmedTx, error) {
	if d.Operation(body.Sender, body.Op) == "" {
		return confirmedTx{}, exitError(exitFailed,
			fmt.Errorf("this release cannot describe the operation %q, so it will not sign it", body.Op.Kind()),
			"use a newer release")
	}
	printStatement(c, d, network, body, yes)
	return confirmedTx{network, body}, confirm(c, yes, question)
}

// printStatement shows what a transaction does. It prints nothing if both --json and --yes are set, because
// the caller is then a program.
func printStatement(c *cobra.Command, d clearsign.Describer, network *ledger.Network, body ledger.Body, yes bool) {
	if !asJSON(c) || !yes {
		fmt.Fprint(c.ErrOrStderr(), safetext.Escape(d.Statement(network, &body, time.Now())))
	}
}

// sign builds the transaction with a signature from each signer.
func (t confirmedTx) sign(ctx context.Context, node *client.Client, signers ...client.Signer) (*ledger.Tx, error) {
	return node.Sign(ctx, t.body, ledger.SchemeTypedData, signers...)
}

// pay signs and sends the transaction. Only its nonce can differ from what was shown.
func (t confirmedTx) pay(ctx context.Context, node *client.Client, o client.PayOptions, signers ...client.Signer) (*wire.Receipt, error) {
	o.Memo, o.ValidUntil = t.body.Memo, t.body.ValidUntil
	o.ValidFor = -1 // a ValidUntil of 0 means no expiry, not the default
	return node.Pay(ctx, t.body.Sender, t.body.Op, o, signers...)
}

// payStored finishes the payment that the store or a node has for an idempotency key. It has no signer, so it needs no
// confirmation.
func payStored(ctx context.Context, node *client.Client, body ledger.Body, o client.PayOptions) (*wire.Receipt, error) {
	o.Memo = body.Memo
	return node.Pay(ctx, body.Sender, body.Op, o)
}

// confirmedRun is a payment run whose summary the user has reviewed and accepted.
type confirmedRun struct{ run *payrun.Run }

// confirmRun asks the user to confirm the run whose summary was just printed.
func confirmRun(c *cobra.Command, run *payrun.Run, yes bool, keys []keyFile) (confirmedRun, error) {
	return confirmedRun{run}, confirm(c, yes, signingQuestion(keys))
}

func (r confirmedRun) pay(ctx context.Context, o payrun.PayOptions) error { return r.run.Pay(ctx, o) }

// signature returns one signer's signature, without using a node.
func (t confirmedTx) signature(ctx context.Context, scheme ledger.Scheme, signer client.Signer) (crypto.Signature, error) {
	return client.SignBody(ctx, signer, t.network, &t.body, scheme)
}

// cardAdmin lets a signer make the admin signature of a member card, which is not a transaction.
type cardAdmin struct {
	client.Signer
	ctx context.Context
}

func (a cardAdmin) SignCard(digest crypto.Hash) (crypto.Signature, error) {
	return a.SignDigest(a.ctx, digest)
}
