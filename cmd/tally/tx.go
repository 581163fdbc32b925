package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// buildFlags are what tx build makes a transaction from.
type buildFlags struct {
	node      nodeFlags
	body      string
	sender    string
	legs      []string
	memo      string
	nonce     uint64
	validFor  time.Duration
	networkID string
	chainID   uint64
	out       string
}

func newTxBuild() *cobra.Command {
	c := &cobra.Command{
		Use:   "build",
		Short: "Write a transaction to a file, for its signers",
		Long: "Write an unsigned transaction to a file, which goes from signer to signer (`tally tx sign`) and is\n" +
			"then sent (`tally tx send`). It is made from legs FROM:TO:ASSET:AMOUNT or FROM:TO:ASSET:AMOUNT:REFERENCE,\n" +
			"which are applied together or not at all; or with --body from the JSON form of a transaction. With\n" +
			"--body, --network-id and --chain-id no node is needed.",
		Example: "  tally tx build --leg 0xf39F…:0x7099…:EUR:100:invoice-7 --leg 0x7099…:0xf39F…:GOLD:1.5 --out swap.json\n" +
			"  tally tx build --body body.json --network-id my-network --chain-id 7077 --out tx.json",
	}
	f := buildFlags{}
	f.node.add(c)
	c.Flags().StringVar(&f.body, "body", "", "the `file` with the transaction in JSON, - for standard input")
	c.Flags().StringVar(&f.sender, "sender", "", "the `address` whose nonce it takes; left out, that of the first leg")
	c.Flags().StringArrayVar(&f.legs, "leg", nil, "a movement `FROM:TO:ASSET:AMOUNT[:REFERENCE]`; may be repeated")
	c.Flags().StringVar(&f.memo, "memo", "", "up to 256 bytes of text, visible to everybody")
	c.Flags().Uint64Var(&f.nonce, "nonce", 0, "the nonce; defaults to the sender's next free one")
	durationVar(c, &f.validFor, "valid-for", 24*time.Hour, "how long it may be included; 0 is for ever")
	c.Flags().StringVar(&f.networkID, "network-id", "", "the network's ID, to build without a node")
	c.Flags().Uint64Var(&f.chainID, "chain-id", 0, "the network's chain ID, to build without a node")
	c.Flags().StringVar(&f.out, "out", "-", "the `file` to write, - for standard output")
	return running(c, func(c *cobra.Command, _ []string) error { return f.build(c) })
}

func (f *buildFlags) build(c *cobra.Command) error {
	switch {
	case (f.body == "") == (len(f.legs) == 0):
		return fails(exitUsage, errors.New("give either --body or one or more --leg"), "run `tally tx build --help`")
	case (f.networkID == "") != (f.chainID == 0):
		return fails(exitUsage, errors.New("--network-id and --chain-id go together"), "`tally status` shows both")
	case f.networkID != "" && f.body == "":
		return fails(exitUsage, errors.New("legs need a node, which knows the assets"), "leave --network-id out, or give --body")
	}
	if f.networkID != "" {
		network, err := ledger.NewNetwork(f.networkID, f.chainID, crypto.Address{}, 0)
		if err != nil {
			return fails(exitUsage, err, "")
		}
		return f.fromBody(c, network, func(body ledger.Body) error { return writeNumbered(c, f.out, network, body) })
	}
	return f.node.with(c.Context(), func(ctx context.Context, node *client.Client) error {
		if f.body != "" {
			return f.fromBody(c, node.Network(), func(body ledger.Body) error { return writeDraft(ctx, c, node, f.out, body, true) })
		}
		body, err := f.fromLegs(ctx, c, node)
		if err != nil {
			return err
		}
		return writeDraft(ctx, c, node, f.out, body, c.Flags().Changed("nonce"))
	})
}

func (f *buildFlags) fromBody(c *cobra.Command, network *ledger.Network, write func(ledger.Body) error) error {
	data, err := readLimited(c, f.body)
	if err != nil {
		return err
	}
	var body ledger.Body
	if err := strictly(data, &body); err != nil {
		return fails(exitConfig, fmt.Errorf("transaction in %s: %w", f.body, err), "")
	}
	if code := checkUnsettled(network, &body); code != ledger.Applied {
		return client.InvalidBody(&body, code)
	}
	return write(body)
}

