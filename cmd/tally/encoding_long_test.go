//go:build long

package main

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestPayReadsALegacyEncodingOnlyIfItIsNamed(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("TALLY_HOME", home)
	t.Setenv(passphraseVariable, "x")
	url := startDevnet(t, filepath.Join(t.TempDir(), "devnet"))
	tallyHere(t, "key", "import", "--light", fileWith(t, junkWords))
	pay := func(reference string, flags ...string) []string {
		file := fileWith(t, "to;amount;reference\n0x70997970C51812dc3A010C7d01b50e0d17dc79C8;12,50;"+reference+"\n")
		return append([]string{"pay", file, "--asset", "USD", "--rpc", url, "--yes"}, flags...)
	}
	if printed := expectInputRefusal(t, "invalidEncoding", pay("Z\xfcrich")...); !strings.Contains(printed, "--encoding") ||
		strings.Contains(printed, "save it again") {
		t.Error(printed)
	}
	expectInputRefusal(t, "invalidEncoding", pay("Zürich", "--encoding", "windows-1252")...)
	if out := tallyHere(t, pay("Z\xfcrich", "--encoding", "windows-1252")...); !strings.Contains(out, ",Zürich,paid,") {
		t.Error(out)
	}
	if out := tallyHere(t, pay("Zürich", "--skip-duplicates")...); !strings.Contains(out, ",Zürich,skipped,") {
		t.Errorf("the converted file: %s", out)
	}
}
