package gossip

import (
	"encoding/binary"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/internal/reactor"
)

// A message is one byte for its kind, followed by:
//
//	txs    for each transaction, its length as a minimal uvarint and its bytes
//	have   the 32-byte hashes of transactions that the sender has
//	want   the hashes of transactions that the sender requests
//	greet  nothing; the sender requests the hashes of all pending transactions
//
// Lists and transactions must not be empty.
const (
	kindTxs   = 1
	kindHave  = 2
	kindWant  = 3
	kindGreet = 4
)

// These limits are part of the format. A message that exceeds them is invalid.
const (
	maxTxs    = 4096
	maxHashes = 4096
	// batchBytes is the size at which a sender starts a new message. Only a message with a single
	// transaction can be larger.
	batchBytes = 128 << 10
	// maxMessageBytes fits the largest valid transaction, or a full batch.
	maxMessageBytes = 1 + binary.MaxVarintLen32 + ledger.MaxTxBytes
)

// Message is a gossip message and its encoding. It implements the parts of proto.Message that CometBFT's
// connections need.
type Message struct {
	reactor.Custom
	kind   byte
	txs    [][]byte // slices of the bytes field
	hashes []crypto.Hash
	bytes  []byte
}

// newTxs encodes transactions, which must fit in one message.
func newTxs(txs [][]byte) *Message {
	m := &Message{kind: kindTxs, txs: txs}
	size := 1
	for _, tx := range txs {
		size += txSize(tx)
	}
	m.bytes = append(make([]byte, 0, size), kindTxs)
	for _, tx := range txs {
		m.bytes = append(binary.AppendUvarint(m.bytes, uint64(len(tx))), tx...)
	}
	return m
}

// txSize is an upper bound on a transaction's size in a message.
func txSize(tx []byte) int { return binary.MaxVarintLen32 + len(tx) }

// newHashes encodes a `have` or `want` message.
func newHashes(kind byte, hashes []crypto.Hash) *Message {
	m := &Message{kind: kind, hashes: hashes, bytes: append(make([]byte, 0, 1+len(hashes)*crypto.HashSize), kind)}
	for i := range hashes {
		m.bytes = append(m.bytes, hashes[i][:]...)
	}
	return m
}

func newGreeting() *Message { return &Message{kind: kindGreet, bytes: []byte{kindGreet}} }

// Marshal returns the message's bytes.
func (m *Message) Marshal() ([]byte, error) { return m.bytes, nil }

// Unmarshal decodes a copy of in. It accepts only the canonical encoding.
func (m *Message) Unmarshal(in []byte) error {
	if len(in) == 0 || len(in) > maxMessageBytes {
		return fmt.Errorf("gossip: message has %d bytes, want 1 to %d", len(in), maxMessageBytes)
	}
	*m = Message{kind: in[0], bytes: append([]byte(nil), in...)}
	body := m.bytes[1:]
	switch m.kind {
	case kindTxs:
		return m.readTxs(body)
	case kindHave, kindWant:
		return m.readHashes(body)
	case kindGreet:
		if len(body) != 0 {
			return fmt.Errorf("gossip: greeting has %d trailing bytes", len(body))
		}
		return nil
	}
	return fmt.Errorf("gossip: unknown message kind %d", m.kind)
}

func (m *Message) readTxs(body []byte) error {
	for len(body) > 0 {
		size, n := binary.Uvarint(body)
		switch {
		case n <= 0 || n > 1 && body[n-1] == 0:
			return fmt.Errorf("gossip: the length of transaction %d is not a minimal uvarint", len(m.txs))
		case size == 0 || size > ledger.MaxTxBytes || size > uint64(len(body)-n):
			return fmt.Errorf("gossip: transaction %d has %d bytes, want 1 to %d and at most the remaining %d",
				len(m.txs), size, ledger.MaxTxBytes, len(body)-n)
		case len(m.txs) == maxTxs:
			return fmt.Errorf("gossip: more than %d transactions in a message", maxTxs)
		}
		m.txs = append(m.txs, body[n:n+int(size)])
		body = body[n+int(size):]
	}
	if len(m.txs) == 0 {
		return fmt.Errorf("gossip: message has no transactions")
	}
	return nil
}

func (m *Message) readHashes(body []byte) error {
	count := len(body) / crypto.HashSize
	if len(body)%crypto.HashSize != 0 || count == 0 || count > maxHashes {
		return fmt.Errorf("gossip: hash list has %d bytes, want 1 to %d hashes of %d bytes each", len(body), maxHashes, crypto.HashSize)
	}
	m.hashes = make([]crypto.Hash, count)
	for i := range m.hashes {
		copy(m.hashes[i][:], body[i*crypto.HashSize:])
	}
	return nil
}

// Reset implements proto.Message.
func (m *Message) Reset() { *m = Message{} }

// String implements proto.Message.
func (m *Message) String() string {
	return fmt.Sprintf("gossip message of kind %d, %d bytes", m.kind, len(m.bytes))
}
