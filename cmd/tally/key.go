package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"golang.org/x/text/unicode/norm"

	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/keystore"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/internal/textfile"
)

func newKeyNew() *cobra.Command {
	c := &cobra.Command{
		Use:   "new",
		Short: "Generate a key and store it encrypted",
		Long: "Generate a random key and write it to an encrypted key file in the standard Ethereum format.\n\n" +
			"With --words, the key is derived from a new mnemonic. Write the mnemonic down: it is shown only once, and is not stored in the key file.",
		Example: "  tally key new\n  tally key new --words 24",
	}
	f := addKeyFlags(c)
	words := c.Flags().Int("words", 0, "derive the key from a new mnemonic with this `NUMBER` of words: 12, 15, 18, 21 or 24")
	mnemonicPassphrase := addMnemonicPassphraseFlag(c)
	light := lightFlag(c)
	return withAction(c, func(c *cobra.Command, _ []string) error {
		if mnemonicPassphrase.path != "" && !c.Flags().Changed("words") {
			return exitError(exitUsage, errors.New("--mnemonic-passphrase-file applies only to a mnemonic"), "add --words")
		}
		key, phrase, err := generateKey(c, *words, mnemonicPassphrase)
		if err != nil {
			return err
		}
		stored, err := f.store(c, []*crypto.PrivateKey{key}, *light)
		if err != nil {
			return err
		}
		out := struct {
			keyFile
			Mnemonic string `json:"mnemonic,omitempty"`
		}{stored[0], phrase}
		text := out.text()
		if phrase != "" {
			text += fmt.Sprintf("words    %s\n\nWrite the words down and keep them safe: "+
				"anyone who has them can derive the key (path %s).\n", phrase, mnemonic.Path(0))
		}
		if mnemonicPassphrase.path != "" {
			text += "The words cannot recover the key without the mnemonic's passphrase, so keep that too.\n"
		}
		return show(c, out, text)
	})
}

func lightFlag(c *cobra.Command) *bool {
	return c.Flags().Bool("light", false, "use weaker key derivation, which is faster but makes the passphrase easier to brute-force")
}

// generateKey returns a random key, and its mnemonic if --words is set.
func generateKey(c *cobra.Command, words int, passphraseFile *mnemonicPassphraseFlag) (*crypto.PrivateKey, string, error) {
	if !c.Flags().Changed("words") {
		key, err := crypto.GenerateKey()
		return key, "", err
	}
	phrase, err := mnemonic.New(words)
	if err != nil {
		return nil, "", exitError(exitUsage, fmt.Errorf("--words %d: %w", words, err), "")
	}
	keys, err := deriveKeys(phrase, passphraseFile, 0, 1)
	if err != nil {
		return nil, "", err
	}
	return keys[0], phrase, nil
}

// maxImported limits the number of keys imported from a mnemonic at once.
const maxImported = 100

// deriveKeys derives count consecutive keys from a mnemonic, starting at index.
func deriveKeys(phrase string, passphraseFile *mnemonicPassphraseFlag, index, count uint32) ([]*crypto.PrivateKey, error) {
	passphrase, err := passphraseFile.read()
	if err != nil {
		return nil, err
	}
	keys := make([]*crypto.PrivateKey, count)
	for i := range count {
		if keys[i], err = mnemonic.Derive(phrase, passphrase, index+i); err != nil {
			return nil, exitError(exitConfig, err, secretForms)
		}
	}
	return keys, nil
}

// store encrypts keys into the key directory under one passphrase. It reports and skips keys that
// are already stored, and fails if every key is already stored.
func (f *keyFlags) store(c *cobra.Command, keys []*crypto.PrivateKey, light bool) ([]keyFile, error) {
	existing, _, err := f.list()
	if err != nil {
		return nil, err
	}
	var duplicates []error
	keys = slices.DeleteFunc(keys, func(key *crypto.PrivateKey) bool {
		i := slices.IndexFunc(existing, func(k keyFile) bool { return k.Address == key.Address() })
		if i >= 0 {
			duplicates = append(duplicates, fmt.Errorf("the key for %s is already in %s", existing[i].Address, existing[i].File))
		}
		return i >= 0
	})
	if len(keys) == 0 {
		return nil, exitError(exitFailed, errors.Join(duplicates...), "to store it under another passphrase, import it into a different --keys directory")
	}
	for _, duplicate := range duplicates {
		fmt.Fprintf(c.ErrOrStderr(), "tally: %s\n", safetext.Escape(duplicate.Error()))
	}
	prompt := "new passphrase for " + keys[0].Address().String()
	if len(keys) > 1 {
		prompt += fmt.Sprintf(" and %d more", len(keys)-1)
	}
	passphrase, err := f.newPassphrase(c, prompt)
	if err != nil {
		return nil, err
	}
	var stored []keyFile
	for _, key := range keys {
		path, err := keystore.Store(f.dir, key, passphrase, light)
		if err != nil {
			return nil, exitError(exitFailed, err, "")
		}
		stored = append(stored, keyFile{Address: key.Address(), File: path})
	}
	return stored, nil
}

