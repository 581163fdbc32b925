package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/cmd/internal/helptext"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/consequence"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// sendFlags are the flags of every command that signs and sends a transaction.
type sendFlags struct {
	command  *cobra.Command // receives warnings
	node     *nodeFlags
	keys     *keyFlags
	from     string
	also     []string
	nonce    uint64
	validFor time.Duration
	memo     string
	yes      bool
	accept   *acceptFlag
	out      string
	record   string
	key      string // --idempotency-key
	store    client.DirectoryStore

	skipLookup bool
	since      time.Time
}

func addSendFlags(c *cobra.Command) *sendFlags {
	f := &sendFlags{command: c, node: addNodeFlags(c), keys: addSigningFlags(c), accept: addAcceptFlag(c)}
	c.Flags().StringVar(&f.from, "from", "", "address or file of the sender's `KEY`; optional if there is only one key")
	c.Flags().StringSliceVar(&f.also, "also-sign", nil, "additional `KEYS` to sign with, if the transaction needs them")
	c.Flags().Uint64Var(&f.nonce, "nonce", 0, "use exactly nonce `N`; defaults to the account's next free nonce")
	durationVar(c, &f.validFor, "valid-for", 10*time.Minute, "time until the transaction expires; 0 means no expiry")
	c.Flags().StringVar(&f.memo, "memo", "", "public `TEXT` of up to 256 bytes")
	c.Flags().BoolVar(&f.yes, "yes", false, "sign without asking for confirmation")
	c.Flags().StringVar(&f.out, "build", "", "write the unsigned transaction to `FILE` instead of signing and sending it")
	c.Flags().StringVar(&f.record, "record", "",
		"save the signed transaction to a new `FILE` before sending it, so that it can be retried safely after a crash")
	c.Flags().StringVar(&f.key, "idempotency-key", "", "unique `TEXT` that identifies the transaction; "+
		"repeating the command with it pays at most once, and prints the first receipt")
	c.Flags().StringVar((*string)(&f.store), "idempotency-store", nodehome.UserPath("idempotency"), "`DIR` that holds the idempotency keys")
	c.Flags().Lookup("idempotency-store").DefValue = "~/.tallystick/idempotency" // the full path may not fit on a line of help
	c.Flags().BoolVar(&f.skipLookup, "skip-lookup", false, "do not ask the node whether the idempotency key has already paid; a lost store then pays again")
	c.Flags().Func("since", "`TIME` at which the idempotency key's order was created (RFC 3339); "+
		"pay only after searching a node whose history starts an hour earlier, or is complete", f.setSince)
	helptext.Transaction.Mark(c, "memo", "nonce", "valid-for", "build")
	helptext.Signing.Mark(c, "from", "also-sign", "yes", "accept")
	helptext.Retrying.Mark(c, "record", "idempotency-key", "idempotency-store", "skip-lookup", "since")
	c.MarkFlagsMutuallyExclusive("idempotency-key", "record", "build")
	c.MarkFlagsMutuallyExclusive("idempotency-key", "record", "nonce")
	return f
}

