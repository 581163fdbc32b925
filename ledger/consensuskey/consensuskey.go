// Package consensuskey detects mistyped and weak consensus keys, for the programs that introduce them. It has no effect on
// consensus.
package consensuskey

import (
	"fmt"

	"github.com/oasisprotocol/curve25519-voi/curve"

	"github.com/tallystick/tallystick/ledger"
)

// Check returns an error if Ed25519 key generation cannot have produced key. About one mistyped key in 16 still
// passes, so only a signature shows that a key is correct. The ledger accepts any key: never use Check to
// reject a block or a genesis document.
func Check(key ledger.ConsensusKey) error {
	const invalid = "%s is not a valid Ed25519 public key: %s"
	encoded := curve.CompressedEdwardsY(key)
	point, err := curve.NewEdwardsPoint().SetCompressedY(&encoded)
	switch {
	case err != nil:
		return fmt.Errorf(invalid, key, "it is not on the curve")
	case point.IsSmallOrder():
		return fmt.Errorf(invalid, key, "it has small order, so anyone can forge its signatures")
	case !point.IsTorsionFree(): // this includes the remaining non-canonical encodings
		return fmt.Errorf(invalid, key, "it is not in the prime-order subgroup")
	}
	return nil
}
