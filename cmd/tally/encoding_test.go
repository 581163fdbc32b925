package main

import (
	"strings"
	"testing"
)

func TestPassphraseFileInUnmarkedUTF16OpensItsKeyOnceConverted(t *testing.T) {
	keys, converted := t.TempDir(), fileWith(t, "correct horse\r\n")
	tallyHere(t, "key", "new", "--light", "--keys", keys, "--passphrase-file", converted)
	unmarked := fileWith(t, saved(t, "correct horse\r\n")["utf16"][2:])
	printed := expectInputRefusal(t, "invalidEncoding", "key", "show", "--check", "--keys", keys, "--passphrase-file", unmarked)
	if !strings.Contains(printed, "iconv -f UTF-16LE") {
		t.Error(printed)
	}
	tallyHere(t, "key", "show", "--check", "--keys", keys, "--passphrase-file", converted)
}

func TestAddressBookAndAdmissionListAreNotReadInAGuessedEncoding(t *testing.T) {
	book := fileWith(t, "address,name\n0x70997970C51812dc3A010C7d01b50e0d17dc79C8,M\xfcller\n")
	if printed := expectInputRefusal(t, "invalidEncoding", "account", "admit", "--file", book); !strings.Contains(printed, "line 2") {
		t.Error(printed)
	}
	if err := (&bookFlag{path: book}).load(); err == nil || asFailure(err).hint != convertHint {
		t.Errorf("address book: %v", err)
	}
}
