// Package wal reads and repairs CometBFT's consensus write-ahead log (WAL), whose format is private.
//
// The WAL consists of a current file, the head, and rotated files named head.NNN. Each record is a
// four-byte CRC-32C of the payload, a four-byte length, and a TimedWALMessage as the payload. A
// validator's own votes and proposals are synced to the WAL before consensus processes them, and so
// before any peer sees them. After a crash, consensus replays the records that follow the end-of-height
// marker of the last block.
package wal

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/config/textfile"
)

const (
	headerBytes     = 8
	maxPayloadBytes = 1<<20 + 24 // CometBFT's limit
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Files lists the WAL's existing files, newest first.
func Files(head string) ([]string, error) {
	entries, err := os.ReadDir(filepath.Dir(head))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	numbers := map[string]int{} // by path
	for _, e := range entries {
		suffix, rotated := strings.CutPrefix(e.Name(), filepath.Base(head)+".")
		if n, err := strconv.Atoi(suffix); rotated && err == nil {
			numbers[head+"."+suffix] = n
		} else if e.Name() == filepath.Base(head) {
			numbers[head] = math.MaxInt
		}
	}
	return slices.SortedFunc(maps.Keys(numbers), func(a, b string) int {
		return cmp.Or(cmp.Compare(numbers[b], numbers[a]), cmp.Compare(a, b))
	}), nil
}

// EachIntact calls the `visit` function with the message of each intact record in a file. After a power loss,
// intact records can follow a torn one, so EachIntact searches for the next record byte by byte.
func EachIntact(data []byte, visit func(*cmtcons.WALMessage)) {
	Each(data, func(m *cmtcons.WALMessage, _ bool) { visit(m) }, func() {})
}

// Each is like EachIntact, but also calls the `damaged` function at each damaged byte. The `nested` argument
// reports that a record lies inside a damaged record, so that its bytes may have been chosen by a peer.
func Each(data []byte, visit func(m *cmtcons.WALMessage, nested bool), damaged func()) {
	after := len(data) // the number of bytes that follow the latest damaged record
	for len(data) > headerBytes {
		end, intact := firstRecord(data)
		if !intact {
			if len(data) <= after {
				after = len(data) - damagedBytes(data)
			}
			damaged()
			data = data[1:]
			continue
		}
		if message := decode(data[:end]); message != nil {
			visit(message, len(data) > after)
		}
		data = data[end:]
	}
}

// maxFileBytes limits one file of the WAL. CometBFT starts a new file after 10 MiB, but checks the size only every
// few seconds. It keeps 1 GiB in total.
const maxFileBytes = 2 << 30

// ReadFile returns the content of one file of the WAL.
func ReadFile(path string) ([]byte, error) {
	data, _, err := textfile.ReadRegular(path, maxFileBytes)
	return data, err
}

// ownVote returns a record's vote if no peer sent it, or nil.
func ownVote(m *cmtcons.WALMessage) *cmtproto.Vote {
	if info := m.GetMsgInfo(); info != nil && info.PeerID == "" {
		return info.Msg.GetVote().GetVote()
	}
	return nil
}

// HasBlockPart reports whether the WAL has a part of a block at the given height.
func HasBlockPart(head string, height int64) (found bool, err error) {
	files, err := Files(head)
	for i := 0; err == nil && !found && i < len(files); i++ {
		var data []byte
		data, err = ReadFile(files[i])
		EachIntact(data, func(m *cmtcons.WALMessage) {
			message := m.GetMsgInfo().GetMsg()
			found = found || message.GetBlockPart() != nil && message.GetBlockPart().Height == height
		})
	}
	return found, err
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

// Record is one record of a WAL file, or the file's trailing bytes.
type Record struct {
	Raw     []byte
	Message *cmtcons.WALMessage // nil if Raw cannot be decoded
}

// Split divides a file into records that, concatenated, are its exact content. Unlike EachIntact, it ignores
// checksums and does not resynchronize: the last record holds all bytes from the first torn record onwards.
func Split(data []byte) (records []Record) {
	for len(data) >= headerBytes {
		end := headerBytes + int64(binary.BigEndian.Uint32(data[4:]))
		if end > int64(len(data)) {
			break
		}
		records, data = append(records, Record{data[:end], decode(data[:end])}), data[end:]
	}
	return append(records, Record{Raw: data})
}

// decode returns a record's message, or nil.
func decode(record []byte) *cmtcons.WALMessage {
	var timed cmtcons.TimedWALMessage
	if timed.Unmarshal(record[headerBytes:]) != nil {
		return nil
	}
	return timed.Msg
}
