package proof_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client/proof"
)

func TestQRCodesDecodeInAnyOrderButOnlyIfComplete(t *testing.T) {
	file := mustJSON(t, newHistory(t, 4, 2).full(t, 0))
	codes := proof.Codes(file)
	t.Logf("%d bytes are %d codes", len(file), len(codes))
	slices.Reverse(codes)
	scanned := "\n" + strings.Join(append(codes, codes[0]), "\r\n") + "\n"
	if got, err := proof.FromCodes([]byte(scanned)); err != nil || !bytes.Equal(got, file) || !proof.AreCodes([]byte(scanned)) || proof.AreCodes(file) {
		t.Fatalf("%d bytes, %v", len(got), err)
	}
	for name, text := range map[string]string{
		"one missing": strings.Join(codes[1:], "\n"), "nothing": "", "something else": "https://example.org",
		"of two proofs": strings.Join(codes, "\n") + "\nTALLYSTICK:1/1:AA",
		"cut":           strings.Join(codes, "\n")[:3000],
		"a huge count":  "TALLYSTICK:1/9999999:AA",
		"not packed":    "TALLYSTICK:1/1:AAAA1",
	} {
		if got, err := proof.FromCodes([]byte(text)); err == nil {
			t.Errorf("%s: %d bytes", name, len(got))
		}
	}
}
