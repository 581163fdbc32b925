package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"

	"github.com/gofrs/flock"
	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/nodehome"
	"github.com/tallystick/tallystick/rpc/wire"
)

// recordFormat marks a transaction file as a payment record: the latest signed attempt
// of a one-step payment, which `tally tx send` can finish. Unlike other transaction
// files, a record is identified by its signatures as well as its body.
const recordFormat = "tallystick-payment-record-1"

// recordWriter keeps the file of --record up to date. The file is durable before its
// transaction is sent, so a missing file proves that nothing can be paid.
type recordWriter struct {
	path string
	// locks has one lock for each version of the file. All are held until the payment
	// ends, so that a reader that opened a replaced version also finds it locked.
	locks []*flock.Flock
}

// checkUnused rejects a path at which another command has written a record. The outcome
// is then unknown, because this command is probably a retry of that one.
func (w *recordWriter) checkUnused() error {
	if w.path == "" || len(w.locks) > 0 {
		return nil
	}
	if w.path == "-" {
		return fails(exitUsage, errors.New("--record needs a file, not standard output"), "")
	}
	_, err := os.Lstat(w.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fails(exitConfig, fmt.Errorf("--record: %w", err), "")
	}
	return &failure{code: exitPending, name: "recordExists", payment: paymentReport{Outcome: wire.OutcomeUnknown, File: w.path},
		err: fmt.Errorf("%s already exists, so another command may have made this payment", w.path)}
}

// write stores an attempt. The first call never replaces an existing file.
func (w *recordWriter) write(t *txFile) error {
	data, err := t.marshal()
	if err != nil {
		return err
	}
	return atomicfile.Install(w.path, 0o600, atomicfile.Bytes(data), func(temporary, path string) error {
		lock, install := flock.New(temporary), os.Rename
		if len(w.locks) == 0 {
			install = os.Link
		}
		if err := lock.Lock(); err != nil {
			return err
		}
		if err := install(temporary, path); err != nil {
			return errors.Join(err, lock.Close())
		}
		w.locks = append(w.locks, lock)
		return nil
	})
}

// discard deletes the record of a failed payment, if this writer created one.
func (w *recordWriter) discard() error {
	if len(w.locks) == 0 {
		return nil
	}
	if err := os.Remove(w.path); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(w.path))
}

func (w *recordWriter) close() {
	for _, lock := range w.locks {
		_ = lock.Close()
	}
}

// checkSettled rejects a payment record whose command is still running. That command
// can sign again, so the failure of the recorded attempt would prove nothing.
func (t *txFile) checkSettled(c *cobra.Command, path string) error {
	if t.Format != recordFormat {
		return nil
	}
	if path == "-" {
		return fails(exitUsage, errors.New("a payment record cannot be read from standard input"), "give the path of the file")
	}
	lock := flock.New(path, flock.SetFlag(os.O_RDONLY))
	defer lock.Close()
	free, err := lock.TryRLock()
	if err != nil {
		return fails(exitConfig, fmt.Errorf("lock %s: %w", path, err), "")
	}
	latest, _, err := readTx(c, path) // the command may have signed again just before it ended
	if err == nil && (!free || !reflect.DeepEqual(t, latest)) {
		err = &failure{code: exitPending, name: "recordInUse", payment: paymentReport{Outcome: wire.OutcomeUnknown, File: path},
			err: fmt.Errorf("the command that writes %s is still running", path)}
	}
	return err
}

// newSignedFile returns the file form of a signed transaction.
func newSignedFile(format string, network *ledger.Network, tx *ledger.Tx) *txFile {
	t := &txFile{Format: format, NetworkID: network.ID, ChainID: network.ChainID, Tx: tx.Body}
	for i, s := range tx.Signatures {
		t.Signatures = append(t.Signatures, wire.Signature{Scheme: uint8(s.Scheme), Signature: s.Signature[:], Signer: &tx.Signers[i]})
	}
	return t
}

// saveUnresolved saves a transaction whose outcome is unknown in the user's directory.
// It returns the path, or "" if the file cannot be written.
func saveUnresolved(format string, network *ledger.Network, tx *ledger.Tx) string {
	path := filepath.Join(nodehome.OfUser("payments"), tx.Hash.String()+".json")
	data, err := newSignedFile(format, network, tx).marshal()
	if err != nil || os.MkdirAll(filepath.Dir(path), 0o700) != nil || atomicfile.WriteFile(path, 0o600, data) != nil {
		return ""
	}
	return path
}
