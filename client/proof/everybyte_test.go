//go:build long

package proof_test

import (
	"testing"

	"github.com/tallystick/tallystick/client/proof"
)

// Changing any byte of a full proof's file makes it invalid.
func TestChangingAnyByteInvalidatesAFullProof(t *testing.T) {
	h := newHistory(t, 4, 2)
	data := append(mustJSON(t, h.full(t, 0)), '\n')
	hash := h.hash()
	check := func(data []byte) error {
		p, err := proof.ReadFull(data)
		if err == nil {
			_, err = proof.VerifyFull(p, hash)
		}
		return err
	}
	if err := check(data); err != nil || len(h.links) != 1 {
		t.Fatalf("%d links: %v", len(h.links), err)
	}
	for i, was := range data {
		data[i] = was ^ []byte{1, 0x20}[i%2] // alternately changes a digit or a letter's case
		if check(data) == nil {
			t.Errorf("byte %d of %d may be %q in place of %q", i, len(data), data[i], was)
		}
		data[i] = was
	}
}
