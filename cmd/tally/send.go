package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// sendFlags are those of every command that signs and sends a transaction.
type sendFlags struct {
	node     nodeFlags
	keys     keyFlags
	from     string
	also     []string
	nonce    uint64
	validFor time.Duration
	memo     string
	yes      bool
	out      string
}

func (f *sendFlags) add(c *cobra.Command) {
	f.node.add(c)
	f.keys.add(c)
	c.Flags().StringVar(&f.from, "from", "", "the `key` of the sender, by address or file; left out, the only one there is")
	c.Flags().StringSliceVar(&f.also, "also-sign", nil, "further `keys` that sign, where the transaction needs them")
	c.Flags().Uint64Var(&f.nonce, "nonce", 0, "the nonce; left out, the account's next")
	durationVar(c, &f.validFor, "valid-for", 10*time.Minute, "how long it may be included; 0 is for ever")
	c.Flags().StringVar(&f.memo, "memo", "", "up to 256 bytes of text, visible to everybody")
	c.Flags().BoolVar(&f.yes, "yes", false, "do not ask before signing")
	c.Flags().StringVar(&f.out, "build", "", "write the unsigned transaction to this `file` in place of signing and sending it")
}

// send makes a transaction, shows it in words and has it confirmed, signs it,
// sends it and waits.
func (f *sendFlags) send(c *cobra.Command, arguments []string, make func(o *offer) ledger.Operation) error {
	o := &offer{flags: f, c: c, arguments: arguments}
	defer func() {
		if o.node != nil {
			o.done()
		}
	}()
	op := make(o)
	if !o.connected() {
		return o.err
	}
	body, err := f.body(o.ctx, c, o.node, o.from.Address, op)
	if err != nil {
		return err
	}
	if f.out != "" {
		return writeUnsigned(c, f.out, o.node.Network(), body)
	}
	keys, question, err := f.signing(o.ctx, o.node, body, o.from)
	if err != nil {
		return err
	}
	shown, err := present(c, describerOf(o.ctx, o.node), o.node.Network(), body, f.yes, question)
	if err != nil {
		return err
	}
	signers, err := f.signers(c, keys)
	if err != nil {
		return err
	}
	tx, err := shown.sign(c.Context(), o.node, ledger.SchemeTypedData, signers...)
	if err != nil {
		return err
	}
	return hintedFor(op.Kind(), f.node.withNewTimeout(c.Context(), o.node, func(ctx context.Context, node *client.Client) error {
		return submit(ctx, c, node, tx.Raw)
	}))
}

// sender finds the key that --from names. The account's address is enough to write a
// transaction for others to sign, and where other keys sign for it.
func (f *sendFlags) sender() (keyFile, error) {
	address, notAddress := pasted.Address(f.from)
	if notAddress == nil && f.out != "" {
		return keyFile{Address: address}, nil
	}
	k, err := f.keys.find(f.from)
	if err != nil && notAddress == nil && len(f.also) > 0 {
		return keyFile{Address: address}, nil
	}
	return k, err
}

// body fills in what the flags and the node say.
func (f *sendFlags) body(ctx context.Context, c *cobra.Command, node *client.Client, sender crypto.Address, op ledger.Operation) (ledger.Body, error) {
	o := client.BuildOptions{ValidFor: f.validFor, Memo: f.memo}
	switch {
	case f.validFor < 0:
		return ledger.Body{}, fails(exitUsage, fmt.Errorf("--valid-for %s: must not be negative", f.validFor), "")
	case f.validFor == 0:
		o.ValidFor = -1 // for ever
	}
	if c.Flags().Changed("nonce") {
		nonce := ledger.Nonce(f.nonce)
		o.Nonce = &nonce
	}
	body, err := node.Build(ctx, sender, op, o)
	return body, hintedFor(op.Kind(), err)
}

func (f *sendFlags) signers(c *cobra.Command, keys []keyFile) (signers []client.Signer, err error) {
	for _, k := range keys {
		s, err := f.keys.signer(c, k.File)
		if err != nil {
			return nil, err
		}
		signers = append(signers, s)
	}
	return signers, nil
}

