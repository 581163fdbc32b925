//go:build long

package main

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/keystore"
)

// A key created with a passphrase file can be unlocked by typing the file's visible text.
func TestKeyCreatedWithAPassphraseFileIsUnlockedByTypingThePassphrase(t *testing.T) {
	const typed = "correct horse é"
	files := saved(t, typed+"\r\na second line")
	files["spaces"] = "\t" + typed + " \n"
	for how, content := range files {
		keys := t.TempDir()
		file := fileWith(t, content)
		tallyHere(t, "key", "new", "--light", "--keys", keys, "--passphrase-file", file)
		tallyHere(t, "key", "show", "--check", "--keys", keys, "--passphrase-file", file)
		t.Setenv(passphraseVariable, typed)
		if out := tallyHere(t, "key", "show", "--check", "--keys", keys); !strings.Contains(out, "is correct") {
			t.Errorf("%s: %s", how, out)
		}
	}
	var out, errs bytes.Buffer
	line := []string{"key", "new", "--light", "--keys", t.TempDir(), "--passphrase-file", fileWith(t, "caf\xe9")}
	if code := execute(t.Context(), line, &out, &errs); code != exitConfig ||
		!strings.Contains(errs.String(), "UTF-8") || strings.Contains(errs.String(), "caf") {
		t.Errorf("Latin-1: exit code %d, %s", code, errs.String())
	}
}

// A key that was encrypted with a passphrase file's raw bytes can still be unlocked with that file.
func TestUnnormalisedPassphraseStillUnlocksItsKey(t *testing.T) {
	key, err := crypto.ParsePrivateKey(strings.Repeat("0b", 32))
	if err != nil {
		t.Fatal(err)
	}
	for _, stored := range []string{"correct horse ", "\ufeffcorrect horse", "caf\xe9"} {
		keys := t.TempDir()
		if _, err := keystore.Store(keys, key, stored, true); err != nil {
			t.Fatal(err)
		}
		tallyHere(t, "key", "show", "--check", "--keys", keys, "--passphrase-file", fileWith(t, stored+"\n"))
		file, err := os.ReadFile(strings.Fields(tallyHere(t, "key", "list", "--keys", keys))[1])
		if err != nil {
			t.Fatal(err)
		}
		t.Setenv(passphraseVariable, "another")
		tallyHere(t, "key", "import", "--light", "--keys", t.TempDir(), "--from-passphrase-file", fileWith(t, stored), fileWith(t, "\ufeff"+string(file)))
	}
}

// A pasted private key is accepted despite quotes and stray spaces. For an invalid key, the error gives the reason
// without echoing the input.
func TestPastedPrivateKeyIsNormalised(t *testing.T) {
	t.Setenv(passphraseVariable, "x")
	digits := strings.Repeat("0b", 31) + "0c"
	key, err := crypto.ParsePrivateKey(digits)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{
		"0X" + strings.ToUpper(digits) + "\r\n",
		`"0x` + digits + `",`,
		"“" + digits + "”",
		"\u200b" + digits + "\u00a0",
		digits[:32] + " " + digits[32:],
		strings.ReplaceAll(digits, "c", "ｃ"),
	} {
		if out := tallyHere(t, "key", "import", "--light", "--keys", t.TempDir(), fileWith(t, text)); !strings.Contains(out, key.Address().String()) {
			t.Errorf("%q: %s", text, out)
		}
	}
	for text, want := range map[string]string{
		digits[2:]:                  "62 digits instead of 64; some programs omit leading zeros",
		digits[:32] + " " + "0b0b0": "not a private key",
		"{“version”: 3}":            "not JSON",
	} {
		var out, errs bytes.Buffer
		code := execute(t.Context(), []string{"key", "import", "--keys", t.TempDir(), fileWith(t, text)}, &out, &errs)
		if code != exitConfig || !strings.Contains(errs.String(), want) || strings.Contains(errs.String(), "0b0b") {
			t.Errorf("%q: exit code %d, %s", text, code, errs.String())
		}
	}
}
