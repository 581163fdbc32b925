package main

import (
	"encoding/base64"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/consensuskey"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/wallet/consequence"
)

// consensusKeyFlags are the three ways to give a new consensus key.
type consensusKeyFlags struct{ proof, file, bare string }

func addConsensusKeyFlags(c *cobra.Command) *consensusKeyFlags {
	f := new(consensusKeyFlags)
	c.Flags().StringVar(&f.proof, "proof", "", "the `FILE` that tally signer prove wrote for the new key; - for standard input")
	c.Flags().StringVar(&f.file, "key-file", "", "the new private key's `FILE`, instead of --proof; only the public key is sent")
	c.Flags().StringVar(&f.bare, "key", "", "the new Ed25519 public `KEY` without a proof: "+
		"0x and 64 hex digits, or base64; a mistake can halt the chain permanently")
	c.MarkFlagsMutuallyExclusive("key", "key-file", "proof")
	c.MarkFlagsOneRequired("key", "key-file", "proof")
	return f
}

func (f *consensusKeyFlags) read(c *cobra.Command) (key ledger.ConsensusKey, err error) {
	switch {
	case f.proof != "":
		data, err := readInput(c, f.proof, card.MaxBytes)
		if err != nil {
			return key, err
		}
		key, err = card.ParseKeyProof(data)
		return key, exitError(exitConfig, prefixError(f.proof, err), "create the proof with `tally signer prove`, and do not edit it")
	case f.file != "":
		key, err = nodehome.ReadConsensusKey(f.file)
		return key, exitError(exitConfig, err, "pass keys/priv_validator_key.json from the directory that `tally init` created for the new key")
	}
	key, err = parseConsensusKey(f.bare)
	return key, exitError(exitUsage, prefixError("--key", err), "use --proof with the output of `tally signer prove`")
}

func parseConsensusKey(text string) (key ledger.ConsensusKey, err error) {
	if raw, err := base64.StdEncoding.DecodeString(text); err == nil && len(raw) == len(key) {
		key = ledger.ConsensusKey(raw)
	} else if err := key.UnmarshalText([]byte(text)); err != nil {
		return key, err
	}
	return key, consensuskey.Check(key)
}

// checkConsensusKeys rejects an operation that introduces an invalid consensus key.
func checkConsensusKeys(op ledger.Operation) error {
	for _, key := range consequence.NewConsensusKeys(op) {
		if err := consensuskey.Check(key); err != nil {
			return exitError(exitConfig, prefixError("consensusKey", err), "build the transaction from "+consequence.ProofSource(op))
		}
	}
	return nil
}
