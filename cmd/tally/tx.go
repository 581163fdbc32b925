package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/contenthash"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// buildFlags are the flags of tx build.
type buildFlags struct {
	node      *nodeFlags
	accept    *acceptFlag
	terms     sendFlags // only --memo, --nonce and --valid-for
	body      string
	sender    string
	legs      []string
	networkID string
	chainID   uint64
	out       string
}

func newTxBuild() *cobra.Command {
	c := &cobra.Command{
		Use:   "build",
		Short: "Write an unsigned transaction to a file",
		Long: "Write an unsigned transaction to a file. Each signer then runs `tally tx sign` on it, and anyone can submit it with `tally tx send`.\n\n" +
			"Give either one or more --leg flags, which are applied atomically, or --body with the transaction in JSON. " +
			"A body without validUntil expires after 24 hours. " +
			"No node is needed if you give --body, --network-id and --chain-id.",
		Example: "  tally tx build --leg 0xf39F…:0x7099…:EUR:100:invoice-7 --leg 0x7099…:0xf39F…:GOLD:1.5 --out swap.json\n" +
			"  tally tx build --body body.json --network-id my-network --chain-id 7077 --out tx.json",
	}
	f := buildFlags{node: addNodeFlags(c), accept: addAcceptFlag(c)}
	c.Flags().StringVar(&f.body, "body", "", "read the transaction in JSON from `FILE`, or - for standard input")
	c.Flags().StringVar(&f.sender, "sender", "", "`ADDRESS` whose nonce is used; defaults to the first leg's payer")
	c.Flags().StringArrayVar(&f.legs, "leg", nil, "add a payment `LEG`, written as FROM:TO:ASSET:AMOUNT[:REFERENCE]; can be repeated")
	c.Flags().StringVar(&f.terms.memo, "memo", "", "public `TEXT` of up to 256 bytes")
	c.Flags().Uint64Var(&f.terms.nonce, "nonce", 0, "use nonce `N`; defaults to the sender's next free nonce")
	durationVar(c, &f.terms.validFor, "valid-for", 24*time.Hour, "time until the transaction expires; 0 means no expiry")
	c.Flags().StringVar(&f.networkID, "network-id", "", "network `ID`, for building without a node")
	c.Flags().Uint64Var(&f.chainID, "chain-id", 0, "chain `ID`, for building without a node")
	c.Flags().StringVar(&f.out, "out", "-", "write to `FILE`, or - for standard output")
	return withAction(c, func(c *cobra.Command, _ []string) error { return f.build(c) })
}

func (f *buildFlags) build(c *cobra.Command) error {
	switch {
	case (f.body == "") == (len(f.legs) == 0):
		return exitError(exitUsage, errors.New("give either --body or one or more --leg flags"), "run `tally tx build --help`")
	case (f.networkID == "") != (f.chainID == 0):
		return exitError(exitUsage, errors.New("--network-id and --chain-id must be used together"), "`tally status` shows both")
	case f.networkID != "" && f.body == "":
		return exitError(exitUsage, errors.New("--leg needs a node to look up the assets"), "omit --network-id and --chain-id, or use --body")
	}
	if f.networkID != "" {
		network, err := ledger.NewNetwork(f.networkID, f.chainID, crypto.Address{}, 0)
		if err != nil {
			return exitError(exitUsage, err, "")
		}
		body, err := f.fromBody(c, network)
		if err != nil {
			return err
		}
		if err := f.accept.checkDraft(c.Context(), nil, &body); err != nil {
			return err
		}
		return draft{name: f.out, network: network, body: &body, explicitNonce: true}.write(c.Context(), c)
	}
	return f.node.with(c.Context(), func(ctx context.Context, node *client.Client) (err error) {
		var body ledger.Body
		if f.body == "" {
			body, err = f.fromLegs(ctx, c, node)
		} else if body, err = f.fromBody(c, node.Network()); err == nil {
			err = requireProtocol(ctx, node, body.Op)
		}
		if err != nil {
			return err
		}
		if err := f.accept.checkDraft(ctx, node, &body); err != nil {
			return err
		}
		explicitNonce := f.body != "" || c.Flags().Changed("nonce")
		return draft{name: f.out, network: node.Network(), node: node, body: &body, explicitNonce: explicitNonce}.write(ctx, c)
	})
}

