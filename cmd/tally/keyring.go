package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/cmd/internal/helptext"
	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/keystore"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// keyFlags select the key directory and the source of the passphrase.
type keyFlags struct {
	dir            string
	passphraseFile string
	external       signerCommand // zero if the command has no --signer-command
}

func addKeyFlags(c *cobra.Command) *keyFlags {
	f := &keyFlags{}
	c.Flags().StringVar(&f.dir, "keys", defaultKeys(), "the `DIR` of key files")
	c.Flags().StringVar(&f.passphraseFile, "passphrase-file", "",
		"a `FILE` whose first line is the passphrase; if omitted, use $"+passphraseVariable+" or prompt")
	helptext.Keystore.Mark(c, "keys", "passphrase-file")
	addLocalHomeFlag(c, helptext.Keystore)
	return f
}

// defaultKeys returns $TALLY_HOME/keys, or ~/.tallystick/keys if the variable is not set.
func defaultKeys() string {
	if home := os.Getenv(nodecmd.HomeVariable); home != "" {
		return filepath.Join(home, "keys")
	}
	return nodehome.UserPath("keys")
}

// keyFile identifies a stored key, or the key of a signer program.
type keyFile struct {
	Address crypto.Address `json:"address"`
	File    string         `json:"file"` // the name that selects the key: a path, or the address of a program's key

	external bool // the signer program has the key
}

func (k keyFile) text() string { return fmt.Sprintf("address  %s\nfile     %s\n", k.Address, k.File) }

// list returns the keys in the directory, sorted by file name, and the reason for skipping each
// of the other files. A missing directory has no keys.
func (f *keyFlags) list() (found []keyFile, skipped []error, err error) {
	entries, err := os.ReadDir(f.dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, nil, exitError(exitConfig, err, "check --keys")
	}
	found = []keyFile{}
	for _, entry := range entries {
		path := filepath.Join(f.dir, entry.Name())
		info, err := os.Stat(path)
		if err == nil && !info.Mode().IsRegular() {
			continue
		}
		k, err := keyFileAt(path)
		switch {
		case err == nil && !k.Address.IsZero():
			found = append(found, k)
		case strings.HasPrefix(entry.Name(), ".") || slices.Contains(nodeKeys, entry.Name()):
		case err != nil:
			skipped = append(skipped, err)
		default:
			skipped = append(skipped, fmt.Errorf("%s: the key file has no address field; import it with `tally key import %s`", path, program.ShellWord(path)))
		}
	}
	return found, skipped, nil
}

// nodeKeys are the node's own files in its key directory. The list method skips them silently.
var nodeKeys = []string{
	filepath.Base(nodehome.Dir("").NodeKeyFile()), filepath.Base(nodehome.Dir("").ValidatorKeyFile()), filepath.Base(nodehome.Dir("").MovedKeyFile()),
}

// keyFileAt reads the address from a key file. The error includes the path.
func keyFileAt(path string) (keyFile, error) {
	data, err := keystore.ReadFile(path)
	if err != nil {
		return keyFile{}, err
	}
	address, err := keystore.Address(data)
	if err != nil {
		return keyFile{}, fmt.Errorf("%s: %w", path, err)
	}
	return keyFile{Address: address, File: path}, nil
}

// findFile returns the key file for name, which is an address or a path. An empty name selects the
// directory's only key.
func (f *keyFlags) findFile(name string) (keyFile, error) {
	address, notAddress := crypto.ParseAddress(name)
	if name != "" && notAddress != nil {
		const hint = "pass an address from `tally key list`, or the path of a key file"
		k, err := keyFileAt(name)
		if !errors.Is(err, os.ErrNotExist) {
			return k, exitError(exitConfig, err,
				fmt.Sprintf("if this is an unencrypted private key, such as a devnet's admin.key, "+
					"import it with `tally key import %s` and then pass its address", program.ShellWord(name)))
		}
		if address, notAddress = pasted.Address(name); notAddress != nil {
			if text, _ := pasted.Find(name); strings.HasPrefix(text, "0x") {
				return keyFile{}, exitError(exitUsage, notAddress, hint)
			}
			return keyFile{}, exitError(exitConfig, err, hint)
		}
	}
	keys, skipped, err := f.list()
	if err != nil {
		return keyFile{}, err
	}
	listHint, noKeysHint := "see `tally key list`", "create one with `tally key new`, or import one with `tally key import`"
	if len(skipped) > 0 {
		listHint = "`tally key list` shows which files were skipped and why"
		noKeysHint = listHint
	}
	switch {
	case name == "" && len(keys) > 0 && !slices.ContainsFunc(keys, func(k keyFile) bool { return k.Address != keys[0].Address }):
		return keys[0], nil // links and copies count as the same key
	case name == "" && len(keys) == 0:
		return keyFile{}, exitError(exitConfig, fmt.Errorf("there is no key in %s", f.dir), noKeysHint)
	case name == "":
		return keyFile{}, exitError(exitUsage, fmt.Errorf("there are %d keys in %s", len(keys), f.dir), "choose one with --from")
	}
	for _, k := range keys {
		if k.Address == address {
			return k, nil
		}
	}
	return keyFile{}, exitError(exitConfig, fmt.Errorf("there is no key for %s in %s", address, f.dir),
		listHint+"; if other keys control that account, pass them with --also-sign")
}