// send builds a transaction, asks the user to confirm it, signs and sends it, and waits
// for the receipt. With --build, it only writes a draft.
func (f *sendFlags) send(c *cobra.Command, arguments []string, build func(o *operationBuilder) ledger.Operation) (err error) {
	if err := f.checkKeyFlags(c); err != nil {
		return err
	}
	record := &txfile.RecordWriter{Path: f.record}
	defer record.Close()
	if err := checkRecordUnused(record); err != nil {
		return err
	}
	defer func() {
		if err != nil { // a concurrent command with the same record may have made the payment
			if recordErr := checkRecordUnused(record); recordErr != nil {
				err = recordErr
			}
		}
	}()
	o := &operationBuilder{flags: f, c: c, arguments: arguments}
	defer func() {
		if o.node != nil {
			o.done()
		}
	}()
	op := build(o)
	if o.err == nil {
		o.built, o.err = op, checkConsensusKeys(op)
	}
	var body ledger.Body
	if o.connected() {
		body, o.err = f.body(o.ctx, c, o.node, o.from.Address, op)
	}
	if o.err != nil {
		return keyFailure(f.key, f.resumeBuilt(o))
	}
	switch {
	case f.out != "":
		if err := f.accept.checkDraft(o.ctx, o.node, &body, o.proven...); err != nil {
			return err
		}
		return f.draftOf(o.node, &body).write(o.ctx, c)
	case c.Flags().Changed("nonce"):
		return withKindHint(op.Kind(), f.sendWithNonce(o, body))
	case f.key != "":
		return keyFailure(f.key, withKindHint(op.Kind(), f.payWithKey(o, body)))
	}
	if body.Memo, err = f.tagMemo(body.Memo); err != nil {
		return err
	}
	return withKindHint(op.Kind(), f.pay(o, body, record))
}

// authorise simulates and assesses a transaction, asks the user to confirm it, and unlocks its keys.
func (f *sendFlags) authorise(o *operationBuilder, body ledger.Body) (confirmedTx, []client.Signer, error) {
	keys, err := f.signingKeys(o.ctx, o.node, body, o.from)
	if err != nil {
		return confirmedTx{}, nil, err
	}
	d := clearsign.Online(o.ctx, o.node)
	simulated := consequence.Simulate(o.ctx, o.node, &body)
	e := predictRejection(o.ctx, o.node, simulated)
	simulated.Proven = o.proven
	findings := simulated.Assess(o.ctx, o.node)
	printFindings(o.c, findings)
	if e != nil {
		printStatement(o.c, d, o.node.Network(), body, f.yes)
		return confirmedTx{}, nil, withPolicyHint(o.ctx, o.node, e)
	}
	if err := f.accept.check(findings); err != nil {
		return confirmedTx{}, nil, err
	}
	confirmed, err := review(o.c, d, o.node.Network(), body, f.yes, signingQuestion(keys))
	if err != nil {
		return confirmedTx{}, nil, err
	}
	signers, err := f.unlock(o.c, keys)
	return confirmed, signers, err
}

func signingQuestion(keys []keyFile) string {
	return "Sign as " + joinItems(addressesOf(keys), " and ", crypto.Address.String) + ", and send?"
}

// unlock decrypts the keys.
func (f *sendFlags) unlock(c *cobra.Command, keys []keyFile) ([]client.Signer, error) {
	return tryMapItems(keys, func(k keyFile) (client.Signer, error) { return f.keys.signer(c, k.File) })
}

// sender finds the key that --from names. With --build or --also-sign, an address without
// a key is enough, because other keys can sign for the account.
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

// body builds the transaction. Without --nonce the body gets the account's next
// nonce, which the caller replaces with a reserved nonce.
func (f *sendFlags) body(ctx context.Context, c *cobra.Command, node *client.Client, sender crypto.Address, op ledger.Operation) (ledger.Body, error) {
	if f.validFor < 0 {
		return ledger.Body{}, exitError(exitUsage, fmt.Errorf("--valid-for %s: must not be negative", f.validFor), "")
	}
	o := client.BuildOptions{ValidFor: cmp.Or(f.validFor, -1), Memo: f.memo} // a negative ValidFor means no expiry
	if c.Flags().Changed("nonce") {
		o.Nonce = new(ledger.Nonce(f.nonce))
	}
	if err := requireProtocol(ctx, node, op); err != nil {
		return ledger.Body{}, err
	}
	body, err := node.Build(ctx, sender, op, o)
	if isNotFound(err) && f.out != "" && op.Kind() == ledger.KindChooseDeposit { // the bank creates the account later
		o.Nonce = new(ledger.Nonce(0))
		body, err = node.Build(ctx, sender, op, o)
	}
	if client.IsNotPermitted(err) {
		return body, notBound("sender", sender, otherKeyHint)
	}
	return body, withKindHint(op.Kind(), withPolicyHint(ctx, node, err))
}

