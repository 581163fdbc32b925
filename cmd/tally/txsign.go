package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func newTxShow() *cobra.Command {
	c := &cobra.Command{
		Use:   "show FILE",
		Short: "Show a transaction file: what it does and who has signed",
		Long: "Show what the transaction in FILE does and who has signed it. With --rpc, also show the assets, the\n" +
			"signature weights, and the outcome: paid, failed or unknown. The transaction is not submitted.",
		Example: "  tally tx show swap.json\n  tally tx show swap.json --rpc http://127.0.0.1:8545",
	}
	f := nodeFlags{}
	f.addOptional(c)
	return running(c, func(c *cobra.Command, arguments []string) error {
		t, network, err := readTx(c, arguments[0])
		if err == nil {
			err = t.checkSettled(c, arguments[0])
		}
		if err != nil {
			return err
		}
		return f.withOptional(c.Context(), func(ctx context.Context, node *client.Client) error {
			known, err := t.ask(ctx, node, arguments[0])
			if err != nil {
				return err
			}
			v := map[string]any{
				"networkId": t.NetworkID, "chainId": t.ChainID, "tx": t.Tx, "signatures": t.Signatures,
				"bodyHash": network.BodyHash(&t.Tx), "digest": network.TypedDataDigest(&t.Tx), "needed": t.Tx.Authorisers(),
			}
			if known.progress == nil {
				return show(c, v, t.text(offline, network)+t.signers())
			}
			v["progress"], v["outcome"] = known.progress, known.outcome
			return show(c, v, t.text(known.describer, network)+known.text(arguments[0]))
		})
	})
}

// known is what a node knows of a transaction file; without one, nothing.
type known struct {
	describer describer
	progress  *progress     // nil without a node
	outcome   *wire.Outcome // nil without a node
	rejection *client.Error // why the ledger would reject the transaction now, or nil
}

// text describes the signatures, the outcome and the next step.
func (k known) text(file string) string {
	text := k.progress.text() + fmt.Sprintf("outcome     %s: %s\n", k.outcome.Outcome, k.outcome.Message)
	switch {
	case k.outcome.Reason != wire.ReasonOpen:
	case k.rejection != nil:
		text += "warning     the ledger would reject this transaction now: " + k.rejection.Message + "\n"
	case k.progress.Complete:
		text += fmt.Sprintf("complete    send it with `tally tx send %s`\n", shellWord(file))
	}
	return text
}

// ask asks a node, which must be of the file's network. It may be nil.
func (t *txFile) ask(ctx context.Context, node *client.Client, name string) (known, error) {
	if node == nil {
		return known{describer: offline}, nil
	}
	if err := t.ofNetwork(name, node.Network()); err != nil {
		return known{}, err
	}
	p, err := t.count(ctx, node)
	if err != nil {
		return known{}, err
	}
	outcome, err := t.outcome(ctx, node)
	if err != nil {
		outcome = &wire.Outcome{Outcome: wire.OutcomeUnknown, Message: err.Error(), BodyHash: node.Network().BodyHash(&t.Tx)}
	}
	return known{describerOf(ctx, node), p, outcome, predictRejection(ctx, node, t.Tx)}, nil
}

func (t *txFile) outcome(ctx context.Context, node *client.Client) (*wire.Outcome, error) {
	if t.Format != recordFormat {
		return node.Outcome(ctx, t.Tx)
	}
	raw, err := t.raw(node.Network())
	if err != nil {
		return nil, err
	}
	return node.PaymentOutcome(ctx, raw)
}

// signFlags are those of tx sign.
type signFlags struct {
	node   nodeFlags
	keys   keyFlags
	from   string
	scheme uint8
	yes    bool
}

func newTxSign() *cobra.Command {
	c := &cobra.Command{
		Use:   "sign FILE",
		Short: "Add a signature to a transaction file",
		Long: "Show what the transaction in FILE does, sign it, and write the signature into the file. No node is\n" +
			"needed. With --rpc a node says which assets those are, and a signature that nobody needs is refused.",
		Example: "  tally tx sign swap.json --from 0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf\n" +
			"  tally tx sign swap.json --rpc http://127.0.0.1:8545",
	}
	f := signFlags{}
	f.node.addOptional(c)
	f.keys.add(c)
	c.Flags().StringVar(&f.from, "from", "", "the `key` that signs, by address or file; left out, the only one there is")
	c.Flags().Uint8Var(&f.scheme, "scheme", 0, "0 over typed data, as wallets sign; 1 over the body hash")
	c.Flags().BoolVar(&f.yes, "yes", false, "do not ask before signing")
	return running(c, func(c *cobra.Command, arguments []string) error {
		t, network, err := readDraft(c, arguments[0])
		if err != nil {
			return err
		}
		if f.scheme > uint8(ledger.SchemeBodyHash) {
			return fails(exitUsage, fmt.Errorf("--scheme %d: want 0 or 1", f.scheme), "")
		}
		return f.node.withOptional(c.Context(), func(ctx context.Context, node *client.Client) error {
			return f.sign(ctx, c, node, arguments[0], t, network)
		})
	})
}

