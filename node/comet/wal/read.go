// Package wal reads and repairs CometBFT's consensus write-ahead log (WAL), whose format is private.
//
// The WAL consists of a current file, the head, and rotated files named head.NNN. Each record is a
// four-byte CRC-32C of the payload, a four-byte length, and a TimedWALMessage as the payload. A
// validator's own votes and proposals are synced to the WAL before consensus processes them, and so
// before any peer sees them. After a crash, consensus replays the records that follow the end-of-height
// marker of the last block.
//
// A faulty peer can fill the WAL within one height, so this package never holds a whole file in memory. At 1 GiB,
// CometBFT deletes the oldest files. A WAL has overflowed if it is Trimmed and has no marker above height 0: the
// first records of the current height are lost.
package wal

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
)

// windowBytes is how much of a file a reader holds in memory.
const windowBytes = 4 * maxRecordBytes

// reader reads the records of one file.
type reader struct {
	file         file
	offset       int64 // of the next record
	damageEnd    int64 // the end of the latest damaged record
	window       []byte
	windowOffset int64
	err          error // the first failed read, after which the file appears to end
}

// at returns the bytes at an offset: at least maxRecordBytes, or the rest of the file. They are valid until the next call.
func (r *reader) at(offset int64) []byte {
	if r.err != nil || offset >= r.file.size {
		return nil
	}
	if offset < r.windowOffset || min(offset+maxRecordBytes, r.file.size) > r.windowOffset+int64(len(r.window)) {
		n := int(min(windowBytes, r.file.size-offset))
		r.window, r.windowOffset = slices.Grow(r.window[:0], n)[:n], offset
		if _, r.err = r.file.ReadAt(r.window, offset); errors.Is(r.err, io.EOF) {
			r.err = fmt.Errorf("read %s: %w", r.file.Name(), io.ErrUnexpectedEOF)
		}
		if r.err != nil {
			return nil
		}
	}
	return r.window[offset-r.windowOffset:]
}

// next returns the next record, or false at the end. The records, concatenated, are the file's exact content.
// Damaged bytes are divided at their stated lengths if possible. Nested records count as damaged bytes.
func (r *reader) next() (record, bool) {
	start := r.offset
	end, intact := firstRecord(r.at(start))
	if !intact && start >= r.damageEnd {
		r.damageEnd = r.endOfDamage(start)
	}
	data := r.at(start)
	if len(data) == 0 {
		return record{}, false
	}
	if start < r.damageEnd {
		end, intact = int(min(int64(cmp.Or(end, len(data))), r.damageEnd-start)), false
	}
	r.offset += int64(end)
	return record{data[:end], start, intact}, true
}

// all iterates over the results of next. The caller must check r.err afterwards.
func (r *reader) all(yield func(record) bool) {
	for {
		if rec, ok := r.next(); !ok || !yield(rec) {
			return
		}
	}
}

// endOfDamage returns the end of the damaged record at an offset. A payload contains bytes that peers chose, which can
// look like records. The record therefore ends before its stated length only if its checksum matches there, which shows
// that the length is the damaged part.
func (r *reader) endOfDamage(start int64) int64 {
	data := r.at(start)
	if len(data) <= headerBytes {
		return r.file.size
	}
	statedSum, statedEnd := binary.BigEndian.Uint32(data), start
	if length := binary.BigEndian.Uint32(data[4:]); length <= maxPayloadBytes {
		statedEnd += headerBytes + int64(length)
	}
	for end, sum := start+headerBytes, uint32(0); ; end++ {
		if data = r.at(end); len(data) == 0 {
			return r.file.size
		}
		if end >= statedEnd || sum == statedSum {
			if _, intact := firstRecord(data); intact {
				return end
			}
		}
		if end < statedEnd {
			sum = crc32.Update(sum, castagnoli, data[:1])
		}
	}
}

// Scan calls `visit` with the message of each intact record in one file. After a power loss, intact records can follow
// a torn one, so Scan searches for the next record byte by byte, and calls `damaged`, unless it is nil, at each damaged
// byte. The `nested` argument reports that a record lies inside a damaged record, so that its bytes may have been
// chosen by a peer.
func Scan(path string, visit func(m *cmtcons.WALMessage, nested bool), damaged func()) error {
	f, err := openFile(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.scan(func(rec record, nested bool) {
		if m := decode(rec.raw); m != nil {
			visit(m, nested)
		}
	}, damaged)
}

func (f file) scan(visit func(rec record, nested bool), damaged func()) error {
	r := reader{file: f}
	for data := r.at(0); len(data) > headerBytes; data = r.at(r.offset) {
		if end, intact := firstRecord(data); intact {
			visit(record{data[:end], r.offset, true}, r.offset < r.damageEnd)
			r.offset += int64(end)
			continue
		}
		if r.offset >= r.damageEnd {
			r.damageEnd = r.endOfDamage(r.offset)
		}
		if damaged != nil {
			damaged()
		}
		r.offset++
	}
	return r.err
}

// ScanUnchecked calls `visit` with each message in one file that can be decoded, even if its checksum is wrong. It does
// not search for nested records. It suits a caller that trusts only signatures.
func ScanUnchecked(path string, visit func(*cmtcons.WALMessage)) error {
	f, err := openFile(path)
	if err != nil {
		return err
	}
	defer f.Close()
	r := reader{file: f}
	for rec := range r.all {
		if m := decode(rec.raw); m != nil {
			visit(m)
		}
	}
	return r.err
}
