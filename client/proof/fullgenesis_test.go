package proof_test

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/tallystick/tallystick/client/proof"
)

// withPadding returns a full proof with text inserted after the first occurrence of a marker.
func withPadding(file []byte, marker, text string) []byte {
	at := bytes.Index(file, []byte(marker)) + len(marker)
	return slices.Concat(file[:at], []byte(text), file[at:])
}

func TestFullProofVerifiesWithAGenesisAboveMaxBytes(t *testing.T) {
	h := newHistory(t, 4, 1)
	// The characters have different lengths, so that some straddle the parts in which the encoding is checked.
	h.genesis = `{"note":"` + strings.Repeat("€<😀\u2028", 1<<16) + `",` + h.genesis[1:] + strings.Repeat("\n", proof.MaxBytes/2)
	file := mustJSON(t, h.full(t, 0))
	p, err := proof.ReadFull(file)
	if err == nil {
		_, err = proof.VerifyFull(p, h.hash())
	}
	if err != nil || len(file) <= proof.MaxBytes {
		t.Errorf("%d bytes: %v", len(file), err)
	}
	if _, err := proof.ReadFull(file[:proof.MaxBytes+1]); err == nil || !strings.Contains(err.Error(), "truncated") {
		t.Errorf("a truncated file: %v", err)
	}
}

func TestGenesisFieldHasOneValidEncoding(t *testing.T) {
	file := mustJSON(t, newHistory(t, 4, 0).full(t, 0))
	for _, text := range []string{`<`, `\u003C`, `\u0061`, `\/`, `\u000a`, "\n", "\u2028", "\xff", `\ud800`, `\ud83d\ude00`, `\x`, `","genesis":"`} {
		if _, err := proof.ReadFull(withPadding(file, `"genesis":"`, text)); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
	for _, edited := range []string{`" ,"links":`, `","genesis":"","links":`, `,"links":`} {
		if _, err := proof.ReadFull(bytes.Replace(file, []byte(`","links":`), []byte(edited), 1)); err == nil {
			t.Errorf("%s was accepted", edited)
		}
	}
}

func TestSyntaxErrorInAFullProofHasItsColumnInTheFile(t *testing.T) {
	file := mustJSON(t, newHistory(t, 4, 0).full(t, 0))
	want := fmt.Sprintf("(column %d)", utf8.RuneCount(file)+1)
	if _, err := proof.ReadFull(append(file, '}')); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%v, want %s", err, want)
	}
}

func TestLargeFalseProofIsRejectedWithLittleMemory(t *testing.T) {
	h := newHistory(t, 4, 0)
	file := mustJSON(t, h.full(t, 0))
	for name, c := range map[string]struct {
		marker, unit string
		bytes        int
		wantError    string
		maxCopies    uint64
	}{
		"outside the genesis":   {`"raw":"0x`, "00", proof.MaxBytes, "besides the genesis", 0},
		"a list as the genesis": {`"genesis":`, "[0,", proof.MaxBytes, "canonical", 0},
		"invalid UTF-8":         {`"genesis":"`, "\xff", 2 << 20, "canonical", 0},
		"missing escapes":       {`"genesis":"`, "<", 4 << 20, "canonical", 2},
		"another genesis":       {`"genesis":"`, "[0,", 2 << 20, "genesis hash", 6},
	} {
		padded := withPadding(file, c.marker, strings.Repeat(c.unit, c.bytes/len(c.unit)))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		p, err := proof.ReadFull(padded)
		if err == nil {
			_, err = proof.VerifyFull(p, h.hash())
		}
		runtime.ReadMemStats(&after)
		copies := (after.TotalAlloc - before.TotalAlloc) / uint64(len(padded))
		if err == nil || !strings.Contains(err.Error(), c.wantError) || copies > c.maxCopies {
			t.Errorf("%s: allocated %d times the file's size: %v", name, copies, err)
		}
	}
}