func newKeyImport() *cobra.Command {
	c := &cobra.Command{
		Use:   "import FILE",
		Short: "Import a private key, mnemonic or key file",
		Long: "Read a hex private key, a mnemonic or another wallet's key file from FILE, " +
			"and store the key in an encrypted key file. If FILE is -, read standard input.\n\n" +
			"Secrets are never accepted on the command line, because other users of the machine could see them.",
		Example: "  tally key import secret.txt\n  tally key import --index 2 words.txt\n" +
			"  tally key import --count 5 words.txt\n" +
			"  tally key import UTC--2026-01-02T03-04-05.000000000Z--7e5f4552091a69125d5dfcb7b8c2659029395bdf",
	}
	f := addKeyFlags(c)
	index := c.Flags().Uint32("index", 0, "the `INDEX` i of the key to derive from a mnemonic, at the path m/44'/60'/0'/0/i")
	count := c.Flags().Uint32("count", 1, "the `NUMBER` of keys to derive from a mnemonic, starting at --index")
	mnemonicPassphrase := addMnemonicPassphraseFlag(c)
	mnemonicPassphrase.addAcceptFlag(c)
	from := c.Flags().String("from-passphrase-file", "",
		"a `FILE` whose first line is the passphrase of the imported key file; "+
			"if omitted, that passphrase is read in the same way as the new passphrase")
	light := lightFlag(c)
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		if *count < 1 || *count > maxImported {
			return exitError(exitUsage, fmt.Errorf("--count %d: must be from 1 to %d", *count, maxImported), "")
		}
		secret, err := readSecret(c, arguments[0])
		if err != nil {
			return err
		}
		keys, err := f.parseSecret(c, secret, *index, *count, mnemonicPassphrase, *from)
		if err != nil {
			return err
		}
		stored, err := f.store(c, keys, *light)
		if err != nil {
			return err
		}
		text := joinItems(stored, "", keyFile.text)
		if c.Flags().Changed("count") {
			return show(c, stored, text)
		}
		return show(c, stored[0], text)
	})
}

// readSecret reads the named file, or standard input if the name is "-".
func readSecret(c *cobra.Command, name string) (string, error) {
	data, err := readBytes(c, name, keystore.MaxFileSize)
	if e, ok := errors.AsType[*fs.PathError](err); ok && e.Op == "open" &&
		(program.KeyDigits.MatchString(name) || len(strings.Fields(name)) >= program.MinMnemonicWords) {
		return "", exitError(exitConfig, errors.New("no such file (the name is not repeated because it may be the secret itself)"),
			"pass the name of a file that contains the secret, or pass - and type the secret")
	}
	if err != nil {
		return "", err
	}
	secret, err := textfile.Secret(data)
	return string(secret), inputFailure(prefixError("read "+name, err), "")
}

const secretForms = "provide 64 hex digits, a mnemonic or a key file"

// parseSecret returns the keys in a secret, which is a JSON key file, a mnemonic or a hex private
// key. Only a mnemonic can yield more than one key.
func (f *keyFlags) parseSecret(
	c *cobra.Command, secret string, index, count uint32, mnemonicPassphrase *mnemonicPassphraseFlag, passphraseFile string,
) ([]*crypto.PrivateKey, error) {
	isFile := strings.HasPrefix(secret, "{")
	if !isFile {
		secret, _ = pasted.Find(secret)
	}
	switch {
	case secret == "":
		return nil, exitError(exitConfig, errors.New("there is nothing to import"), secretForms)
	case !isFile && hasWords(secret):
		return deriveKeys(secret, mnemonicPassphrase, index, count)
	case count > 1 || index > 0 || mnemonicPassphrase.path != "":
		return nil, exitError(exitUsage, errors.New("--index, --count and --mnemonic-passphrase-file apply only to a mnemonic"), "omit these flags")
	case isFile:
		old := keyFlags{passphraseFile: cmp.Or(passphraseFile, f.passphraseFile)}
		passphrase, err := old.passphrase(c, "passphrase of the imported file", false)
		if err != nil {
			return nil, err
		}
		key, err := passphrase.try(func(p string) (*crypto.PrivateKey, error) { return keystore.Decrypt([]byte(secret), p) })
		return []*crypto.PrivateKey{key}, cmp.Or(
			exitErrorIf(err, keystore.ErrPassphrase, exitConfig,
				"use the file's original passphrase; if it differs from the new one, pass it with --from-passphrase-file"),
			exitError(exitConfig, err, "export the key from its wallet again"))
	}
	key, err := parseDigits(secret)
	return []*crypto.PrivateKey{key}, exitError(exitConfig, err, secretForms)
}

