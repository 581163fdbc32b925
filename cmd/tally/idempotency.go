package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/clearsign"
	"github.com/tallystick/tallystick/client/txfile"
	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/config/textfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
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

// resume finishes the key's stored payment, and reports its outcome. If the key has no payment that is or may be paid,
// resume returns false.
func (f *sendFlags) resume(o *operationBuilder, body ledger.Body) (found bool, err error) {
	if f.key == "" {
		return false, nil
	}
	ctx, cancel := f.node.newTimeout(o.c.Context())
	defer cancel()
	receipt, err := payStored(ctx, o.node, body, f.key, f.store)
	if e, is := errors.AsType[*client.Error](err); is && e.LedgerCode == ledger.CodeUnauthorized && e.Submitted == nil {
		return false, nil
	}
	return true, reportOutcome(o.c, clearsign.Online(ctx, o.node), receipt, err, func() string { return "" })
}

// builtFile names the file that holds the transaction that this command line built. Some commands cannot build their
// transaction again once it is applied: for example, a captured hold no longer exists.
func (f *sendFlags) builtFile() string {
	line := crypto.Keccak256([]byte(strings.Join(os.Args[1:], "\x00")))
	return filepath.Join(f.store.KeyDir(f.key), fmt.Sprintf("command-%x.json", line[:16]))
}

func (f *sendFlags) saveBuilt(body ledger.Body) error {
	data, err := json.Marshal(body)
	return cmp.Or(err, atomicfile.MkdirAll(f.store.KeyDir(f.key), 0o700), atomicfile.WriteFile(f.builtFile(), 0o600, data))
}

// resumeBuilt handles a failure to build the operation. If the same command line has stored a payment under the key,
// resumeBuilt reports that payment's outcome instead of the failure.
func (f *sendFlags) resumeBuilt(o *operationBuilder) error {
	if f.key == "" || o.node == nil {
		return o.err
	}
	var body ledger.Body
	readsFile := slices.ContainsFunc([]string{"file", "admit", "key-file"}, o.c.Flags().Changed) // its contents may have changed
	if data, err := textfile.Read(f.builtFile(), txfile.MaxBytes); !readsFile && err == nil && json.Unmarshal(data, &body) == nil {
		body.Sender = cmp.Or(o.from.Address, body.Sender) // the environment may have selected another payer
		if found, err := f.resume(o, body); found {
			return err
		}
	}
	if _, version, err := f.store.Load(o.c.Context(), f.key); (version > 0 || err != nil) && asFailure(fromClient(o.err)).code == exitRefused {
		return exitError(exitUsage, o.err, "an earlier command may have paid with this idempotency key; repeat that command unchanged")
	}
	return o.err
}

// keyFailure adds the idempotency key to a command's failure, and sets the exit codes of the key's own errors.
func keyFailure(key string, err error) error {
	if f, is := errors.AsType[*failure](err); is {
		codes := map[string]int{client.NameIdempotencyKey: exitUsage, client.NameIdempotencyConflict: exitUsage, client.NameIdempotencyStore: exitConfig}
		f.payment.Key, f.code = key, cmp.Or(codes[f.name], f.code)
	}
	return err
}
