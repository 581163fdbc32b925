//go:build long

package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// keyCommand runs `tally-signer key VERB` for the token's account key.
func (k *token) keyCommand(verb string) (code int, out, problems string) {
	k.t.Helper()
	return k.run(append([]string{"key", verb}, k.module()...)...)
}

// objects returns the paths of the token's key files. SoftHSM stores public and private keys in separate files.
func (k *token) objects() []string {
	files, _ := filepath.Glob(filepath.Join(k.dir, "tokens", "*", "*-*.object")) // Glob fails only on a malformed pattern
	return files
}

// newAccountKey generates a key pair on an empty token, and returns its address and its private and public key files.
func (k *token) newAccountKey() (address, private, public string) {
	k.t.Helper()
	code, address, problems := k.keyCommand("new")
	files := k.objects()
	if code != 0 || len(files) != 2 {
		k.t.Fatalf("exit code %d, files %q: %s", code, files, problems)
	}
	data, err := os.ReadFile(files[0])
	if err != nil {
		k.t.Fatal(err)
	}
	if bytes.Contains(data, []byte("account")) { // only the public key's file has the label in plain text
		slices.Reverse(files)
	}
	return address, files[0], files[1]
}

func TestKeyShowCommandRejectsAMismatchedKeyPair(t *testing.T) {
	k := newToken(t)
	address, private, public := k.newAccountKey()
	if code, out, problems := k.keyCommand("show"); code != 0 || out != address {
		t.Fatalf("an intact key: exit code %d, output %q, want %q: %s", code, out, address, problems)
	}
	saved := filepath.Join(k.dir, "public")
	if err := errors.Join(os.Remove(private), os.Rename(public, saved)); err != nil {
		t.Fatal(err)
	}
	_, _, public = k.newAccountKey()
	if err := os.Rename(saved, public); err != nil {
		t.Fatal(err)
	}
	if code, out, problems := k.keyCommand("show"); code != 1 || out != "" || !strings.Contains(problems, "does not match") {
		t.Errorf("exit code %d, output %q: %s", code, out, problems)
	}
}

func TestKeyCreationFailsIfTheHSMAlreadyHasThePublicOrPrivateKey(t *testing.T) {
	for lost, showSays := range map[string]string{"private": "no secp256k1 key", "public": "find the public half"} {
		t.Run(lost, func(t *testing.T) {
			k := newToken(t)
			_, private, public := k.newAccountKey()
			if err := os.Remove(map[string]string{"private": private, "public": public}[lost]); err != nil {
				t.Fatal(err)
			}
			before := k.objects()
			for verb, says := range map[string]string{"new": "already exists", "show": showSays} {
				if code, out, problems := k.keyCommand(verb); code != 3 || out != "" || !strings.Contains(problems, says) {
					t.Errorf("key %s: exit code %d, output %q: %s", verb, code, out, problems)
				}
			}
			if after := k.objects(); !slices.Equal(after, before) {
				t.Errorf("the token has the objects %q, want %q", after, before)
			}
		})
	}
}
