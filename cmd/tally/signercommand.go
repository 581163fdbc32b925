package main

import (
	"crypto/rand"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/internal/helptext"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/internal/signerprogram"
	"github.com/tallystick/tallystick/ledger"
)

const signerVariable = "TALLY_SIGNER_COMMAND"

// signerCommand is the signer program of a command. The program starts when a key is first needed, and serves the
// rest of the command.
type signerCommand struct {
	line      string
	inherited bool // the variable is set; if it is empty, that is an error and does not select a key file
	timeout   time.Duration
	program   func() (*signerprogram.Program, error) // starts the program at most once
	chosen    bool                                   // the command has selected the program's key
}

func (s *signerCommand) isSet() bool { return s.line != "" || s.inherited }

// addSigningFlags is like addKeyFlags, for a command that can also sign through a program.
func addSigningFlags(c *cobra.Command) *keyFlags {
	f := addKeyFlags(c)
	s := &f.external
	c.Flags().StringVar(&s.line, "signer-command", "", "sign with the key of a `PROGRAM`, "+
		"which can be followed by arguments and runs without a shell; overrides $"+signerVariable)
	durationVar(c, &s.timeout, "signer-timeout", 2*time.Minute, "maximum time to wait for each answer of the signer program")
	helptext.Signing.Mark(c, "keys", "passphrase-file", "signer-command", "signer-timeout")
	s.line, s.inherited = os.LookupEnv(signerVariable) // not the flag's default, which --help would print
	s.program = sync.OnceValues(func() (*signerprogram.Program, error) {
		if s.timeout <= 0 {
			return nil, exitError(exitUsage, fmt.Errorf("--signer-timeout %s: must be positive", s.timeout), "")
		}
		p, err := signerprogram.Start(c.Context(), s.line, s.timeout, c.ErrOrStderr())
		return p, exitError(exitConfig, err, "check --signer-command or $"+signerVariable)
	})
	return f
}

// find returns the key for name, which is an address or the path of a key file. If there is a signer program, an
// empty name or the program's address selects the program's key.
func (f *keyFlags) find(name string) (keyFile, error) {
	s := &f.external
	address, notAddress := pasted.Address(name)
	if !s.isSet() || name != "" && notAddress != nil {
		return f.findFile(name)
	}
	program, err := s.program()
	if err != nil {
		return keyFile{}, err
	}
	own := program.Address()
	if name == "" || address == own {
		s.chosen = true
		return keyFile{Address: own, File: own.String(), external: true}, nil
	}
	k, err := f.findFile(name)
	if err != nil {
		missing := asFailure(err)
		return k, exitError(missing.code, fmt.Errorf("the signer program signs for %s, and %w", own, missing.err), missing.hint)
	}
	return k, nil
}

// tagMemo appends 80 random bits to the memo if a signer program will sign. Payments are normally told apart by their
// randomised signatures, but a program may be deterministic. Without the tag, equal payments from two machines
// could be one transaction, and both senders would report that they had paid.
func (f *sendFlags) tagMemo(memo string) (string, error) {
	for _, name := range f.also {
		_, _ = f.keys.find(name) // signingKeys reports errors
	}
	if !f.keys.external.chosen {
		return memo, nil
	}
	tag := "#" + rand.Text()[:16]
	if memo != "" {
		tag = " " + tag
	}
	if len(memo+tag) > ledger.MaxMemoBytes {
		return "", exitError(exitUsage, fmt.Errorf("--memo: the limit is %d bytes with a signer program", ledger.MaxMemoBytes-len(tag)),
			"shorten it, so that a random tag can keep equal payments separate")
	}
	return memo + tag, nil
}
