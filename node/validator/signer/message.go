package signer

import (
	"bytes"
	"fmt"

	"github.com/cometbft/cometbft/crypto"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/node/internal/reactor"
)

// A message is one byte for its kind, followed by:
//
//	ask     the 20-byte address of the validator whose latest vote is requested
//	answer  that vote in CometBFT's protobuf encoding, or nothing if the sender has none
const (
	kindAsk    = 1
	kindAnswer = 2
)

// maxMessageBytes exceeds the size of any vote.
const maxMessageBytes = 1 << 10

// Message is a message on Channel and its encoding. It implements the parts of proto.Message that
// CometBFT's connections need.
type Message struct {
	reactor.Custom
	kind    byte
	address types.Address // in a request
	vote    *types.Vote   // in a response; may be nil
	bytes   []byte
}

func newAsk(address types.Address) *Message {
	return &Message{kind: kindAsk, address: address, bytes: append([]byte{kindAsk}, address...)}
}

// newAnswer encodes a response. It is empty if vote is nil or does not fit in a message.
func newAnswer(vote *types.Vote) *Message {
	none := &Message{kind: kindAnswer, bytes: []byte{kindAnswer}}
	if vote == nil {
		return none
	}
	encoded, err := vote.ToProto().Marshal()
	if err != nil || 1+len(encoded) > maxMessageBytes {
		return none
	}
	return &Message{kind: kindAnswer, vote: vote, bytes: append([]byte{kindAnswer}, encoded...)}
}

// Redacted implements reactor.Redactable. A response is withheld, because an empty one would deny that there is a vote.
func (m *Message) Redacted() proto.Message {
	if m.kind == kindAsk {
		return m
	}
	return nil
}

// Marshal returns the message's bytes.
func (m *Message) Marshal() ([]byte, error) { return m.bytes, nil }

// Unmarshal decodes a copy of in. It accepts only the canonical encoding.
func (m *Message) Unmarshal(in []byte) error {
	if len(in) == 0 || len(in) > maxMessageBytes {
		return fmt.Errorf("signer: message has %d bytes, want 1 to %d", len(in), maxMessageBytes)
	}
	*m = Message{kind: in[0], bytes: bytes.Clone(in)}
	body := m.bytes[1:]
	switch {
	case m.kind == kindAsk && len(body) == crypto.AddressSize:
		m.address = body
		return nil
	case m.kind == kindAnswer && len(body) == 0:
		return nil
	case m.kind == kindAnswer:
		return m.readVote(body)
	}
	return fmt.Errorf("signer: invalid message of kind %d with %d bytes", m.kind, len(body))
}

func (m *Message) readVote(body []byte) error {
	var encoded cmtproto.Vote
	if err := encoded.Unmarshal(body); err != nil {
		return fmt.Errorf("signer: invalid vote: %w", err)
	}
	vote, err := types.VoteFromProto(&encoded)
	if err == nil {
		err = vote.ValidateBasic()
	}
	if err != nil {
		return fmt.Errorf("signer: invalid vote: %w", err)
	}
	if again, err := vote.ToProto().Marshal(); err != nil || !bytes.Equal(again, body) {
		return fmt.Errorf("signer: vote is not canonically encoded")
	}
	m.vote = vote
	return nil
}

// Reset implements proto.Message.
func (m *Message) Reset() { *m = Message{} }

// String implements proto.Message.
func (m *Message) String() string {
	return fmt.Sprintf("signer message of kind %d, %d bytes", m.kind, len(m.bytes))
}