// submit sends signed bytes, waits for the receipt and shows it.
func submit(ctx context.Context, c *cobra.Command, node *client.Client, raw []byte) error {
	receipt, err := node.SubmitAndWait(ctx, raw)
	if err != nil {
		return err
	}
	return showReceipt(c, describerOf(ctx, node), receipt)
}

// showReceipt prints a receipt. One of a refusal is also a failure.
func showReceipt(c *cobra.Command, d describer, r *wire.Receipt) error {
	if err := show(c, r, d.receipt(r)); err != nil || r.Code == uint32(ledger.Applied) {
		return err
	}
	info := ledger.Code(r.Code).Info()
	err := errors.New("refused: " + info.Meaning)
	if info.Code == ledger.CodeUpgradeHeight {
		err = fmt.Errorf("%w, which was %d: %d was the lowest", err, r.Height, ledger.LeastUpgradeHeight(ledger.Height(r.Height)))
	}
	hint := "its nonce is spent: sign again with another"
	if first := commandHints[info.Name]; first != "" {
		hint = first + "; " + hint
	}
	return &failure{code: exitRefused, name: info.Name, err: err, hint: hint}
}

func (d describer) receipt(r *wire.Receipt) string {
	var t strings.Builder
	fmt.Fprintf(&t, "%s  %s\nhash     %s\nblock    %d, place %d, %s\nsender   %s, nonce %d\n",
		r.Status, r.Kind, r.Hash, r.Height, r.Index, describe.UTC(r.BlockTime), r.Sender, r.Nonce)
	if r.Message != "" {
		fmt.Fprintf(&t, "reason   %s\n", r.Message)
	}
	for i := range r.Events {
		t.WriteString("event    " + d.event(&r.Events[i].Event) + "\n")
	}
	for i := range r.Events {
		if e := &r.Events[i]; e.Type == ledger.EventVoteCast {
			if p := d.findProposal(ledger.ProposalID(e.Number)); p != nil {
				fmt.Fprintf(&t, "proposal %d: %s\n", p.Proposal, nextWords(p))
			}
		}
	}
	return t.String()
}

// signing finds the keys that sign, and asks about them: those of --also-sign, and the
// sender's own unless it acts for no account of the transaction any more.
func (f *sendFlags) signing(ctx context.Context, node *client.Client, body ledger.Body, from keyFile) (keys []keyFile, question string, err error) {
	t := txFile{Tx: body}
	accounts, err := t.count(ctx, node)
	if err != nil {
		return nil, "", err
	}
	if from.File != "" && (accounts.acts(from.Address) || !accounts.exists(from.Address)) {
		keys = append(keys, from)
	}
	for _, name := range f.also {
		k, err := f.keys.find(name)
		if err != nil {
			return nil, "", err
		}
		if slices.ContainsFunc(keys, func(other keyFile) bool { return other.Address == k.Address }) {
			return nil, "", fails(exitUsage, fmt.Errorf("the key %s is given twice", k.Address), "the key of --from signs already; name only others with --also-sign, each once")
		}
		if err := accounts.check(k.Address); err != nil {
			return nil, "", err
		}
		keys = append(keys, k)
	}
	if len(keys) == 0 {
		return nil, "", fails(exitConfig, fmt.Errorf("the key %s does not act for its account any more: others have taken its place", from.Address),
			fmt.Sprintf("`tally account keys show %s` shows them; name them with --also-sign", from.Address))
	}
	names := make([]string, len(keys))
	for i, k := range keys {
		names[i] = k.Address.String()
	}
	return keys, "Sign as " + strings.Join(names, " and ") + ", and send?", nil
}

// acts reports whether a key could sign for one of the accounts.
func (p *progress) acts(key crypto.Address) bool {
	return slices.ContainsFunc(p.Accounts, func(a accountProgress) bool {
		return slices.ContainsFunc(a.Missing, func(k ledger.Key) bool { return k.Address == key })
	})
}

// exists reports whether there is such an account among those that must authorise.
func (p *progress) exists(account crypto.Address) bool {
	return slices.ContainsFunc(p.Accounts, func(a accountProgress) bool { return a.Account == account && a.Threshold > 0 })
}
