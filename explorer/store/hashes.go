package store

import (
	"context"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// Hashes are random, so one index of all transaction hashes would rewrite a different page for every transaction.
// The table transaction_hashes is therefore divided into segments of consecutive transactions. A commit changes only
// the newest segment, whose size does not depend on the length of the chain, and a lookup probes every segment.

// SegmentSize is the number of transactions in a segment. It is part of the database format.
const SegmentSize = 1 << 17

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

const lastSegment = "(SELECT max(segment) FROM transaction_hashes)"

// HashPositions returns the query for the positions whose short_hash satisfies a condition. The condition must
// restrict short_hash to a value or a range.
func (s *Store) HashPositions(condition string) string {
	return "SELECT position FROM transaction_hashes WHERE " + s.d.everySegment + " AND " + condition
}

// CountTransactions returns the number of indexed transactions. It reads only the newest segment.
func CountTransactions(ctx context.Context, r Read) (int64, error) {
	var full, rest int64
	err := r.QueryRow(ctx, "SELECT coalesce("+lastSegment+", 0), count(*) FROM transaction_hashes WHERE segment = "+lastSegment).Scan(&full, &rest)
	if err != nil {
		return 0, fmt.Errorf("count the transactions: %w", err)
	}
	return full*SegmentSize + rest, nil
}
