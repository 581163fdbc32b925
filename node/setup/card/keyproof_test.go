package card

import (
	"bytes"
	"crypto/ed25519"
	"encoding/json"
	"strings"
	"testing"

	"github.com/oasisprotocol/curve25519-voi/curve"

	"github.com/tallystick/tallystick/ledger"
)

func TestConsensusKeyValidationAcceptsGeneratedKeysAndRejectsMostTypos(t *testing.T) {
	missed := 0
	for i := range 256 {
		key := ledger.ConsensusKey(ed25519.NewKeyFromSeed(bytes.Repeat([]byte{byte(i)}, 32))[32:])
		if err := CheckKey(key); err != nil {
			t.Error(err)
		}
		key[i/8] ^= 1 << (i % 8)
		if CheckKey(key) == nil {
			missed++
		}
	}
	if missed > 32 {
		t.Errorf("%d of 256 mistyped keys pass, want about 16", missed)
	}
}

func TestWeakConsensusKeysAreRejected(t *testing.T) {
	reasons := map[ledger.ConsensusKey]string{{2}: "not on the curve"}
	for _, point := range curve.EIGHT_TORSION {
		reasons[ledger.ConsensusKey(*curve.NewCompressedEdwardsY().SetEdwardsPoint(point))] = "small order"
	}
	for excess := range byte(19) { // covers every non-canonical Ed25519 point encoding with y ≥ 2^255 − 19
		for _, last := range []byte{0x7f, 0xff} {
			key := ledger.ConsensusKey(bytes.Repeat([]byte{0xff}, 32))
			key[0], key[31] = 0xed+excess, last
			reasons[key] = "not a valid"
		}
	}
	for key, want := range reasons {
		if err := CheckKey(key); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", key, err, want)
		}
	}
}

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
