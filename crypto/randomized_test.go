package crypto

import "testing"

func TestRandomizedSignaturesAreValidAndDistinct(t *testing.T) {
	for i := range 50 {
		secret, digest := Keccak256([]byte{0, byte(i)}), Keccak256([]byte{1, byte(i)})
		key, err := PrivateKeyFromBytes(secret[:])
		if err != nil {
			t.Fatal(err)
		}
		if key.signWithExtra(digest, nil) != key.Sign(digest) {
			t.Fatalf("key %d: without randomness the signature differs from btcec's", i)
		}
		first, second := key.SignRandomized(digest), key.SignRandomized(digest)
		if signer, err := Recover(digest, first); err != nil || signer != key.Address() || first == second {
			t.Fatalf("key %d: signer %s, %v; repeated: %t", i, signer, err, first == second)
		}
		// Even with a broken random source, two digests must get different r values. Reusing r reveals the private key.
		stuck := make([]byte, 32)
		a, b := key.signWithExtra(digest, stuck), key.signWithExtra(secret, stuck)
		if [32]byte(a[:32]) == [32]byte(b[:32]) {
			t.Fatalf("key %d: a stuck random source repeats r", i)
		}
	}
}