func (f *buildFlags) fromBody(c *cobra.Command, network *ledger.Network) (body ledger.Body, err error) {
	data, err := readInput(c, f.body, txfile.MaxBytes)
	if err != nil {
		return body, err
	}
	if err := jsonfile.UnmarshalStrict(data, jsonfile.SchemaOf(&body), &body); err != nil {
		return body, exitError(exitConfig, fmt.Errorf("transaction in %s: %w", f.body, err), "")
	}
	var given struct {
		ValidUntil *uint64 `json:"validUntil"`
	}
	if json.Unmarshal(data, &given) != nil || given.ValidUntil == nil { // an explicit 0 means no expiry
		body.ValidUntil = ledger.UnixTime(time.Now().Add(f.terms.validFor).Unix())
	}
	if code := txfile.CheckBody(network, &body); code != ledger.Applied {
		return body, client.InvalidBody(&body, code)
	}
	return body, checkConsensusKeys(body.Op)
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
	body, err := f.terms.body(ctx, c, node, sender, transfer)
	return body, withHint(err, client.NameNotPermitted, "name one of the key's accounts with --sender")
}

// parseLeg reads FROM:TO:ASSET:AMOUNT[:REFERENCE].
func parseLeg(ctx context.Context, node *client.Client, text string) (leg ledger.Leg, err error) {
	parts := strings.SplitN(text, ":", 5)
	if len(parts) < 4 {
		return leg, exitError(exitUsage, fmt.Errorf("--leg %q: expected FROM:TO:ASSET:AMOUNT[:REFERENCE]", text), "")
	}
	if leg.From, err = parseAddress(parts[0]); err != nil {
		return leg, err
	}
	if leg.To, err = parseAddress(parts[1]); err != nil {
		return leg, err
	}
	if len(parts) == 5 {
		leg.Reference = parts[4]
	}
	leg.Asset, leg.Amount, err = parseMoney(ctx, node, parts[2], parts[3])
	return leg, err
}

func newTxSend() *cobra.Command {
	c := &cobra.Command{
		Use:   "send FILE",
		Short: "Send a signed transaction file and wait for the receipt",
		Long: "Send a signed transaction file or a payment record (--record), and wait for the receipt. " +
			"Sending the same file again never pays twice. " +
			"After exit code 8 the outcome is unknown: run the command again.\n\n" +
			"A draft that freezes an amount is checked again, and needs --accept if it would replace a frozen amount. Held funds only cause a warning.\n\n" +
			"If a transaction file has more signatures than the accounts need, the surplus signatures are dropped and reported. The file is not changed.",
		Example: "  tally tx send swap.json\n" +
			"  tally tx send swap.json --rpc http://node1:8545,http://node2:8545 --json",
	}
	f, accept := addNodeFlags(c), addAcceptFlag(c)
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		t, err := readFinal(c, arguments[0])
		if err != nil {
			return err
		}
		if err := checkConsensusKeys(t.Body.Op); err != nil { // another program may have sent the file
			invalid := asFailure(err)
			invalid.payment = paymentReport{Outcome: wire.OutcomeUnknown}
			return invalid
		}
		ctx, node, done, err := f.connect(c.Context())
		if err != nil { // an earlier command may have sent the file
			unsent := asFailure(fromClient(err))
			unsent.payment = paymentReport{Outcome: wire.OutcomeUnknown, File: arguments[0], Hash: hashOf(t)}
			return unsent
		}
		defer done()
		return sendFile(ctx, c, node, t, arguments[0], accept)
	})
}

