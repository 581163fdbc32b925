package ledger

import (
	"encoding/binary"
	"math/bits"

	"github.com/ethereum/go-ethereum/rlp"
	"github.com/holiman/uint256"

	"github.com/tallystick/tallystick/crypto"
)

// encoder writes RLP (Ethereum Yellow Paper, appendix B), the encoding of all
// transactions, state values and outcomes. Integers have no leading zero bytes. The
// encoder appends to a single slice, which callers may reuse, and cannot fail. Tests
// compare it with go-ethereum's encoder.
type encoder struct {
	out     []byte
	visitor visitor // used by fields; stored here to avoid an allocation
}

// RLP prefix bytes. A short string or list starts with 0x80 or 0xc0 plus its length. A
// long one starts with 0xb7 or 0xf7 plus the size of its length field.
const (
	rlpString     = 0x80
	rlpLongString = 0xb7
	rlpList       = 0xc0
	rlpLongList   = 0xf7
	rlpShort      = 55 // the greatest length that fits in the first byte
)

// encode returns the prefix followed by the output of the `write` callback. sizeHint is the expected length; a
// wrong hint affects only performance.
func encode(sizeHint int, prefix []byte, write func(*encoder)) []byte {
	w := encoder{out: append(make([]byte, 0, len(prefix)+sizeHint), prefix...)}
	write(&w)
	return w.out
}

// list starts a list. To finish the list, call the end method with the returned offset.
func (w *encoder) list() (begin int) {
	w.out = append(w.out, 0) // most headers are one byte; end inserts more if needed
	return len(w.out)
}

func (w *encoder) end(begin int) {
	size := len(w.out) - begin
	if size <= rlpShort {
		w.out[begin-1] = rlpList + byte(size)
		return
	}
	var head [1 + 8]byte
	long := appendListHead(head[:0], size)
	w.out = append(w.out, long[1:]...)
	copy(w.out[begin-1+len(long):], w.out[begin:begin+size])
	copy(w.out[begin-1:], long)
}

// appendListHead appends the header of a list whose content is size bytes long.
func appendListHead(dst []byte, size int) []byte {
	if size <= rlpShort {
		return append(dst, rlpList+byte(size))
	}
	return appendLength(dst, rlpLongList, size)
}

// appendLength appends a long item's first byte and its length.
func appendLength(dst []byte, base byte, size int) []byte {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], uint64(size))
	n := bytesIn(uint64(size))
	return append(append(dst, base+byte(n)), b[8-n:]...)
}

// bytesIn is the length of v as a big-endian number without leading zeros.
func bytesIn(v uint64) int { return (bits.Len64(v) + 7) / 8 }

// head writes the header of a string. A single byte below 0x80 has no header.
func (w *encoder) head(size int) {
	if size <= rlpShort {
		w.out = append(w.out, rlpString+byte(size))
		return
	}
	w.out = appendLength(w.out, rlpLongString, size)
}

func (w *encoder) bytes(b []byte) {
	if len(b) != 1 || b[0] >= rlpString {
		w.head(len(b))
	}
	w.out = append(w.out, b...)
}

func (w *encoder) string(s string) {
	if len(s) != 1 || s[0] >= rlpString {
		w.head(len(s))
	}
	w.out = append(w.out, s...)
}

func (w *encoder) address(a crypto.Address) {
	w.out = append(w.out, rlpString+crypto.AddressSize)
	w.out = append(w.out, a[:]...)
}

// optional writes b, or the empty string if all of its bytes are zero.
func (w *encoder) optional(b []byte) {
	if isZero(b) {
		b = nil
	}
	w.bytes(b)
}

func (w *encoder) uint(v uint64) {
	if v != 0 && v < rlpString {
		w.out = append(w.out, byte(v))
		return
	}
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], v)
	n := bytesIn(v)
	w.out = append(w.out, rlpString+byte(n))
	w.out = append(w.out, b[8-n:]...)
}

func (w *encoder) big(v *uint256.Int) {
	if v.IsUint64() {
		w.uint(v.Uint64())
		return
	}
	b := v.Bytes32()
	n := v.ByteLen()
	w.out = append(w.out, rlpString+byte(n))
	w.out = append(w.out, b[32-n:]...)
}

