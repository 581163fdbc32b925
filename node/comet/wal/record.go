package wal

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"github.com/cometbft/cometbft/consensus"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
)

const (
	headerBytes     = 8
	maxPayloadBytes = 1<<20 + 24 // CometBFT's limit
	maxRecordBytes  = headerBytes + maxPayloadBytes
	maxMarkerBytes  = 64 // an end-of-height marker holds only a time and a height
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// record is one record of a file, or some of its damaged bytes.
type record struct {
	raw    []byte // valid until the next read from the file
	offset int64
	intact bool
}

// marker returns the record's end-of-height marker, or nil.
func (r record) marker() *cmtcons.EndHeight {
	if !r.intact || len(r.raw) > maxMarkerBytes {
		return nil
	}
	return decode(r.raw).GetEndHeight()
}

// firstRecord returns the end offset of the first record in data, and whether the record's checksum matches.
// The offset is 0 if the record's length is invalid.
func firstRecord(data []byte) (end int, intact bool) {
	if len(data) <= headerBytes {
		return 0, false
	}
	length := int(binary.BigEndian.Uint32(data[4:]))
	end = headerBytes + length
	if length == 0 || length > maxPayloadBytes || end > len(data) {
		return 0, false
	}
	return end, crc32.Checksum(data[headerBytes:end], castagnoli) == binary.BigEndian.Uint32(data)
}

// decode returns a record's message, or nil.
func decode(record []byte) *cmtcons.WALMessage {
	var timed cmtcons.TimedWALMessage
	if len(record) <= headerBytes || int(binary.BigEndian.Uint32(record[4:])) != len(record)-headerBytes ||
		timed.Unmarshal(record[headerBytes:]) != nil {
		return nil
	}
	return timed.Msg
}

// Encode returns the record of a message, with a zero time. It fails if CometBFT could not decode the message.
func Encode(m *cmtcons.WALMessage) ([]byte, error) {
	var record bytes.Buffer
	message, err := consensus.WALFromProto(m)
	if err == nil {
		err = consensus.NewWALEncoder(&record).Encode(&consensus.TimedWALMessage{Msg: message})
	}
	return record.Bytes(), err
}

// ownVote returns a record's vote if no peer sent it, or nil.
func ownVote(m *cmtcons.WALMessage) *cmtproto.Vote {
	if info := m.GetMsgInfo(); info != nil && info.PeerID == "" {
		return info.Msg.GetVote().GetVote()
	}
	return nil
}