func sendFile(ctx context.Context, c *cobra.Command, node *client.Client, t *txfile.File, name string, accept *acceptFlag) error {
	if o := earlierOutcome(ctx, node, t); o != nil {
		return mayBePaidEarlier(fmt.Errorf("%s: outcome unknown: %s", name, o.Message))
	}
	if err := checkNetwork(t, name, node); err != nil {
		return err
	}
	if err := accept.checkSending(ctx, node, t); err != nil {
		return err
	}
	receipt, err := submitFile(ctx, node, t)
	if needed := withoutSurplus(ctx, c, node, t, err); needed != nil {
		receipt, err = submitFile(ctx, node, needed)
	}
	outbox().Mark(name, sentOutcome(receipt, err).Outcome)
	if hash := paidVersion(ctx, node, t, err); hash != nil {
		return &failure{code: exitRefused, name: ledger.CodeNonceSpent.String(), payment: paymentReport{Outcome: wire.OutcomeUnknown},
			err:  fmt.Errorf("%s cannot be paid, because transaction %s has made an equal payment with its nonce", name, hash),
			hint: "if that is another draft of this payment, do not pay again"}
	}
	err = withPolicyHint(ctx, node, err)
	if needed := ledger.OperationProtocol(t.Body.Op); needed > ledger.FirstProtocol { // the file is valid, so the node does not know the operation
		hint := fmt.Sprintf("`tally proposal params` shows whether protocol version %d is active or scheduled; "+
			"after the upgrade, this file can be committed until it expires", needed)
		err = withHint(withHint(err, ledger.CodeMalformed.String(), hint), ledger.CodeInvalidField.String(), hint)
	}
	return reportOutcome(c, clearsign.Online(ctx, node), receipt, err, func() string { return name })
}

// paidVersion returns the hash of the applied transaction that has spent a draft's nonce, if it differs from the draft
// only in its expiries. A draft that was built twice has such a version, so its failure does not show that the payment
// is still due. Otherwise paidVersion returns nil.
func paidVersion(ctx context.Context, node *client.Client, t *txfile.File, rejection error) *crypto.Hash {
	e, rejected := errors.AsType[*client.Error](rejection)
	if t.IsRecord || !rejected || e.Outcome != wire.OutcomeFailed || e.LedgerCode != ledger.CodeNonceSpent {
		return nil
	}
	receipt, err := node.ReceiptByNonce(ctx, t.Body.Sender, t.Body.Nonce)
	if err != nil || receipt == nil || ledger.Code(receipt.Code) != ledger.Applied {
		return nil
	}
	spender, err := node.Transaction(ctx, receipt.Hash)
	if err != nil || spender == nil || contenthash.Of(t.Network, &spender.Tx) != contenthash.Of(t.Network, &t.Body) {
		return nil
	}
	return &receipt.Hash
}

func submitFile(ctx context.Context, node *client.Client, t *txfile.File) (*wire.Receipt, error) {
	raw, err := t.Raw(node.Network())
	switch {
	case err != nil:
		return nil, err
	case t.IsRecord:
		return node.ResumePayment(ctx, raw)
	}
	return node.SubmitAndWait(ctx, raw)
}

// withoutSurplus returns a copy of t with only the signatures that the accounts' current keys need, if a node has
// rejected t for having too many. Otherwise it returns nil. The copy has the same body, so it is the same payment. The
// file keeps all its signatures, because a later attempt may need different signatures if the keys change.
func withoutSurplus(ctx context.Context, c *cobra.Command, node *client.Client, t *txfile.File, rejection error) *txfile.File {
	e, rejected := errors.AsType[*client.Error](rejection)
	rejectedForSurplus := rejected && (e.LedgerCode == ledger.CodeSuperfluous || e.LedgerCode == ledger.CodeTooManySignatures)
	if t.IsRecord || !rejectedForSurplus {
		return nil
	}
	progress, err := t.Progress(ctx, node.Authority)
	if err != nil {
		warn(c, "cannot read the accounts' keys to choose which signatures to send: %v", err)
		return nil
	}
	// If an account is unchecked, the surplus is a guess. A wrong guess is harmless, because the node rejects the copy.
	surplus := progress.Surplus(t.Signers())
	needed := t.Without(surplus)
	if len(surplus) == 0 || len(needed.Signatures) == 0 {
		return nil
	}
	for _, key := range surplus {
		warn(c, "the signature of %s is dropped: %s", key, progress.WhySurplus(key))
	}
	return needed
}