// sign adds a signature to the file called name. node is nil without --rpc.
func (f *signFlags) sign(ctx context.Context, c *cobra.Command, node *client.Client, name string, t *txFile, network *ledger.Network) error {
	k, err := f.keys.find(f.from)
	if err != nil {
		return err
	}
	if t.has(k.Address) {
		return fails(exitFailed, fmt.Errorf("%s has already signed %s", k.Address, name), "")
	}
	if len(t.Signatures) >= ledger.MaxSignatures {
		return fails(exitFailed, fmt.Errorf("%s has as many signatures as a transaction may have, %d", name, ledger.MaxSignatures), "")
	}
	known, err := t.ask(ctx, node, name)
	if err != nil {
		return err
	}
	if known.progress != nil {
		if err := known.progress.check(k.Address); err != nil {
			return err
		}
		if known.outcome.Reason != wire.ReasonOpen {
			warn(c, "outcome %s: %s", known.outcome.Outcome, known.outcome.Message)
		} else if known.rejection != nil {
			warn(c, "the ledger would reject this transaction now: %s", known.rejection.Message)
		}
	}
	shown, err := present(c, known.describer, network, t.Tx, f.yes, "Sign as "+k.Address.String()+"?")
	if err != nil {
		return err
	}
	s, err := f.keys.signer(c, k.File)
	if err != nil {
		return err
	}
	signer := s.Address()
	signature, err := shown.signature(c.Context(), ledger.Scheme(f.scheme), s)
	if err != nil {
		return err
	}
	t.Signatures = append(t.Signatures, wire.Signature{Scheme: f.scheme, Signature: signature[:], Signer: &signer})
	if err := t.write(c, name); err != nil || name == "-" {
		return err
	}
	return f.showSigned(c, node, name, t)
}

func (f *signFlags) showSigned(c *cobra.Command, node *client.Client, name string, t *txFile) error {
	signer := t.Signatures[len(t.Signatures)-1].Signer
	v := map[string]any{"file": name, "signer": signer, "signatures": len(t.Signatures)}
	text := fmt.Sprintf("%s signed %s\n", signer, name)
	if node == nil {
		return show(c, v, text)
	}
	return f.node.withNewTimeout(c.Context(), node, func(ctx context.Context, node *client.Client) error {
		known, err := t.ask(ctx, node, name)
		if err != nil {
			return err
		}
		v["progress"] = known.progress
		return show(c, v, text+known.text(name))
	})
}

func newTxJoin() *cobra.Command {
	c := &cobra.Command{
		Use:   "join FILE OTHER...",
		Short: "Bring the signatures of several copies into one file",
		Long: "Add to FILE the signatures that OTHER files have. All must hold the very same transaction: so\n" +
			"several signers can sign copies of one file at the same time.",
		Example: "  tally tx join deal.json deal-alice.json deal-bob.json",
		Args: func(_ *cobra.Command, given []string) error {
			if len(given) < 2 {
				return errors.New("give FILE and at least one OTHER")
			}
			return nil
		},
	}
	return running(c, func(c *cobra.Command, arguments []string) error {
		t, network, err := readDraft(c, arguments[0])
		if err != nil {
			return err
		}
		for _, name := range arguments[1:] {
			other, itsNetwork, err := readDraft(c, name)
			if err != nil {
				return err
			}
			if itsNetwork.BodyHash(&other.Tx) != network.BodyHash(&t.Tx) {
				return fails(exitFailed, fmt.Errorf("%s holds another transaction than %s", name, arguments[0]),
					"nothing was written; compare both with `tally tx show`")
			}
			t.take(other)
		}
		if len(t.Signatures) > ledger.MaxSignatures {
			return fails(exitFailed, fmt.Errorf("%d signatures together: at most %d", len(t.Signatures), ledger.MaxSignatures), "nothing was written")
		}
		if err := t.write(c, arguments[0]); err != nil || arguments[0] == "-" {
			return err
		}
		return show(c, map[string]any{"file": arguments[0], "signatures": len(t.Signatures)},
			fmt.Sprintf("%s has %d signatures\n", arguments[0], len(t.Signatures)))
	})
}

// take adds the signatures of signers who have not signed here.
func (t *txFile) take(other *txFile) {
	for _, s := range other.Signatures {
		if !t.has(*s.Signer) {
			t.Signatures = append(t.Signatures, s)
		}
	}
}
