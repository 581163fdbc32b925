package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/tallystick/tallystick/ledger"
)

// The on-disk format. The directory contains an empty file named `lock`, which the owning process locks with
// flock, and the pebble database `state.db`. The first byte of each key gives its kind:
//
//	b ‖ height     the undo record of that height (type undo)
//	h              the head record (type head)
//	r ‖ height     the root at that height, 32 bytes
//	t ‖ state key  the state's latest value, which is never empty
//
// Heights are 8 bytes, big-endian. Each of the last HistoryHeights heights, up to the head, has a root (r) and
// an undo record (b). Undo records can be megabytes long, so their prefix is chosen to sort first. If they
// followed the state table, they would slow down every seek that reaches the table's end.
//
// An example: height 1 sets a and b to 1; height 2 sets a to 2 and m to 1, and
// deletes b; height 3 sets b to 3. Then the table has a = 2, b = 3, m = 1, and the
// undo records are, in hex,
//
//	62 0000000000000001 → 01 61 00       01 62 00
//	62 0000000000000002 → 01 61 02 31    01 62 02 31    01 6d 00
//	62 0000000000000003 → 01 62 00
//
// testdata/format.golden contains the complete example. The format is not part of consensus.
const (
	diskHead  = 'h' // the head record: what was committed last
	diskRoot  = 'r' // ‖ height as 8 bytes, big-endian: the root at that height
	diskTable = 't' // ‖ state key: the latest value
	diskUndo  = 'b' // ‖ height as 8 bytes, big-endian: the undo record
)

// formatVersion is the only format that this release reads and writes.
const formatVersion = 2

const (
	headMagic = "tallystk"
	headBytes = 64
	rootBytes = 32
)

var crcTable = crc32.MakeTable(crc32.Castagnoli)

// head describes the most recently committed height.
type head struct {
	height ledger.Height
	time   ledger.UnixTime
	root   [32]byte
}

// encode returns the head record: magic (8), format version (4), height (8), time (8), root (32), CRC-32C
// of the preceding bytes (4). Sizes are in bytes, and integers are big-endian.
func (h *head) encode() []byte {
	out := make([]byte, 0, headBytes)
	out = append(out, headMagic...)
	out = binary.BigEndian.AppendUint32(out, formatVersion)
	out = binary.BigEndian.AppendUint64(out, uint64(h.height))
	out = binary.BigEndian.AppendUint64(out, uint64(h.time))
	out = append(out, h.root[:]...)
	return binary.BigEndian.AppendUint32(out, crc32.Checksum(out, crcTable))
}

// decodeHead decodes a head record. Every version starts with the magic and the version number,
// so that a newer format can be distinguished from corruption.
func decodeHead(raw []byte) (head, error) {
	const (
		versionAt = 8
		heightAt  = 12
		timeAt    = 20
		rootAt    = 28
		crcAt     = 60
	)
	if len(raw) < heightAt || string(raw[:versionAt]) != headMagic {
		return head{}, errors.New("the head record is not recognised: the directory is damaged, or belongs to another program")
	}
	if v := binary.BigEndian.Uint32(raw[versionAt:]); v > formatVersion {
		return head{}, fmt.Errorf("it uses format %d, but this release supports format %d: use a newer tally", v, formatVersion)
	} else if v == 0 {
		return head{}, errors.New("the head record has the invalid format 0: the directory is damaged")
	} else if v != formatVersion {
		return head{}, fmt.Errorf("it uses the obsolete format %d, but this release supports format %d: %s", v, formatVersion, remedy)
	}
	if len(raw) != headBytes || crc32.Checksum(raw[:crcAt], crcTable) != binary.BigEndian.Uint32(raw[crcAt:]) {
		return head{}, errors.New("the head record fails its checksum: the directory is damaged")
	}
	h := head{
		height: ledger.Height(binary.BigEndian.Uint64(raw[heightAt:])),
		time:   ledger.UnixTime(binary.BigEndian.Uint64(raw[timeAt:])),
	}
	copy(h.root[:], raw[rootAt:])
	if h.height == 0 {
		return head{}, errors.New("the head record names height 0: the directory is damaged")
	}
	return h, nil
}

// heightKey is the database key of a record that belongs to a height.
func heightKey(kind byte, h ledger.Height) []byte {
	return binary.BigEndian.AppendUint64([]byte{kind}, uint64(h))
}

// tableKey is the database key of a state key.
func tableKey(key []byte) []byte {
	out := make([]byte, 0, 1+len(key))
	return append(append(out, diskTable), key...)
}

// tableRange returns the database key range of the state keys that start with prefix and are greater than
// `after`. The range is empty if start >= end.
func tableRange(prefix, after []byte) (start, end []byte) {
	start = tableKey(prefix)
	if after != nil && string(after) >= string(prefix) {
		start = append(tableKey(after), 0)
	}
	end = tableKey(prefix)
	for i := len(end) - 1; ; i-- { // terminates because the first byte, diskTable, is below 0xff
		if end[i] < 0xff {
			end[i]++
			return start, end[:i+1]
		}
	}
}
