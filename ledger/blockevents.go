package ledger

import (
	"crypto/sha256"

	"github.com/tallystick/tallystick/crypto"
)

// blockEventsRecord makes the state root cover block-level events, which come from scheduled items and from
// the block as a whole. Transaction events are committed in each transaction's outcome instead. The record
// changes only in blocks that have block-level events.
type blockEventsRecord struct {
	height Height
	digest crypto.Hash
}

// BlockEventsDigest returns the SHA-256 hash of rlp([event…]). The record at KeyEvents
// stores it as rlp([height, digest]).
func BlockEventsDigest(events []Event) crypto.Hash {
	return sha256.Sum256(encode(eventBytes*len(events), nil, func(w *encoder) {
		list := w.list()
		for i := range events {
			events[i].encode(w)
		}
		w.end(list)
	}))
}

// DecodeBlockEvents decodes the record at KeyEvents: the last height that had
// block-level events, and their digest.
func DecodeBlockEvents(value []byte) (Height, crypto.Hash, error) {
	h, err := decodeBlockEventsRecord(value)
	return h.height, h.digest, err
}

func (h *blockEventsRecord) fields(v *visitor) {
	v.uint("height", (*uint64)(&h.height))
	v.bytes32("digest", (*[32]byte)(&h.digest))
}

func decodeBlockEventsRecord(value []byte) (blockEventsRecord, error) {
	return decodeRecord[blockEventsRecord]("block events", value)
}

// recordEvents stores the digest of the block-level events, if there are any.
func (s *state) recordEvents(events []Event) {
	if len(events) > 0 {
		s.blockEventsTable.set(s.blockEventsTable.get(s, single{}), blockEventsRecord{s.height, BlockEventsDigest(events)})
	}
}
