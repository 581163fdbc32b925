package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// payWithKey is the pay method for a command with --idempotency-key. A repeat needs no simulation, confirmation or
// passphrase, unless it has to sign.
func (f *sendFlags) payWithKey(o *operationBuilder, body ledger.Body) (err error) {
	if body.Memo, err = client.TagMemo(body.Memo, f.key); err != nil {
		return err
	}
	if found, err := f.resume(o, body); found {
		return err
	}
	return f.pay(o, body, &txfile.RecordWriter{})
}

func (f *sendFlags) keyOptions() client.PayOptions {
	return client.PayOptions{IdempotencyKey: f.key, Store: f.store, SkipLookup: f.skipLookup, Since: f.since}
}

func (f *sendFlags) setSince(text string) (err error) {
	if f.since, err = time.Parse(time.RFC3339, text); err != nil || f.since.IsZero() {
		return errors.New("want a time with its zone, such as 2026-01-31T09:30:00Z")
	}
	if time.Until(f.since) > time.Hour {
		return errors.New("the time is more than an hour in the future: pass the time at which the order was created")
	}
	return nil
}

// checkKeyFlags rejects flags that would have no effect.
func (f *sendFlags) checkKeyFlags(c *cobra.Command) error {
	for _, name := range []string{"idempotency-store", "skip-lookup", "since"} {
		if f.key == "" && c.Flags().Changed(name) {
			return exitError(exitUsage, fmt.Errorf("--%s needs --idempotency-key", name), "")
		}
	}
	if f.skipLookup && !f.since.IsZero() {
		return exitError(exitUsage, errors.New("--since cannot be combined with --skip-lookup"), "")
	}
	return nil
}

// resume finishes the payment that the store or a node has for the key, and reports its outcome. If the key has no
// payment that is or may be paid, resume returns false.
func (f *sendFlags) resume(o *operationBuilder, body ledger.Body) (found bool, err error) {
	if f.key == "" {
		return false, nil
	}
	ctx, cancel := f.node.newTimeout(o.c.Context())
	defer cancel()
	receipt, err := payStored(ctx, o.node, body, f.keyOptions())
	if e, is := errors.AsType[*client.Error](err); is && e.LedgerCode == ledger.CodeUnauthorized && e.Submitted == nil {
		return false, nil
	}
	if err == nil {
		_ = f.saveBuilt(body) // without the file, only a repeat that reaches no node fails
		f.markNodes()
	}
	return true, reportOutcome(o.c, clearsign.Online(ctx, o.node), receipt, err, func() string { return "" })
}

// resumeBuilt handles a failure to connect or to build the operation. If the command has already made its payment,
// resumeBuilt reports that payment's outcome instead of the failure.
func (f *sendFlags) resumeBuilt(o *operationBuilder) error {
	switch {
	case f.key == "":
		return o.err
	case o.node == nil:
		return f.resumeOffline(o)
	}
	body, known := f.loadBuilt(o.from.Address)
	_, version, err := f.store.Load(o.c.Context(), f.key)
	used := version > 0 || err != nil
	if !known && o.rebuild != nil {
		body = ledger.Body{Sender: o.from.Address, Memo: f.memo, Op: o.rebuild()}
		known = body.Op != nil
	}
	if known {
		if found, err := f.resume(o, body); found {
			return err
		}
	}
	const hint = "an earlier command may have paid with this idempotency key"
	switch failure := asFailure(fromClient(o.err)); {
	case failure.code == exitRefused && used:
		return exitError(exitUsage, o.err, hint+"; repeat that command unchanged")
	case failure.code == exitNotFound && o.built == nil && !known: // no lookup was possible, and the payment may have removed the item
		failure.hint = joinClauses(failure.hint, hint)
		return failure
	}
	return o.err
}

// keyFailure adds the idempotency key to a command's failure, and sets the exit codes of the key's own errors.
func keyFailure(key string, err error) error {
	if f, is := errors.AsType[*failure](err); is {
		codes := map[string]int{client.NameIdempotencyKey: exitUsage, client.NameIdempotencyConflict: exitUsage,
			client.NameIdempotencyStore: exitConfig, client.NameHistoryChanged: exitHistoryChanged}
		f.payment.Key, f.code = key, cmp.Or(codes[f.name], f.code)
		f.hint = strings.Replace(f.hint, "PayOptions.Since", "--since", 1)
	}
	return err
}