// signingKeys returns the keys of --also-sign, plus the sender's own key. It omits the sender's key if the
// sender's account exists and none of the accounts that must authorise the transaction lists that key. It also
// omits surplus keys, such as the third of a 2-of-3 account. Except in a dry run, it fails if the API key cannot
// submit transactions.
func (f *sendFlags) signingKeys(ctx context.Context, node *client.Client, body ledger.Body, from keyFile) (keys []keyFile, err error) {
	if dryRun, _ := f.command.Flags().GetBool("dry-run"); !dryRun {
		if err := node.CheckSubmitScope(ctx); err != nil {
			return nil, withHint(err, "scopeMissing", "this command sent nothing; ask the node's operator for a key with that scope")
		}
	}
	progress, err := (&txfile.File{Body: body}).Progress(ctx, node.Authority)
	if err != nil {
		return nil, err
	}
	if unchecked := progress.Unchecked(); len(unchecked) > 0 && unchecked[0] == body.Sender {
		return nil, notBound("sender", body.Sender, otherKeyHint)
	} else if len(unchecked) > 0 { // a one-step payment must be simulated, and the node would deny that
		return nil, notBound("co-signer", unchecked[0], "use --build, and collect the signatures with `tally tx sign`")
	}
	if from.File != "" && (progress.Needs(from.Address) || !progress.Exists(from.Address)) {
		keys = append(keys, from)
	}
	for _, name := range f.also {
		k, err := f.keys.find(name)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(keys, func(other keyFile) bool { return other.Address == k.Address }) {
			return nil, exitError(exitUsage, fmt.Errorf("the key %s is given twice", k.Address),
				"the --from key signs automatically; list each additional key once in --also-sign")
		}
		if err := progress.CheckSigner(k.Address); err != nil {
			return nil, exitError(exitFailed, err, unneededSignerHint)
		}
		keys = append(keys, k)
	}
	if len(keys) == 0 {
		return nil, exitError(exitConfig, fmt.Errorf("the key %s can no longer sign for its account, because the account has other keys", from.Address),
			fmt.Sprintf("`tally account keys show %s` lists them; pass them with --also-sign", from.Address))
	}
	return neededKeys(f.command, progress, keys), nil
}

// rejectKeyFlags is for commands that send a file of rows.
func (f *sendFlags) rejectKeyFlags() error {
	if f.key == "" && !f.skipLookup && f.since.IsZero() {
		return nil
	}
	return exitError(exitUsage, errors.New("an idempotency key applies to a single transaction, not to a file of rows"),
		"omit --idempotency-key, --since and --skip-lookup: running the command again finishes an interrupted run")
}

// sufficientKeys is like signingKeys, but also fails if the keys cannot authorise the transaction. Commands that
// sign many transactions call it with a sample.
func (f *sendFlags) sufficientKeys(ctx context.Context, node *client.Client, body ledger.Body, from keyFile) ([]keyFile, error) {
	keys, err := f.signingKeys(ctx, node, body, from)
	if err != nil {
		return nil, err
	}
	progress, err := (&txfile.File{Body: body}).Progress(ctx, node.Authority)
	if err == nil && !progress.Sufficient(addressesOf(keys)) {
		err = exitError(exitConfig, fmt.Errorf("the given keys do not reach the threshold of the account %s", from.Address),
			fmt.Sprintf("`tally account keys show %s` lists its keys; pass them with --also-sign", from.Address))
	}
	return keys, err
}

// cosignHelp returns the help text for a transaction that a second party must sign.
func cosignHelp(party string) string {
	return party + " must also sign: use --also-sign if that key is on this machine, or otherwise --build and `tally tx sign`."
}
