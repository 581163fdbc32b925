package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
)

// rawPassphrase names the refusal of a passphrase that differs from its visible text, in --json and in --accept.
const rawPassphrase = "rawPassphrase"

// mnemonicPassphraseFlag is --mnemonic-passphrase-file. Every passphrase derives valid keys, so a misread file would go
// unnoticed until someone tries to recover them.
type mnemonicPassphraseFlag struct {
	path   string
	accept *string // nil if the command has no --accept
}

func addMnemonicPassphraseFlag(c *cobra.Command) *mnemonicPassphraseFlag {
	f := &mnemonicPassphraseFlag{}
	c.Flags().StringVar(&f.path, "mnemonic-passphrase-file", "",
		"a `FILE` whose first line is the mnemonic's optional BIP-39 passphrase; "+
			"a mistyped passphrase gives different keys, not an error")
	return f
}

// addAcceptFlag is for a command that recovers existing keys. New keys never need an untypable passphrase.
func (f *mnemonicPassphraseFlag) addAcceptFlag(c *cobra.Command) {
	f.accept = c.Flags().String("accept", "", "with the `NAME` "+rawPassphrase+", use the mnemonic's passphrase byte for byte, "+
		"including surrounding spaces or a byte-order mark")
}

// read returns the passphrase, or "" if the flag is not set. It never normalises the passphrase, because that would
// silently change the keys that were derived from the same file before.
func (f *mnemonicPassphraseFlag) read() (string, error) {
	accepted := f.accept != nil && *f.accept != ""
	switch {
	case accepted && *f.accept != rawPassphrase:
		return "", exitError(exitUsage, fmt.Errorf("--accept %q: must be %s", *f.accept, rawPassphrase), "")
	case accepted && f.path == "":
		return "", exitError(exitUsage, errors.New("--accept needs --mnemonic-passphrase-file"), "")
	case f.path == "":
		return "", nil
	}
	given, err := readPassphraseFile("--mnemonic-passphrase-file", f.path)
	switch {
	case err != nil:
		return "", err
	case given.raw == "":
		return "", &failure{code: exitConfig, name: "emptyPassphrase",
			err:  fmt.Errorf("the first line of %s is empty, so the keys would have no passphrase", f.path),
			hint: "put the passphrase on that line; for keys without one, including any already derived from this file, omit --mnemonic-passphrase-file"}
	case accepted || given.raw == given.normalised && given.decodeErr == nil:
		return given.raw, nil
	}
	hint := "save it as UTF-8 without a byte-order mark or surrounding spaces"
	if f.accept != nil {
		hint += "; but if your keys were already derived from this file, or the spaces are intended, keep it unchanged and add --accept " + rawPassphrase
	}
	return "", &failure{code: exitConfig, name: rawPassphrase, hint: hint,
		err: fmt.Errorf("the passphrase in %s has surrounding spaces, a byte-order mark or another encoding than UTF-8, "+
			"so typing it into a wallet would give different keys", f.path)}
}
