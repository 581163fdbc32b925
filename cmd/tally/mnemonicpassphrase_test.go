package main

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto/mnemonic"
)

const junkWords = "test test test test test test test test test test test junk"

// expectInputRefusal runs a command with --json, and expects a configuration error with the given name. It returns the error.
func expectInputRefusal(t *testing.T, name string, line ...string) string {
	t.Helper()
	var out, errs bytes.Buffer
	code := execute(t.Context(), append(line, "--json"), &out, &errs)
	printed := out.String() + errs.String()
	if code != exitConfig || !strings.Contains(printed, `"name":"`+name+`"`) {
		t.Errorf("%q: exit code %d, %s", line, code, printed)
	}
	return printed
}

func TestMnemonicPassphraseThatDiffersFromItsVisibleTextIsRefused(t *testing.T) {
	t.Setenv(passphraseVariable, "x")
	keys, words := t.TempDir(), fileWith(t, junkWords)
	for stored, name := range map[string]string{
		"": "emptyPassphrase", "\r\nTREZOR\n": "emptyPassphrase",
		" \nTREZOR\n": rawPassphrase, "\ufeffTREZOR\r\n": rawPassphrase, "TREZOR \n": rawPassphrase,
		saved(t, "TREZOR\r\n")["utf16"]: rawPassphrase, "T\x00R\x00": rawPassphrase, "caf\xe9": rawPassphrase,
	} {
		file := fileWith(t, stored)
		expectInputRefusal(t, name, "key", "import", "--light", "--keys", keys, "--mnemonic-passphrase-file", file, words)
		expectInputRefusal(t, name, "key", "new", "--light", "--keys", keys, "--mnemonic-passphrase-file", file, "--words", "12")
	}
	if stored, err := os.ReadDir(keys); err != nil || len(stored) > 0 {
		t.Errorf("stored %v, %v", stored, err)
	}
}

func TestKeysDerivedFromAnyMnemonicPassphraseFileAreRecoverable(t *testing.T) {
	t.Setenv(passphraseVariable, "x")
	words := fileWith(t, "\ufeff"+strings.ReplaceAll(junkWords, " ", ", "))
	for _, c := range []struct {
		stored, passphrase string
		flags              []string
	}{
		{"grüne Wiese\r\na comment\n", "grüne Wiese", nil},
		{"\ufeffTREZOR\r\n", "\ufeffTREZOR", []string{"--accept", rawPassphrase}},
		{"TREZOR \n", "TREZOR ", []string{"--accept", rawPassphrase}},
		{saved(t, "T\r\n")["utf16"], "\xff\xfeT\x00\r\x00", []string{"--accept", rawPassphrase}},
	} {
		key, err := mnemonic.Derive(junkWords, c.passphrase, 0)
		if err != nil {
			t.Fatal(err)
		}
		line := []string{"key", "import", "--light", "--keys", t.TempDir(), "--mnemonic-passphrase-file", fileWith(t, c.stored), words}
		if out := tallyHere(t, append(line, c.flags...)...); !strings.Contains(out, key.Address().String()) {
			t.Errorf("%q: %s", c.stored, out)
		}
	}
}
