package signing

import (
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/internal/signerprogram"
	"github.com/tallystick/tallystick/node/validator/remotesigner"
)

// OpenAccountKey opens a secp256k1 key in an HSM, or generates it if create is set.
type OpenAccountKey func(m remotesigner.Module, create bool) (signerprogram.Key, error)

// AccountCommands returns the commands of tally-signer for account and admin keys.
func AccountCommands(open OpenAccountKey) *cobra.Command {
	const flags = " --module /usr/lib/softhsm/libsofthsm2.so --token tally --pin-file /srv/pin"
	group := &cobra.Command{Use: "key", Short: "Sign transactions with an account or admin key in an HSM", Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() }}
	add := func(c *cobra.Command, create bool, action func(*cobra.Command, signerprogram.Key) error) {
		f := addModuleFlags(c, "account")
		c.Args, c.RunE = cobra.NoArgs, func(c *cobra.Command, _ []string) error {
			key, err := f.accountKey(open, create)
			if err != nil {
				return err
			}
			return program.Error(program.ExitFailed, action(c, key), "")
		}
		group.AddCommand(c)
	}
	add(&cobra.Command{Use: "new", Short: "Generate a key that cannot be exported, and print its address",
		Example: "  tally-signer key new" + flags}, true, showAddress)
	add(&cobra.Command{Use: "show", Short: "Print a key's address", Example: "  tally-signer key show" + flags}, false, showAddress)
	add(&cobra.Command{Use: "serve", Short: "Act as the program of tally's --signer-command",
		Example: "  export TALLY_SIGNER_COMMAND='tally-signer key serve" + flags + "'"}, false, serve)
	return group
}

func (f *moduleFlags) accountKey(open OpenAccountKey, create bool) (key signerprogram.Key, err error) {
	if f.Library == "" {
		return key, program.Error(program.ExitUsage, errors.New("--module: missing"), "")
	}
	m, err := f.module()
	if err != nil {
		return key, err
	}
	if key, err = open(*m, create); errors.Is(err, remotesigner.ErrKeyExists) {
		return key, program.Error(program.ExitConfig, err, "choose another --key-label, or print this key's address with `tally-signer key show`")
	}
	return key, homeFailure(err)
}

// showAddress prints the public key's address, if the private key can sign for it.
func showAddress(c *cobra.Command, key signerprogram.Key) error {
	digest := [32]byte([]byte("tally-signer test of a key pair.")) // not a hash, so no transaction has this digest
	signature, err := key.Sign(digest)
	if err != nil {
		return fmt.Errorf("make a test signature: %w", err)
	}
	if _, err := signerprogram.ParseSignature(hex.EncodeToString(signature), digest, key.Address); err != nil {
		return errors.New("the token's private key does not match its public key, so funds sent to that address could be lost; choose another --key-label")
	}
	return show(c, map[string]any{"address": key.Address}, key.Address.String()+"\n")
}

func serve(c *cobra.Command, key signerprogram.Key) error {
	return signerprogram.Serve(c.InOrStdin(), c.OutOrStdout(), key)
}
