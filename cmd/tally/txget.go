package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
)

func newTxGet() *cobra.Command {
	c := &cobra.Command{
		Use:   "get HASH",
		Short: "Show a transaction and its receipt",
		Long: "Show a transaction and, once it is committed, its receipt. Every node in --rpc is queried. " +
			"A transaction that is not found may still have been paid, or may be paid later.\n\n" +
			"With --json, the output is {\"transaction\", \"receipt\"}. The receipt is null while the transaction is pending.",
		Example: "  tally tx get 0x5f3c…\n  tally tx get 0x5f3c… --wait",
	}
	wait := c.Flags().Bool("wait", false, "wait until the transaction is committed")
	return queryCommand(c, parseTxHash, func(ctx context.Context, node *client.Client, hash crypto.Hash) error {
		return showTx(ctx, c, node, hash, *wait)
	})
}

func parseTxHash(text string) (crypto.Hash, error) {
	hash, err := pasted.Hash(text)
	return hash, exitError(exitUsage, err, "a transaction hash is 0x followed by 64 hex digits")
}

func showTx(ctx context.Context, c *cobra.Command, node *client.Client, hash crypto.Hash, wait bool) error {
	receipt, err := node.Receipt(ctx, hash)
	if receipt == nil && wait {
		receipt, err = node.WaitReceipt(ctx, hash)
	}
	if err != nil {
		return err
	}
	tx, err := node.Transaction(ctx, hash)
	switch {
	case tx == nil && receipt != nil: // pruned or disconnected between the two calls
		return show(c, map[string]any{"transaction": nil, "receipt": receipt}, receiptText(clearsign.Online(ctx, node), receipt))
	case err != nil:
		return err
	case tx == nil:
		return unknownTx(ctx, node, hash)
	}
	d, text := clearsign.Online(ctx, node), "pending\n"
	if receipt != nil {
		text = receiptText(d, receipt)
		if !ledger.Code(receipt.Code).SpendsNonce() {
			text += "outcome  unknown: the nonce was not spent, so a later block can still apply this transaction\n"
		}
	}
	if tx.Tx.Memo != "" {
		text += fmt.Sprintf("memo     %s\n", safetext.Quote(tx.Tx.Memo))
	}
	if tx.Partial && (receipt == nil || !receipt.Partial) {
		text += "partial  " + partialText + "\n"
	}
	if !tx.Partial || receipt == nil || len(receipt.Events) == 0 { // the events describe a partial transaction better
		text += d.Operation(tx.Tx.Sender, tx.Tx.Op)
	}
	return show(c, map[string]any{"transaction": tx, "receipt": receipt}, text)
}

// unknownTx returns the failure for a hash that no node found, and names the nodes that are pruned,
// are unreachable, or filter their answers. It never claims that the payment failed, because the user might then pay twice.
func unknownTx(ctx context.Context, node *client.Client, hash crypto.Hash) error {
	f := &failure{code: exitNotFound, payment: paymentReport{Outcome: wire.OutcomeUnknown},
		hint: "this does not prove that it failed: `tally tx show FILE --rpc URL` gives the outcome of a transaction file or payment record"}
	message := fmt.Sprintf("transaction %s was not found", hash)
	for i, url := range node.URLs() {
		first, err := node.At(i).BlockAt(ctx, 1)
		e, failed := errors.AsType[*client.Error](err)
		switch {
		case failed && e.Name == "notKept":
			f.name, f.hint = e.Name, "the transaction may be in an earlier block: use --rpc to ask a node that retains all blocks"
			message += fmt.Sprintf("; %s is pruned (%s)", url, e.Message)
		case failed:
			f.name = cmp.Or(f.name, client.NameNotFound)
			message += fmt.Sprintf("; %s could not be searched", url)
		case err == nil && first.Partial:
			f.name = cmp.Or(f.name, client.NameNotFound)
			message += fmt.Sprintf("; %s shows the API key only the transactions of its own accounts", url)
		}
	}
	if p := predecessorOf(ctx, node); p != nil {
		f.name = cmp.Or(f.name, client.NameNotFound)
		message += fmt.Sprintf("; it may be on the predecessor network %s, whose blocks the nodes do not have", p.NetworkID)
	}
	f.err = errors.New(message)
	return f
}