// hasWords distinguishes a mnemonic from a private key whose hex digits are written in groups.
func hasWords(secret string) bool {
	words := strings.FieldsFunc(secret, func(r rune) bool { return unicode.IsSpace(r) || r == ',' || r == ';' })
	return len(words) > 1 && strings.ContainsFunc(norm.NFKC.String(secret), func(r rune) bool {
		return unicode.IsLetter(r) && !strings.ContainsRune("abcdefxABCDEFX", r)
	})
}

// parseDigits parses a pasted private key, whose digits may be grouped or full-width. The error
// never includes any part of the key.
func parseDigits(secret string) (*crypto.PrivateKey, error) {
	secret = strings.Join(strings.Fields(norm.NFKC.String(secret)), "")
	key, err := crypto.ParsePrivateKey(secret)
	digits := strings.TrimPrefix(strings.ToLower(secret), "0x")
	const wantDigits, minDigits = 2 * crypto.PrivateKeySize, 2*crypto.PrivateKeySize - 4
	if missing := wantDigits - len(digits); missing > 0 && len(digits) >= minDigits && strings.Trim(digits, "0123456789abcdef") == "" {
		return nil, fmt.Errorf("%w: it has %d digits instead of %d; some programs omit leading zeros, so add %d and then check the address",
			crypto.ErrPrivateKey, len(digits), wantDigits, missing)
	}
	return key, err
}

func newKeyExport() *cobra.Command {
	c := &cobra.Command{
		Use:   "export KEY",
		Short: "Print a key file or an unencrypted private key",
		Long: "Print the encrypted key file of KEY (an address or a file), which wallets such as MetaMask (JSON file), " +
			"geth and ethers can import. A mnemonic cannot be exported, because key files do not store it.\n\n" +
			"With --private-key, print the private key in hex instead. Anyone who sees it can control the account.",
		Example: "  tally key export 0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf > key.json\n" +
			"  tally key export --private-key 0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf",
	}
	f := addKeyFlags(c)
	plain := c.Flags().Bool("private-key", false, "print the unencrypted private key")
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		k, err := f.find(arguments[0])
		if err != nil {
			return err
		}
		if *plain {
			key, err := f.unlock(c, k)
			if err != nil {
				return err
			}
			secret := fmt.Sprintf("0x%x", key.Bytes())
			return show(c, map[string]any{"address": key.Address(), "privateKey": secret}, secret+"\n")
		}
		data, err := keystore.ReadFile(k.File)
		if err != nil {
			return exitError(exitConfig, err, "")
		}
		_, err = c.OutOrStdout().Write(append(data, '\n'))
		return err
	})
}

func newKeyList() *cobra.Command {
	c := &cobra.Command{
		Use:     "list",
		Short:   "List the stored keys",
		Example: "  tally key list\n  tally key list --keys /srv/keys --json",
	}
	f := addKeyFlags(c)
	return withAction(c, func(c *cobra.Command, _ []string) error {
		keys, skipped, err := f.list()
		if err != nil {
			return err
		}
		for _, reason := range skipped {
			fmt.Fprintf(c.ErrOrStderr(), "tally: skipped %s\n", safetext.Escape(reason.Error()))
		}
		text := joinItems(keys, "", func(k keyFile) string { return fmt.Sprintf("%s  %s\n", k.Address, k.File) })
		return show(c, keys, cmp.Or(text, "no keys in "+f.dir+": create one with `tally key new`\n"))
	})
}

func newKeyShow() *cobra.Command {
	c := &cobra.Command{
		Use:     "show [KEY]",
		Short:   "Show a key's address and file",
		Long:    "Show the address and file of KEY (an address or a file). KEY is optional if there is only one key.",
		Example: "  tally key show\n  tally key show --check 0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf",
	}
	f := addKeyFlags(c)
	check := c.Flags().Bool("check", false, "decrypt the key to verify the passphrase")
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		k, err := f.find(strings.Join(arguments, ""))
		if ambiguous, ok := errors.AsType[*failure](err); ok && len(arguments) == 0 && ambiguous.code == exitUsage {
			ambiguous.hint = "choose one from `tally key list`"
		}
		if err != nil {
			return err
		}
		text := ""
		if *check {
			key, err := f.unlock(c, k)
			if err != nil {
				return err
			}
			k.Address, text = key.Address(), "checked  the passphrase is correct\n"
		}
		return show(c, k, k.text()+text)
	})
}
