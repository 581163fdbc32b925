package store

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// A short hash consists of this many leading and trailing bytes of a hash. It includes both ends because people
// search for hashes as wallets abbreviate them. Different hashes can have the same short hash.
const (
	ShortHashPrefix = 4
	ShortHashSuffix = 2
)

// ShortHash returns the value of the column short_hash for a hash.
func ShortHash(hash crypto.Hash) []byte {
	return slices.Concat(hash[:ShortHashPrefix], hash[crypto.HashSize-ShortHashSuffix:])
}

// HashPositions returns the query for the positions whose short_hash satisfies a condition. The condition must
// restrict short_hash to a value or a range.
func (s *Store) HashPositions(condition string) string {
	return "SELECT position FROM transaction_hashes WHERE " + s.EverySegment(Hashes) + " AND " + condition
}
