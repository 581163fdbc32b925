package consensuskey

import (
	"bytes"
	"crypto/ed25519"
	"strings"
	"testing"

	"github.com/oasisprotocol/curve25519-voi/curve"

	"github.com/tallystick/tallystick/ledger"
)

func TestConsensusKeyValidationAcceptsGeneratedKeysAndRejectsMostTypos(t *testing.T) {
	missed := 0
	for i := range 256 {
		key := ledger.ConsensusKey(ed25519.NewKeyFromSeed(bytes.Repeat([]byte{byte(i)}, 32))[32:])
		if err := Check(key); err != nil {
			t.Error(err)
		}
		key[i/8] ^= 1 << (i % 8)
		if Check(key) == nil {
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
		if err := Check(key); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", key, err, want)
		}
	}
}
