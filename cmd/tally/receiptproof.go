package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/gorilla/websocket"
	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/tools/archiveproof"
)

func newReceiptProof() *cobra.Command {
	c := &cobra.Command{
		Use:   "proof HASH",
		Short: "Export a transaction's receipt with its proof",
		Long: "Write a transaction's receipt and its proof to a file, " +
			"which anyone can check with `tally receipt verify` without trusting a node. " +
			"The explorer offers the same file on the transaction's page. " +
			"The command waits for the next block, whose header commits to the outcome.\n\n" +
			"With --full, the proof can be verified with only the network's genesis hash, however often the validators have changed. " +
			"It contains the genesis document, which lists the opening balances.\n\n" +
			"With --archive, no node is needed, so this also works for pruned transactions. " +
			"The archives must start at block 1, because all blocks up to the transaction are replayed.",
		Example: "  tally receipt proof 0x5f3c… --out receipt.json\n" +
			"  tally receipt proof 0x5f3c… --full --out receipt.json\n" +
			"  tally receipt proof 0x5f3c… --archive /mnt/archive --out receipt.json\n" +
			"  tally receipt proof 0x5f3c… | tally receipt verify - --genesis genesis.json",
	}
	f := addNodeFlags(c)
	out := c.Flags().String("out", "-", "write to a new `FILE`, or - for standard output")
	full := c.Flags().Bool("full", false, "include every validator set change since genesis")
	archives := c.Flags().StringSlice("archive", nil, "read from the archive in `DIR` instead of a node; separate several with commas")
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		hash, err := parseTxHash(arguments[0])
		if err != nil {
			return err
		}
		if len(*archives) > 0 {
			return proveFromArchives(c, *archives, hash, *out, *full)
		}
		return f.with(c.Context(), func(ctx context.Context, node *client.Client) error {
			if *full {
				p, err := awaitProof(ctx, node, hash, node.FullReceiptProofNow)
				if err != nil {
					return withFullProofHint(err)
				}
				return writeFullProof(c, *out, p)
			}
			p, err := awaitProof(ctx, node, hash, node.ReceiptProofNow)
			if err != nil {
				return err
			}
			return writeOrdinaryProof(c, *out, p, func() *wire.FullReceiptProof {
				full, _ := node.FullReceiptProofNow(ctx, hash) // a bound key cannot get it, and a large one may not arrive
				return full
			})
		})
	})
}

// withFullProofHint explains the failures that the genesis document in a full proof causes.
func withFullProofHint(err error) error {
	if errors.Is(err, websocket.ErrReadLimit) {
		return withHint(err, client.NameUnreachable, "a full proof contains the genesis document, "+
			"which is too large for WebSocket here: give --rpc the node's http:// or https:// URL")
	}
	return withHint(err, client.NameNotPermitted, "a full proof contains the genesis document, "+
		"which lists other accounts: omit --full, or ask the node's operator for the full proof")
}

// proveFromArchives writes the receipt proof of an archived transaction to out.
func proveFromArchives(c *cobra.Command, dirs []string, hash crypto.Hash, out string, full bool) error {
	if c.Flags().Changed("rpc") {
		return exitError(exitUsage, errors.New("--archive and --rpc cannot be used together"), "")
	}
	archives, err := tryMapItems(dirs, openArchive)
	if err != nil {
		return err
	}
	p, err := archiveproof.ProveReceipt(c.Context(), archives, hash, counter[ledger.Height](newProgress(c), "Replayed block %d of at most %d"))
	switch {
	case errors.Is(err, archiveproof.ErrNotArchived):
		return exitError(exitNotFound, err, "check the hash; for a later transaction, ask a node")
	case err != nil:
		return exitError(exitFailed, err, "")
	case full:
		return writeFullProof(c, out, p)
	}
	return writeOrdinaryProof(c, out, &p.Receipt, func() *wire.FullReceiptProof { return p })
}

// proofPollInterval is the time between requests for a proof while the next block is not committed.
const proofPollInterval = 250 * time.Millisecond

// awaitProof repeats the request for a proof until the block after the transaction is committed.
func awaitProof[T any](ctx context.Context, node *client.Client, hash crypto.Hash, request func(context.Context, crypto.Hash) (*T, error)) (*T, error) {
	for {
		p, err := request(ctx, hash)
		if err == nil && p == nil {
			err := unknownTx(ctx, node, hash)
			if asFailure(err).name == "" {
				err = exitError(exitNotFound, fmt.Errorf("no committed transaction has the hash %s", hash), "`tally tx get` shows whether it is pending")
			}
			return nil, err
		}
		if e, ok := errors.AsType[*client.Error](err); !ok || e.Name != "notYetProvable" {
			return p, err
		}
		if !awake.Sleep(ctx, proofPollInterval) {
			return nil, err
		}
	}
}

// writeFullProof writes a full proof in its canonical, compact encoding.
func writeFullProof(c *cobra.Command, name string, p *wire.FullReceiptProof) error {
	return writeProof(c, name, p, "", func(command string) string {
		return fmt.Sprintf("Anyone with the network's genesis hash can verify it:\n\n  %s --genesis-hash …\n", command)
	})
}

// writeOrdinaryProof writes a proof, and prints a command that verifies it. The links of the full proof, which is nil if
// unavailable, show whether the genesis document is enough for that. The full proof is never written instead, because
// the file would then disclose the opening balances to its recipient.
func writeOrdinaryProof(c *cobra.Command, name string, p *wire.ReceiptProof, fetchFull func() *wire.FullReceiptProof) error {
	return writeProof(c, name, p, "  ", func(command string) string {
		full := fetchFull()
		if full != nil && len(full.Links) == 0 {
			return fmt.Sprintf("Anyone with the network's genesis document can verify it:\n\n  %s --genesis genesis.json\n", command)
		}
		text := fmt.Sprintf("Anyone who confirms this validator set hash with a member that they trust can verify it:\n\n  %s --validators 0x%x\n",
			command, []byte(p.NextHeader.ValidatorsHash))
		if full != nil {
			text += "\nThe validators have changed since genesis. With --full, the proof needs only the genesis hash,\n" +
				"but contains the genesis document, which lists the opening balances.\n"
		}
		return text
	})
}

// writeProof writes a proof as JSON. It calls instructions, with the start of the verifying command, only if it prints them.
func writeProof(c *cobra.Command, name string, p any, indent string, instructions func(command string) string) error {
	var data bytes.Buffer
	encoder := json.NewEncoder(&data)
	encoder.SetIndent("", indent)
	if err := encoder.Encode(p); err != nil {
		return err
	}
	if isStream(name) {
		return writeStream(c, name, atomicfile.Bytes(data.Bytes()))
	}
	if err := writeNew(name, data.Bytes()); err != nil {
		return exitError(exitConfig, err, "choose another --out, or remove the existing file")
	}
	text := ""
	if !asJSON(c) {
		text = fmt.Sprintf("Wrote %s. %s", name, instructions("tally receipt verify "+program.ShellWord(name)))
	}
	return show(c, map[string]string{"file": name}, text)
}
