package headers

import (
	"fmt"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
)

// headersField is the field number of Message.Headers.
const headersField = 3

// Message is a protobuf request for the headers below a height, or the response to one.
type Message struct {
	Below  int64 `protobuf:"varint,1,opt,name=below,proto3"`
	Answer bool  `protobuf:"varint,2,opt,name=answer,proto3"`
	// Headers are in descending order. The list is empty if the peer does not have them.
	Headers []*cmtproto.SignedHeader `protobuf:"bytes,3,rep,name=headers,proto3"`
}

func (m *Message) Reset() { *m = Message{} }

func (m *Message) String() string { return fmt.Sprintf("%d headers below %d", len(m.Headers), m.Below) }

func (*Message) ProtoMessage() {}
