package blocksync

import (
	"bytes"
	"errors"
	"fmt"

	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/tallystick/tallystick/node/comet/screen"
	"github.com/tallystick/tallystick/node/internal/reactor"
)

// The numbers of the protobuf fields that this file reads without decoding their message.
const (
	responseField   = 3 // Message.block_response
	blockField      = 1 // BlockResponse.block
	headerField     = 1 // Block.header
	lastCommitField = 4 // Block.last_commit
)

// maxShortBytes bounds every message that has no block. The longest is a status, with two integers.
const maxShortBytes = 32

// Message is any message on the channel. It leaves a block encoded.
type Message struct {
	reactor.Custom
	inner proto.Message
}

func (m *Message) Reset()         { m.inner = nil }
func (m *Message) String() string { return fmt.Sprint(m.inner) }

// Unwrap implements p2p.Unwrapper. It returns a *Block, or one of CometBFT's other messages.
func (m *Message) Unwrap() (proto.Message, error) { return m.inner, nil }

// Unmarshal implements proto.Unmarshaler. It does not retain data.
func (m *Message) Unmarshal(data []byte) (err error) {
	if response, is := onlyField(data, responseField); is {
		if block, is := onlyField(response, blockField); is {
			m.inner = &Block{Encoded: bytes.Clone(block)}
			return nil
		}
	}
	if len(data) > maxShortBytes {
		return fmt.Errorf("a message of %d bytes is not a block", len(data))
	}
	var short bcproto.Message
	if err := short.Unmarshal(data); err != nil {
		return err
	}
	if short.GetBlockResponse() != nil {
		return errors.New("a block response is malformed")
	}
	m.inner, err = short.Unwrap()
	return err
}

// onlyField returns the content of the given field, if a message consists of that field.
func onlyField(message []byte, field protowire.Number) ([]byte, bool) {
	rest, found := bytes.CutPrefix(message, protowire.AppendTag(nil, field, protowire.BytesType))
	content, n := protowire.ConsumeBytes(rest)
	return content, found && n == len(rest)
}

// Block is a response with a block that has not been verified.
type Block struct{ Encoded []byte }

func (b *Block) Reset()         { b.Encoded = nil }
func (b *Block) String() string { return fmt.Sprintf("block of %d bytes", len(b.Encoded)) }
func (*Block) ProtoMessage()    {}

// Size returns the length of the encoded block.
func (b *Block) Size() int { return len(b.Encoded) }

// Marshal implements proto.Marshaler. It returns a complete Message.
func (b *Block) Marshal() ([]byte, error) {
	out := protowire.AppendTag(nil, responseField, protowire.BytesType)
	out = protowire.AppendVarint(out, uint64(protowire.SizeTag(blockField)+protowire.SizeBytes(len(b.Encoded))))
	return protowire.AppendBytes(protowire.AppendTag(out, blockField, protowire.BytesType), b.Encoded), nil
}

// Head is the part of a block that can be decoded before the block is verified. Its commit is well formed, but unverified.
type Head struct {
	Header     types.Header
	LastCommit *types.Commit
}

// Head decodes the block's header and last commit.
func (b *Block) Head() (h Head, err error) {
	short, err := b.withoutBody()
	if err == nil {
		err = screen.CheckHead(short.Encoded)
	}
	var decoded cmtproto.Block
	if err == nil {
		err = decoded.Unmarshal(short.Encoded)
	}
	if err == nil {
		h.Header, err = types.HeaderFromProto(&decoded.Header)
	}
	if err == nil {
		h.LastCommit, err = types.CommitFromProto(decoded.LastCommit)
	}
	if err != nil {
		return h, fmt.Errorf("a block is malformed: %w", err)
	}
	return h, nil
}

// withoutBody returns a block that has only the header and the last commit of b.
func (b *Block) withoutBody() (*Block, error) {
	short := &Block{}
	for rest := b.Encoded; len(rest) > 0; {
		number, _, n := protowire.ConsumeField(rest)
		if n < 0 {
			return nil, protowire.ParseError(n)
		}
		if number == headerField || number == lastCommitField {
			if len(short.Encoded)+n > screen.MaxHeadSize {
				return nil, errors.New("the header or the last commit is too large")
			}
			short.Encoded = append(short.Encoded, rest[:n]...)
		}
		rest = rest[n:]
	}
	return short, nil
}
