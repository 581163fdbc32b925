package card

import (
	"crypto/ed25519"
	"encoding/json"
	"strings"
	"testing"
)

func TestProofOfKeyPossessionIsRejectedIfAnyCharacterChanges(t *testing.T) {
	p, err := ProveKey(keysOf(1).Consensus)
	if err != nil {
		t.Fatal(err)
	}
	const message = "tallystick/key-proof 0x8a88e3dd7409f195fd52db2d3cba5d72ca6709bf1d94121bf3748801b40f6f5c"
	if !ed25519.Verify(p.ConsensusKey[:], []byte(message), p.Signature) {
		t.Error("the proof does not sign the documented message")
	}
	text, err := json.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	if key, err := ParseKeyProof(text); err != nil || key != p.ConsensusKey {
		t.Fatalf("got %s, %v", key, err)
	}
	// The third entry uses a small-order Ed25519 key, with a forged signature that would verify for any message.
	invalid := []string{"null", "{}", `{"consensusKey":"0x01` + strings.Repeat("0", 62) + `","signature":"0x01` + strings.Repeat("0", 126) + `"}`}
	for i := range text {
		digit := "0"
		if text[i] == '0' {
			digit = "1"
		}
		invalid = append(invalid, string(text[:i]), string(text[:i])+digit+string(text[i+1:]))
	}
	for _, changed := range invalid {
		if _, err := ParseKeyProof([]byte(changed)); err == nil {
			t.Errorf("accepted %s", changed)
		}
	}
}
