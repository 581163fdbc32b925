package screen

import (
	"fmt"

	"github.com/cometbft/cometbft/types"
	"google.golang.org/protobuf/encoding/protowire"
)

// An empty list item takes two bytes in a message and up to 200 bytes in memory. These limits keep a decoded block
// below about eight times its encoded size, plus 4 MiB.
const (
	// bytesPerItem is less than the size of any valid transaction, commit signature or vote.
	bytesPerItem = 32
	// spareItems allows for the short entries of absent validators in commits.
	spareItems = 2 * types.MaxVotesCount
)

// MaxHeadSize bounds a block's header and last commit, for any number of validators.
const MaxHeadSize = 2 << 20

// MaxBlockSize returns a bound on the encoded size of a valid next block.
func (s *Screen) MaxBlockSize() int64 { return s.BlockSize(s.o.MaxBlockBytes()) }

// BlockSize returns a bound on the encoded size of a valid block with the given bytes of transactions.
func (s *Screen) BlockSize(txBytes uint64) int64 {
	framing := txBytes / 8 // each transaction has a tag and a length
	return int64(txBytes+framing) + s.o.Genesis.ConsensusParams.Evidence.MaxBytes + MaxHeadSize
}

// schema lists the fields of a protobuf message whose decoding allocates a structure or a list item, each with the
// schema of its content.
type schema map[protowire.Number]schema

var (
	commitSchema        = schema{4: nil}                            // signatures
	lightBlockSchema    = schema{1: {2: commitSchema}, 2: {1: nil}} // signed_header.commit, validator_set.validators
	lightAttackSchema   = schema{1: lightBlockSchema, 3: nil}       // conflicting_block, byzantine_validators
	duplicateVoteSchema = schema{1: nil, 2: nil}                    // vote_a, vote_b
	evidenceSchema      = schema{1: duplicateVoteSchema, 2: lightAttackSchema}
	evidenceListSchema  = schema{1: evidenceSchema}
	signedHeaderSchema  = schema{1: nil, 2: commitSchema}                             // header, commit
	blockSchema         = schema{2: {1: nil}, 3: evidenceListSchema, 4: commitSchema} // data.txs, evidence, last_commit
)

// CheckCommit returns an error if an encoded commit is malformed or too expensive to decode.
func CheckCommit(encoded []byte) error { return commitSchema.check(encoded) }

// CheckHead is like CheckCommit, for a block that has only a header and a last commit.
func CheckHead(encoded []byte) error { return blockSchema.check(encoded) }

// CheckSignedHeaders is like CheckCommit, for a message in which the given field is a list of signed headers.
func CheckSignedHeaders(message []byte, field protowire.Number) error {
	return schema{field: signedHeaderSchema}.check(message)
}

// check returns an error if a message is malformed, or has too many items for its size. It allocates no memory for
// the items.
func (s schema) check(message []byte) error {
	items, err := s.count(message)
	if err != nil {
		return fmt.Errorf("the encoding is malformed: %w", err)
	}
	if items > spareItems+len(message)/bytesPerItem {
		return fmt.Errorf("the encoding has %d list items in only %d bytes", items, len(message))
	}
	return nil
}

// count returns how often the schema's fields occur in a message, at any depth.
func (s schema) count(message []byte) (items int, err error) {
	for len(s) > 0 && len(message) > 0 {
		number, kind, n := protowire.ConsumeField(message)
		if n < 0 {
			return 0, protowire.ParseError(n)
		}
		if inner, listed := s[number]; listed && kind == protowire.BytesType {
			nested, err := inner.count(contentOf(message))
			if err != nil {
				return 0, err
			}
			items += 1 + nested
		}
		message = message[n:]
	}
	return items, nil
}

// contentOf returns the content of a message's first field, which must be well-formed and length-delimited.
func contentOf(message []byte) []byte {
	_, _, tag := protowire.ConsumeTag(message)
	content, _ := protowire.ConsumeBytes(message[tag:])
	return content
}
