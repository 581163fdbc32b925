package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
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
	record   string
}

func (f *sendFlags) add(c *cobra.Command) {
	f.node.add(c)
	f.keys.add(c)
	c.Flags().StringVar(&f.from, "from", "", "the `key` of the sender, by address or file; left out, the only one there is")
	c.Flags().StringSliceVar(&f.also, "also-sign", nil, "further `keys` that sign, where the transaction needs them")
	c.Flags().Uint64Var(&f.nonce, "nonce", 0, "the nonce, which is then never changed; defaults to the account's next free one")
	durationVar(c, &f.validFor, "valid-for", 10*time.Minute, "how long it may be included; 0 is for ever")
	c.Flags().StringVar(&f.memo, "memo", "", "up to 256 bytes of text, visible to everybody")
	c.Flags().BoolVar(&f.yes, "yes", false, "do not ask before signing")
	c.Flags().StringVar(&f.out, "build", "", "write the unsigned transaction to this `file` in place of signing and sending it")
	c.Flags().StringVar(&f.record, "record", "", "save the signed transaction to this new `file` before sending it, so that it can be retried safely after a crash")
	c.MarkFlagsMutuallyExclusive("record", "build")
	c.MarkFlagsMutuallyExclusive("record", "nonce")
}

// send makes a transaction, shows it in words and has it confirmed, signs it,
// sends it and waits.
func (f *sendFlags) send(c *cobra.Command, arguments []string, make func(o *offer) ledger.Operation) (err error) {
	record := &recordWriter{path: f.record}
	defer record.close()
	if err := record.checkUnused(); err != nil {
		return err
	}
	defer func() {
		if err != nil { // a concurrent command with the same record may have made the payment
			err = cmp.Or(record.checkUnused(), err)
		}
	}()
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
	switch {
	case f.out != "":
		return writeDraft(o.ctx, c, o.node, f.out, body, c.Flags().Changed("nonce"))
	case c.Flags().Changed("nonce"):
		return hintedFor(op.Kind(), f.sendWithNonce(o, body))
	}
	return hintedFor(op.Kind(), f.pay(o, body, record))
}

// pay makes a one-step payment, which moves to another nonce if its first is taken.
func (f *sendFlags) pay(o *offer, body ledger.Body, record *recordWriter) error {
	network := o.node.Network()
	allocator := newPaymentNonces(nonceFileOf(network, body.Sender), body.Nonce, body.ValidUntil)
	defer allocator.close()
	body.Nonce = allocator.shown
	confirmed, signers, err := f.authorise(o, body)
	if err != nil {
		return err
	}
	var latest *ledger.Tx
	options := client.PayOptions{Nonces: allocator, Record: func(tx *ledger.Tx) error {
		if latest = tx; f.record == "" {
			return nil
		}
		return record.write(newSignedFile(recordFormat, network, tx))
	}}
	return f.node.withNewTimeout(o.c.Context(), o.node, func(ctx context.Context, node *client.Client) error {
		receipt, err := confirmed.pay(ctx, node, options, signers...)
		if e, failed := errors.AsType[*client.Error](err); failed && e.Outcome == wire.OutcomeFailed {
			if err := record.discard(); err != nil {
				warn(o.c, "the record of the failed payment must be deleted, not sent: %v", err)
			}
		}
		return reportOutcome(o.c, describerOf(ctx, node), receipt, err, func() string {
			if f.record != "" {
				return f.record
			}
			return saveUnresolved(recordFormat, network, latest)
		})
	})
}

// sendWithNonce signs and sends a transaction under the nonce that the user chose.
func (f *sendFlags) sendWithNonce(o *offer, body ledger.Body) error {
	confirmed, signers, err := f.authorise(o, body)
	if err != nil {
		return err
	}
	tx, err := confirmed.sign(o.c.Context(), o.node, ledger.SchemeTypedData, signers...)
	if err != nil {
		return err
	}
	nonceFileOf(o.node.Network(), body.Sender).claim(&body)
	return f.node.withNewTimeout(o.c.Context(), o.node, func(ctx context.Context, node *client.Client) error {
		receipt, err := node.SubmitAndWait(ctx, tx.Raw)
		if e, failed := errors.AsType[*client.Error](err); failed && e.Outcome == wire.OutcomeFailed && e.LedgerCode == ledger.CodeNonceSpent {
			// A repeated command has a later expiry, so its first run looks like another payment.
			return &failure{code: exitRefused, name: e.Name, err: errors.New(e.Message), payment: paymentReport{Outcome: wire.OutcomeUnknown, Hash: e.Submitted},
				hint: fmt.Sprintf("an earlier run of this command may have made the payment: check `tally tx get %s` before you use another nonce", e.Hash)}
		}
		return reportOutcome(o.c, describerOf(ctx, node), receipt, err, func() string { return saveUnresolved("", node.Network(), tx) })
	})
}

// authorise simulates a transaction, asks the user to confirm it, and unlocks its keys.
func (f *sendFlags) authorise(o *offer, body ledger.Body) (confirmedTx, []client.Signer, error) {
	keys, question, err := f.signing(o.ctx, o.node, body, o.from)
	if err != nil {
		return confirmedTx{}, nil, err
	}
	if e := predictRejection(o.ctx, o.node, body); e != nil {
		printStatement(o.c, describerOf(o.ctx, o.node), o.node.Network(), body, f.yes)
		return confirmedTx{}, nil, e
	}
	confirmed, err := present(o.c, describerOf(o.ctx, o.node), o.node.Network(), body, f.yes, question)
	if err != nil {
		return confirmedTx{}, nil, err
	}
	signers, err := f.signers(o.c, keys)
	return confirmed, signers, err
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

// body builds the transaction. Without --nonce it has the account's next nonce, which
// the caller replaces with a reserved one.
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