// unlock decrypts a key file.
func (f *keyFlags) unlock(c *cobra.Command, k keyFile) (*crypto.PrivateKey, error) {
	passphrase, err := f.passphrase(c, "passphrase for "+k.Address.String(), false)
	if err != nil {
		return nil, err
	}
	key, err := passphrase.try(func(p string) (*crypto.PrivateKey, error) {
		// Standard key derivation needs 256 MiB. Freeing memory beforehand lowers the peak. Freeing it afterwards stops
		// the garbage collector from keeping a doubled heap target for the rest of a long command.
		debug.FreeOSMemory()
		defer debug.FreeOSMemory()
		return keystore.Load(k.File, p)
	})
	return key, inputFailure(err, "")
}

// signer finds a key and returns a signer for it. It decrypts a key file.
func (f *keyFlags) signer(c *cobra.Command, name string) (client.Signer, error) {
	k, err := f.find(name)
	switch {
	case err != nil:
		return nil, err
	case k.external:
		return f.external.program()
	case k.Address.IsZero():
		return nil, exitError(exitConfig, fmt.Errorf("%s does not contain its address", k.File), "import it with `tally key import`")
	}
	key, err := f.unlock(c, k)
	return client.NewLocalSigner(key), err
}

// promptHidden prompts on the terminal without echo.
func promptHidden(c *cobra.Command, prompt string) (string, error) {
	fmt.Fprintf(c.ErrOrStderr(), "%s: ", prompt)
	secret, err := readTerminal(c.Context(), func() (string, error) {
		secret, err := term.ReadPassword(int(os.Stdin.Fd()))
		return string(secret), err
	})
	fmt.Fprintln(c.ErrOrStderr())
	if err != nil {
		return "", exitError(exitFailed, fmt.Errorf("read the passphrase: %w", err), "")
	}
	return secret, nil
}

var errInterrupted = errors.New("interrupted: nothing was done")

// readTerminal returns the result of the read function, unless ctx is cancelled first, for example by Ctrl-C. It
// then restores the terminal's state, and the read function stays blocked until the process exits.
func readTerminal(ctx context.Context, read func() (string, error)) (string, error) {
	terminal := int(os.Stdin.Fd())
	before, stateErr := term.GetState(terminal)
	var text string
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		text, err = read()
	}()
	select {
	case <-done:
		return text, err
	case <-ctx.Done():
	}
	if stateErr == nil {
		_ = term.Restore(terminal, before) // best effort
	}
	return "", errInterrupted
}

// confirm asks a yes-or-no question, unless --yes was given. It fails if standard input or standard error is not
// a terminal.
func confirm(c *cobra.Command, yes bool, question string) error {
	switch {
	case yes:
		return nil
	case !term.IsTerminal(int(os.Stdin.Fd())):
		return exitError(exitUsage, errors.New("confirmation is required, but standard input is not a terminal"), "add --yes to confirm")
	case !isTerminal(c.ErrOrStderr()):
		return exitError(exitUsage, errors.New("confirmation is required, but standard error is not a terminal"), "add --yes to confirm")
	}
	fmt.Fprintf(c.ErrOrStderr(), "%s [y/N] ", question)
	line, err := readTerminal(c.Context(), func() (string, error) { return bufio.NewReader(os.Stdin).ReadString('\n') })
	if errors.Is(err, errInterrupted) {
		fmt.Fprintln(c.ErrOrStderr())
		return exitError(exitFailed, err, "")
	}
	if answer := strings.ToLower(strings.TrimSpace(line)); err == nil && (answer == "y" || answer == "yes") {
		return nil
	}
	return exitError(exitFailed, errors.New("not confirmed: nothing was done"), "")
}

