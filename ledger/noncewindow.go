package ledger

import "math/bits"

// The nonce window limits how far a usable nonce may be from the sender's next nonce.
const (
	WindowAbove = 1024 // a usable nonce is below next + WindowAbove
	WindowBelow = 4096 // a usable nonce is at most WindowBelow below next
)

// Window permanently records which nonces an account has spent, using the sliding
// window technique of RFC 6479. It takes only a few bytes if there are few gaps. Nonces
// may be spent in any order. The zero value has no spent nonces.
type Window struct {
	Next Nonce // the highest spent nonce + 1; initially 0

	// holes is a big-endian bitmap without leading zero bytes. Bit i is set if nonce Next-1-i is unspent.
	// The bitmap has at most WindowBelow bits, and nonces below that range can never be used. The slice is
	// never modified in place.
	holes []byte
}

// valid reports whether the window is in canonical form.
func (w *Window) valid() bool {
	if uint64(w.Next) > MaxJSONInteger+1 {
		return false
	}
	if len(w.holes) == 0 {
		return true
	}
	n := len(w.holes)*8 - bits.LeadingZeros8(w.holes[0])
	highestSpent := w.holes[len(w.holes)-1]&1 == 0
	return w.holes[0] != 0 && highestSpent && n <= WindowBelow && uint64(n) <= uint64(w.Next)
}

// Usable checks whether nonce n can be spent. It returns Applied, CodeNonceSpent,
// CodeNonceTooLow or CodeNonceTooHigh.
func (w *Window) Usable(n Nonce) Code {
	if n >= w.Next {
		if n-w.Next >= WindowAbove {
			return CodeNonceTooHigh
		}
		return Applied
	}
	back := w.Next - 1 - n
	if back >= WindowBelow {
		return CodeNonceTooLow
	}
	if !w.hole(int(back)) {
		return CodeNonceSpent
	}
	return Applied
}

// hole reports whether bit i of the `holes` bitmap is set, which means that nonce Next-1-i is unspent.
func (w *Window) hole(i int) bool {
	at := len(w.holes) - 1 - i/8
	return at >= 0 && w.holes[at]>>(i%8)&1 == 1
}

// spend returns a copy of the window with nonce n marked as spent. The nonce must be usable.
func (w Window) spend(n Nonce) Window {
	if n == w.Next && len(w.holes) == 0 {
		return Window{Next: n + 1}
	}
	if n < w.Next {
		return Window{w.Next, clearBit(w.holes, int(w.Next-1-n))}
	}
	jump := int(n - w.Next + 1)
	return Window{n + 1, shiftHoles(w.holes, jump)}
}

// clearBit returns a copy of the bitmap with bit i cleared.
func clearBit(holes []byte, i int) []byte {
	out := append([]byte(nil), holes...)
	out[len(out)-1-i/8] &^= 1 << (i % 8)
	return trimZeros(out)
}

// shiftHoles returns the bitmap shifted left by `jump` bits and truncated to WindowBelow bits. Bits 1 to
// jump-1, which represent the skipped nonces, are set.
func shiftHoles(holes []byte, jump int) []byte {
	size := min((len(holes)*8+jump+7)/8, WindowBelow/8)
	out := make([]byte, size)
	whole, part := jump/8, jump%8
	for i := range holes { // the indexes i and at are counted from the least significant byte
		b := uint16(holes[len(holes)-1-i]) << part
		at := i + whole
		if at < size {
			out[size-1-at] |= byte(b)
		}
		if at+1 < size {
			out[size-2-at] |= byte(b >> 8)
		}
	}
	for i := range min(whole, size) {
		out[size-1-i] = 0xff
	}
	if whole < size {
		out[size-1-whole] |= 1<<part - 1
	}
	out[size-1] &^= 1 // bit 0 is the nonce that was just spent
	return trimZeros(out)
}

func trimZeros(b []byte) []byte {
	for len(b) > 0 && b[0] == 0 {
		b = b[1:]
	}
	return b
}
