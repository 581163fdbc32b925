package keepalive

import "fmt"

// Status is the protobuf message that a node sends to its peers. Fields can be added, because receivers
// ignore unknown ones.
type Status struct {
	Height uint64 `protobuf:"varint,1,opt,name=height,proto3"` // the sender's latest block
	Time   int64  `protobuf:"varint,2,opt,name=time,proto3"`   // the sender's clock, in Unix milliseconds
}

func (s *Status) Reset() { *s = Status{} }

func (s *Status) String() string { return fmt.Sprintf("height %d at %d ms", s.Height, s.Time) }

func (*Status) ProtoMessage() {}