const (
	passphraseVariable = "TALLY_PASSPHRASE"
	maxPassphraseBytes = 4096
)

// passphrase holds a passphrase in two forms: normalised and raw.
type passphrase struct {
	// normalised is the text as a person would type it, without surrounding spaces, line endings
	// or a byte-order mark. New keys are encrypted with it.
	normalised string
	// raw is the exact bytes from the file, variable or terminal. Release 0.1.0 encrypted keys with this form.
	raw string
	// decodeErr is set if the bytes are not text that a person could type.
	decodeErr error
}

func passphraseOf(text, raw string) passphrase {
	normalised, err := textfile.Secret([]byte(text))
	if err != nil {
		return passphrase{raw, raw, err}
	}
	return passphrase{string(normalised), raw, nil}
}

// The try method calls the open function with the normalised passphrase and, if that passphrase is wrong, with
// the raw passphrase.
func (p passphrase) try(open func(passphrase string) (*crypto.PrivateKey, error)) (*crypto.PrivateKey, error) {
	key, err := open(p.normalised)
	if errors.Is(err, keystore.ErrPassphrase) && p.raw != p.normalised {
		return open(p.raw)
	}
	if errors.Is(err, keystore.ErrPassphrase) && p.decodeErr != nil {
		return nil, fmt.Errorf("%w; check the passphrase's file, because %w", err, p.decodeErr)
	}
	return key, err
}

// passphrase reads the passphrase from the file, the environment or the terminal. On the terminal,
// a new passphrase must be entered twice.
func (f *keyFlags) passphrase(c *cobra.Command, prompt string, isNew bool) (passphrase, error) {
	if f.passphraseFile != "" {
		return readPassphraseFile("--passphrase-file", f.passphraseFile)
	}
	if p, set := os.LookupEnv(passphraseVariable); set {
		return passphraseOf(p, p), nil
	}
	if !term.IsTerminal(int(os.Stdin.Fd())) {
		return passphrase{}, exitError(exitConfig, errors.New("a passphrase is required, but standard input is not a terminal"),
			"set "+passphraseVariable+" or --passphrase-file")
	}
	first, err := promptHidden(c, prompt)
	if err != nil || !isNew {
		return passphraseOf(first, first), err
	}
	again, err := promptHidden(c, "repeat the passphrase")
	if err == nil && again != first {
		err = exitError(exitUsage, errors.New("the passphrases do not match"), "nothing was written; try again")
	}
	return passphraseOf(first, first), err
}

// newPassphrase reads the passphrase for a new key file. It must be non-empty text.
func (f *keyFlags) newPassphrase(c *cobra.Command, prompt string) (string, error) {
	p, err := f.passphrase(c, prompt, true)
	switch {
	case err != nil:
		return "", err
	case p.decodeErr != nil:
		return "", inputFailure(fmt.Errorf("the passphrase is not valid text: %w", p.decodeErr), "nothing was written")
	case p.normalised == "":
		return "", exitError(exitUsage, errors.New("the passphrase is empty"), "choose a passphrase to protect the key")
	case strings.TrimSpace(p.raw) == p.normalised && strings.TrimRight(p.raw, "\r\n") != p.normalised:
		fmt.Fprintln(c.ErrOrStderr(), "tally: spaces around the passphrase were removed; omit them in other wallets too")
	}
	return p.normalised, nil
}

// readPassphraseFile reads the first line of the file that a flag names.
func readPassphraseFile(flag, path string) (passphrase, error) {
	file, err := os.Open(path)
	if err != nil {
		return passphrase{}, exitError(exitConfig, fmt.Errorf("%s: %w", flag, err), "")
	}
	defer file.Close()
	// Stop at the first line, because the file may be a terminal or a pipe that stays open.
	reader := bufio.NewReader(io.LimitReader(file, maxPassphraseBytes))
	text, err := reader.ReadBytes('\n')
	if err == nil && strings.Contains(string(text), "\x00") { // in UTF-16, the newline has a second byte
		var rest []byte
		rest, err = io.ReadAll(reader)
		text = append(text, rest...)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return passphrase{}, exitError(exitConfig, fmt.Errorf("%s: %w", flag, err), "")
	}
	raw, _, _ := strings.Cut(string(text), "\n")
	line := raw
	if decoded, err := textfile.Decode(text); err == nil {
		line, _, _ = strings.Cut(string(decoded), "\n")
	}
	return passphraseOf(line, strings.TrimRight(raw, "\r\n")), nil
}
