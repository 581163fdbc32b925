package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/noncefile"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// readInput reads a text file of at most limit bytes. The name - means standard input.
func readInput(c *cobra.Command, name string, limit int) ([]byte, error) {
	data, err := readBytes(c, name, limit)
	if err != nil {
		return nil, err
	}
	data, err = textfile.Decode(data)
	return data, exitError(exitConfig, prefixError("read "+name, err), "")
}

// parseInput reads a transaction file, or a part of a transaction, and parses it. subject and hint describe a
// parsing error.
func parseInput[T any](c *cobra.Command, name, subject, hint string, parse func([]byte) (T, error)) (v T, err error) {
	data, err := readInput(c, name, txfile.MaxBytes)
	if err != nil {
		return v, err
	}
	v, err = parse(data)
	return v, exitError(exitConfig, prefixError(subject, err), hint)
}

// readBytes is like readInput, but does not decode the text.
func readBytes(c *cobra.Command, name string, limit int) (data []byte, err error) {
	if name == "-" {
		data, err = textfile.ReadFrom(c.InOrStdin(), "standard input", int64(limit))
	} else {
		data, err = textfile.Read(name, int64(limit))
	}
	return data, exitError(exitConfig, err, "")
}

const unreadableTxHint = "if this file was ever sent, it may have been paid: check `tally account history` before you build another"

func readTx(c *cobra.Command, name string) (*txfile.File, error) {
	return parseInput(c, name, "transaction file "+name, unreadableTxHint, txfile.Parse)
}

// readDraft reads a file for a command that changes or copies signatures. It rejects payment records: a record
// with different signatures would identify a different payment.
func readDraft(c *cobra.Command, name string) (*txfile.File, error) {
	t, err := readTx(c, name)
	if err == nil && t.IsRecord {
		err = exitError(exitConfig, fmt.Errorf("%s is a payment record, which is already signed", name), "use `tally tx send` to finish the payment")
	}
	return t, err
}

// readFinal reads a file for a command that reports an outcome. It rejects a payment
// record if the command that wrote the record is still running and could sign again.
func readFinal(c *cobra.Command, name string) (*txfile.File, error) {
	t, err := readTx(c, name)
	if err != nil || !t.IsRecord {
		return t, err
	}
	if name == "-" {
		return nil, exitError(exitUsage, errors.New("a payment record cannot be read from standard input"), "give the path of the file")
	}
	inUse, err := t.InUse(name)
	if inUse {
		return nil, &failure{code: exitPending, name: "recordInUse", payment: paymentReport{Outcome: wire.OutcomeUnknown, File: name},
			err: fmt.Errorf("the command that writes %s is still running", name)}
	}
	return t, exitError(exitConfig, err, unreadableTxHint)
}

// checkNetwork rejects a node that is not on the file's network.
func checkNetwork(t *txfile.File, name string, node *client.Client) error {
	if n := node.Network(); n.ID != t.Network.ID || n.ChainID != t.Network.ChainID {
		return exitError(exitConfig, fmt.Errorf("%s is for the network %s (chain %d), but the node is on %s (chain %d)",
			name, t.Network.ID, t.Network.ChainID, n.ID, n.ChainID), "use --rpc to select a node on the file's network")
	}
	return nil
}

// writeTx replaces a file atomically, or writes to a stream.
func writeTx(c *cobra.Command, name string, t *txfile.File) error {
	if !isStream(name) {
		return exitError(exitFailed, t.Save(name), "")
	}
	data, err := t.Marshal()
	if err != nil {
		return err
	}
	return writeStream(c, name, atomicfile.Bytes(data))
}

// readForUpdate is like readDraft, for the file that the command then replaces.
func readForUpdate(c *cobra.Command, name string) (*txfile.File, error) {
	if name != "-" && (isStream(name) || isSameFile(name, os.Stdin)) {
		return nil, exitError(exitUsage, fmt.Errorf("%s is a stream, so it cannot be updated", name), "use - to read standard input and write standard output")
	}
	return readDraft(c, name)
}

// nonceFile returns the file of nonce reservations that all of this user's commands share.
func nonceFile(network *ledger.Network, sender crypto.Address) noncefile.File {
	return noncefile.In(nodehome.UserPath("nonces"), network, sender)
}

// checkRecordUnused fails if an earlier command has already written the --record file. The error reports the
// payment's outcome as unknown, because that command may have made the same payment.
func checkRecordUnused(w *txfile.RecordWriter) error {
	if w.Path == "" || w.Written() {
		return nil
	}
	if isStream(w.Path) {
		return exitError(exitUsage, errors.New("--record needs a file, not standard output, a pipe or a device"), "")
	}
	_, err := os.Lstat(w.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return exitError(exitConfig, fmt.Errorf("--record: %w", err), "")
	}
	return &failure{code: exitPending, name: "recordExists", payment: paymentReport{Outcome: wire.OutcomeUnknown, File: w.Path},
		err: fmt.Errorf("%s already exists, so another command may have made this payment", w.Path)}
}

// hashOf returns the hash of a signed file's transaction. It returns nil if t is nil, or cannot be encoded.
func hashOf(t *txfile.File) *crypto.Hash {
	if t == nil {
		return nil
	}
	raw, err := t.Raw(t.Network)
	if err != nil {
		return nil
	}
	return new(crypto.Keccak256(raw))
}