// writeDraft writes an unsigned transaction. Unless the user chose its nonce, it gets
// the first nonce from body.Nonce on that no other local draft or payment has.
func writeDraft(ctx context.Context, c *cobra.Command, node *client.Client, name string, body ledger.Body, explicitNonce bool) (err error) {
	warnOfRejection(ctx, c, node, body)
	if explicitNonce {
		return writeNumbered(c, name, node.Network(), body)
	}
	if err := mayReplace(name); err != nil {
		return err
	}
	if _, err := os.Stat(name); err == nil {
		warn(c, "%s is replaced by a draft with a new nonce; copies of the old draft can still be signed and paid", name)
	}
	if body.Nonce, err = nonceFileOf(node.Network(), body.Sender).reserveDraft(c, body.Nonce, body.ValidUntil); err != nil {
		return err
	}
	return writeUnsigned(c, name, node.Network(), body)
}

// writeNumbered writes an unsigned transaction under the nonce that the user chose.
func writeNumbered(c *cobra.Command, name string, network *ledger.Network, body ledger.Body) error {
	if err := mayReplace(name); err != nil {
		return err
	}
	nonceFileOf(network, body.Sender).claim(&body)
	return writeUnsigned(c, name, network, body)
}

func (f *buildFlags) fromLegs(ctx context.Context, c *cobra.Command, node *client.Client) (ledger.Body, error) {
	var body ledger.Body
	transfer := &ledger.Transfer{}
	for i, text := range f.legs {
		leg, err := parseLeg(ctx, node, text)
		if err != nil {
			invalid := asFailure(fromClient(err))
			invalid.err, invalid.payment.Leg = fmt.Errorf("legs[%d]: %w", i, invalid.err), &i
			return body, invalid
		}
		transfer.Legs = append(transfer.Legs, leg)
	}
	sender := transfer.Legs[0].From
	if f.sender != "" {
		var err error
		if sender, err = parseAddress(f.sender); err != nil {
			return body, err
		}
	}
	fill := sendFlags{nonce: f.nonce, validFor: f.validFor, memo: f.memo}
	return fill.body(ctx, c, node, sender, transfer)
}

// parseLeg reads FROM:TO:ASSET:AMOUNT[:REFERENCE].
func parseLeg(ctx context.Context, node *client.Client, text string) (leg ledger.Leg, err error) {
	parts := strings.SplitN(text, ":", 5)
	if len(parts) < 4 {
		return leg, fails(exitUsage, fmt.Errorf("--leg %q: want FROM:TO:ASSET:AMOUNT[:REFERENCE]", text), "")
	}
	if leg.From, err = parseAddress(parts[0]); err != nil {
		return leg, err
	}
	if leg.To, err = parseAddress(parts[1]); err != nil {
		return leg, err
	}
	m := moneyFlags{asset: parts[2], amount: parts[3]}
	asset, amount, err := m.read(ctx, node)
	if err != nil {
		return leg, err
	}
	leg.Asset, leg.Amount = asset, amount
	if len(parts) == 5 {
		leg.Reference = parts[4]
	}
	return leg, nil
}

func newTxSend() *cobra.Command {
	c := &cobra.Command{
		Use:   "send FILE",
		Short: "Send a signed transaction file, and wait for the receipt",
		Long: "Send a signed transaction file or a payment record (--record), and wait for the receipt. Sending\n" +
			"the same file again never pays twice. After exit code 8 the outcome is unknown: run the command again.",
		Example: "  tally tx send swap.json\n" +
			"  tally tx send swap.json --rpc http://node1:8545,http://node2:8545 --json",
	}
	f := nodeFlags{}
	f.add(c)
	return running(c, func(c *cobra.Command, arguments []string) error {
		t, network, err := readTx(c, arguments[0])
		if err == nil {
			err = t.checkSettled(c, arguments[0])
		}
		if err != nil {
			return err
		}
		ctx, node, done, err := f.connect(c.Context())
		if err != nil { // an earlier command may have sent the file
			unsent := asFailure(fromClient(err))
			unsent.payment = paymentReport{Outcome: wire.OutcomeUnknown, File: arguments[0]}
			if raw, err := t.raw(network); err == nil {
				hash := crypto.Keccak256(raw)
				unsent.payment.Hash = &hash
			}
			return unsent
		}
		defer done()
		return t.send(ctx, c, node, arguments[0])
	})
}

func (t *txFile) send(ctx context.Context, c *cobra.Command, node *client.Client, name string) error {
	if err := t.ofNetwork(name, node.Network()); err != nil {
		return err
	}
	raw, err := t.raw(node.Network())
	if err != nil {
		return err
	}
	submit := node.SubmitAndWait
	if t.Format == recordFormat {
		submit = node.ResumePayment
	}
	receipt, err := submit(ctx, raw)
	return reportOutcome(c, describerOf(ctx, node), receipt, err, func() string { return name })
}
