package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// builtFile names the file that holds the transaction that a command line built under its idempotency key. A command
// cannot build its transaction without a node, and some cannot once it is applied: a captured hold no longer exists.
func (f *sendFlags) builtFile(arguments []string) string {
	line := crypto.Keccak256([]byte(strings.Join(arguments, "\x00")))
	return filepath.Join(f.store.KeyDir(f.key), fmt.Sprintf("command-%x.json", line[:16]))
}

func (f *sendFlags) saveBuilt(body ledger.Body) error {
	data, err := json.Marshal(body)
	if err != nil {
		return err
	}
	if err := atomicfile.MkdirAll(f.store.KeyDir(f.key), 0o700); err != nil {
		return err
	}
	return atomicfile.WriteFile(f.builtFile(paymentArguments(f.command.Flags(), os.Args[1:])), 0o600, data)
}

// loadBuilt returns the body that this command line built earlier. The environment may have selected another payer
// since, so sender replaces the saved one unless it is zero.
func (f *sendFlags) loadBuilt(sender crypto.Address) (body ledger.Body, found bool) {
	flags := f.command.Flags()
	if slices.ContainsFunc([]string{"file", "admit", "key-file"}, flags.Changed) { // the file's contents may have changed
		return body, false
	}
	for _, arguments := range [][]string{paymentArguments(flags, os.Args[1:]), os.Args[1:]} { // release 0.4.0 used the whole line
		if data, err := textfile.Read(f.builtFile(arguments), txfile.MaxBytes); err == nil && json.Unmarshal(data, &body) == nil {
			body.Sender = cmp.Or(sender, body.Sender)
			return body, true
		}
	}
	return body, false
}

// neutralFlags do not affect which payment a command makes.
var neutralFlags = []string{
	"rpc", "timeout", "api-key-file", "rpc-ca", "json", "yes", "accept", "passphrase-file", "valid-for",
	"idempotency-store", "skip-lookup", "since",
}

// paymentArguments returns a command line without its neutralFlags.
func paymentArguments(flags *pflag.FlagSet, line []string) (kept []string) {
	for len(line) > 0 && line[0] != "--" {
		name, _, hasValue := strings.Cut(line[0], "=")
		var flag *pflag.Flag
		if name, long := strings.CutPrefix(name, "--"); long {
			flag = flags.Lookup(name)
		}
		words := 1
		if flag != nil && !hasValue && flag.NoOptDefVal == "" {
			words = min(2, len(line))
		}
		if flag == nil || !slices.Contains(neutralFlags, flag.Name) {
			kept = append(kept, line[:words]...)
		}
		line = line[words:]
	}
	return append(kept, line...)
}
