package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func newTxGet() *cobra.Command {
	c := &cobra.Command{
		Use:   "get HASH",
		Short: "Show a transaction on the ledger and its receipt",
		Long: "Show a transaction and, once it is committed, its receipt. Every node in --rpc is asked. With --json\n" +
			"the document is {\"transaction\", \"receipt\"}; the receipt is null while the transaction is pending.\n" +
			"A transaction that is not found may still have been paid, or be paid later.",
		Example: "  tally tx get 0x5f3c…\n  tally tx get 0x5f3c… --wait",
	}
	wait := c.Flags().Bool("wait", false, "wait until it is committed")
	return showing(c, parseTxHash, func(ctx context.Context, node *client.Client, hash crypto.Hash) (any, string, error) {
		return getTx(ctx, node, hash, *wait)
	})
}

func parseTxHash(text string) (crypto.Hash, error) {
	hash, err := pasted.Hash(text)
	return hash, fails(exitUsage, err, "a transaction's hash is 0x and 64 hex digits")
}

func getTx(ctx context.Context, node *client.Client, hash crypto.Hash, wait bool) (any, string, error) {
	receipt, err := node.Receipt(ctx, hash)
	if receipt == nil && wait {
		receipt, err = node.WaitReceipt(ctx, hash)
	}
	if err != nil {
		return nil, "", err
	}
	tx, err := node.Transaction(ctx, hash)
	switch {
	case tx == nil && receipt != nil: // pruned or disconnected between the two calls
		return map[string]any{"transaction": nil, "receipt": receipt}, describerOf(ctx, node).receipt(receipt), nil
	case err != nil:
		return nil, "", err
	case tx == nil:
		return nil, "", unknownTx(ctx, node, hash)
	}
	d, text := describerOf(ctx, node), "pending\n"
	if receipt != nil {
		text = d.receipt(receipt)
		if !ledger.Code(receipt.Code).SpendsNonce() {
			text += "outcome  unknown: the nonce was not spent, so a later block can still apply this transaction\n"
		}
	}
	if tx.Tx.Memo != "" {
		text += fmt.Sprintf("memo     %s\n", quoted(tx.Tx.Memo))
	}
	return map[string]any{"transaction": tx, "receipt": receipt}, text + d.operation(tx.Tx.Sender, tx.Tx.Op), nil
}

// unknownTx is the failure for a hash that no node found. It says which nodes could
// not have found it, and never claims that the payment failed: a user who believed
// that would pay again.
func unknownTx(ctx context.Context, node *client.Client, hash crypto.Hash) error {
	f := &failure{code: exitNotFound, payment: paymentReport{Outcome: wire.OutcomeUnknown},
		hint: "this does not prove that it failed: `tally tx show FILE --rpc URL` gives the outcome of a transaction file or payment record"}
	message := fmt.Sprintf("transaction %s was not found", hash)
	for i, url := range node.URLs() {
		_, err := node.At(i).BlockAt(ctx, 1)
		e, failed := errors.AsType[*client.Error](err)
		switch {
		case failed && e.Name == "notKept":
			f.name, f.hint = e.Name, "it may be in an earlier block: use --rpc to ask a node that retains all blocks"
			message += fmt.Sprintf("; %s is pruned (%s)", url, e.Message)
		case failed:
			message += fmt.Sprintf("; %s could not be searched", url)
		}
	}
	f.err = errors.New(message)
	return f
}
