package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

// saved returns text in the encodings that Windows editors and PowerShell use.
func saved(t *testing.T, text string) map[string]string {
	t.Helper()
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	if err != nil {
		t.Fatal(err)
	}
	return map[string]string{"mark": "\ufeff" + text, "utf16": wide}
}

// fileWith writes a file in a new temporary directory, and returns its path.
func fileWith(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// Windows editors save files in these encodings. A genesis, member card, transaction or receipt file must give the same
// result in each, so that, for example, all members compute the same genesis hash.
func TestCommandsReadJSONFilesInUTF16OrWithAByteOrderMark(t *testing.T) {
	released := func(name string) string {
		return filepath.Join("../../test/compat/testdata/b3fdabc/homes", name)
	}
	for name, command := range map[string][]string{
		"genesis.json": {"genesis", "verify", "FILE", released("card.json"), "--json"},
		"card.json":    {"genesis", "verify", released("genesis.json"), "FILE", "--json"},
		"tx.json":      {"tx", "show", "FILE"},
		"receipt.json": {"receipt", "verify", "FILE", "--genesis", released("genesis.json")},
	} {
		text, err := os.ReadFile(released(name))
		if err != nil {
			t.Fatal(err)
		}
		with := func(file string) string {
			line := strings.Split(strings.Replace(strings.Join(command, "\n"), "FILE", file, 1), "\n")
			out, _, _ := strings.Cut(tallyHere(t, line...), `"warnings"`)
			return out
		}
		want := with(released(name))
		for how, content := range saved(t, string(text)) {
			if got := with(fileWith(t, content)); got != want {
				t.Errorf("%s, %s: got\n%s\nwant\n%s", name, how, got, want)
			}
		}
	}
}

// `tally key list` explains why it skips each unrecognised file. It silently skips the node's files, such as
// node_key.json.
func TestKeyListReportsUnrecognisedFiles(t *testing.T) {
	t.Setenv(passphraseVariable, "x")
	keys := t.TempDir()
	address := strings.Fields(tallyHere(t, "key", "new", "--light", "--keys", keys))[1]
	for name, content := range map[string]string{"half.json": `{"version": 3,`, "old.json": `{"version": 1}`, "node_key.json": "{}", ".hidden": ""} {
		if err := os.WriteFile(filepath.Join(keys, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var out, errs bytes.Buffer
	if code := execute(t.Context(), []string{"key", "list", "--keys", keys}, &out, &errs); code != exitOK || strings.Count(out.String(), "\n") != 1 {
		t.Errorf("exit code %d: %s", code, out.String())
	}
	for _, want := range []string{"half.json: the key file is not JSON", "old.json: the key file's version is not supported"} {
		if !strings.Contains(errs.String(), want) || strings.Count(errs.String(), "\n") != 2 {
			t.Errorf("it says\n%s, want %q", errs.String(), want)
		}
	}
	for _, pasted := range []string{address + ",", "https://explorer.example/address/" + address} {
		if out := tallyHere(t, "key", "show", "--keys", keys, pasted); !strings.Contains(out, address) {
			t.Errorf("%s: %s", pasted, out)
		}
	}
	short := address[:6] + "…" + address[38:]
	for _, line := range [][]string{
		{"key", "show", "--keys", keys, short},
		{"transfer", "--keys", keys, "--to", short, "--asset", "EUR", "--amount", "1"},
		{"tx", "get", short},
	} {
		errs.Reset()
		if code := execute(t.Context(), line, &out, &errs); code != exitUsage || !strings.Contains(errs.String(), "abbreviated") {
			t.Errorf("%q: exit code %d, %s", line, code, errs.String())
		}
	}
}

// If the key directory has several copies of a single key, that key is still selected by default, even from a hidden
// file.
func TestCopiesOfAKeyCountAsOneKey(t *testing.T) {
	t.Setenv(passphraseVariable, "x")
	f := keyFlags{dir: t.TempDir()}
	tallyHere(t, "key", "new", "--light", "--keys", f.dir)
	only, err := f.find("")
	if err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(only.File)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"admin", ".admin"} {
		if err := os.WriteFile(filepath.Join(f.dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if k, err := f.find(""); err != nil || k.Address != only.Address {
		t.Errorf("with copies: %v, %v", k, err)
	}
	if err := errors.Join(os.Remove(only.File), os.Remove(filepath.Join(f.dir, "admin"))); err != nil {
		t.Fatal(err)
	}
	if k, err := f.find(""); err != nil || k.Address != only.Address {
		t.Errorf("in a hidden file: %v, %v", k, err)
	}
	tallyHere(t, "key", "new", "--light", "--keys", f.dir)
	if k, err := f.find(""); err == nil {
		t.Errorf("of two keys %s was chosen", k.Address)
	}
}