func (w *encoder) amount(a Amount) {
	if a.high == 0 {
		w.uint(a.low)
		return
	}
	w.big(a.Uint256())
}

// decoder parses canonical RLP. If an item is not canonical or has an unexpected form, the decoder sets its
// `bad` field, and all later reads return zero values.
type decoder struct {
	rest []byte
	bad  bool
}

func (d *decoder) fail() { d.bad, d.rest = true, nil }

// done reports whether all input was consumed without error.
func (d *decoder) done() bool { return !d.bad && len(d.rest) == 0 }

// list returns a decoder for the next item, which must be a list. Nearly all items are
// short, so list and bytes parse those directly and leave long items to the rlp
// package.
func (d *decoder) list() decoder {
	if n := len(d.rest); n > 0 && d.rest[0] >= rlpList && d.rest[0] <= rlpList+rlpShort {
		if end := 1 + int(d.rest[0]-rlpList); end <= n {
			inner := decoder{rest: d.rest[1:end]}
			d.rest = d.rest[end:]
			return inner
		}
	}
	content, rest, err := rlp.SplitList(d.rest)
	if d.bad || err != nil {
		d.fail()
		return decoder{bad: true}
	}
	d.rest = rest
	return decoder{rest: content}
}

// bytes reads the next item, a string of any length. The result aliases the input.
func (d *decoder) bytes() []byte {
	if n := len(d.rest); n > 0 && d.rest[0] <= rlpString+rlpShort {
		begin, end := 0, 1
		if first := d.rest[0]; first >= rlpString {
			begin, end = 1, 1+int(first-rlpString)
		}
		if end <= n && (end != 2 || d.rest[1] >= rlpString) {
			content := d.rest[begin:end]
			d.rest = d.rest[end:]
			return content
		}
		d.fail()
		return nil
	}
	content, rest, err := rlp.SplitString(d.rest)
	if d.bad || err != nil {
		d.fail()
		return nil
	}
	d.rest = rest
	return content
}

// shortListBytes is the size up to which growing a slice is cheaper than counting a list's items first.
const shortListBytes = 1024

// capacity returns how many items of a long list to allocate in advance. It stops counting at an item that is shorter than
// minBytes, so that malformed input cannot reserve much memory. It never affects the result of decoding.
func (d *decoder) capacity(minBytes int) (n int) {
	if len(d.rest) <= shortListBytes {
		return 0
	}
	for rest := d.rest; ; n++ {
		_, _, after, err := rlp.Split(rest)
		if err != nil || len(rest)-len(after) < minBytes {
			return n + 1 // decoding also allocates the item that fails
		}
		rest = after
	}
}

// fixed reads a string of exactly len(dst) bytes.
func (d *decoder) fixed(dst []byte) {
	b := d.bytes()
	if len(b) != len(dst) {
		d.fail()
		return
	}
	copy(dst, b)
}

func (d *decoder) address() (a crypto.Address) { d.fixed(a[:]); return a }

// optional reads either the empty string, which represents all zero bytes, or a string of exactly len(dst)
// bytes that are not all zero.
func (d *decoder) optional(dst []byte) {
	b := d.bytes()
	if len(b) == 0 {
		clear(dst)
		return
	}
	if copy(dst, b); len(b) != len(dst) || isZero(dst) {
		d.fail()
		clear(dst)
	}
}

func isZero(b []byte) bool {
	for _, c := range b {
		if c != 0 {
			return false
		}
	}
	return true
}

func (d *decoder) uint() uint64 {
	b := d.bytes()
	if len(b) > 8 || (len(b) > 0 && b[0] == 0) {
		d.fail()
		return 0
	}
	var v uint64
	for _, c := range b {
		v = v<<8 | uint64(c)
	}
	return v
}

// uintUpTo reads an integer of at most max.
func (d *decoder) uintUpTo(max uint64) uint64 {
	v := d.uint()
	if v > max {
		d.fail()
		return 0
	}
	return v
}

func (d *decoder) amount() Amount {
	a, ok := AmountFromBytes(d.bytes())
	if !ok {
		d.fail()
	}
	return a
}

// close finishes a nested list, which must have been fully consumed.
func (d *decoder) close(inner decoder) {
	if !inner.done() {
		d.fail()
	}
}
