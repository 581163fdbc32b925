package query

import (
	"encoding/base64"
	"encoding/binary"
	"math"
	"strings"

	"github.com/tallystick/tallystick/ledger"
)

// A cursor is base64url of the list's letter and of what the page before ended
// with: numbers in 8 bytes, and bytes behind their length in one. A pinned cursor
// prefixes that with pinnedLetter and a height.

const pinnedLetter = '@'

// maxCursor bounds cursors, which come from strangers.
const maxCursor = 400

type cursor struct{ bytes []byte }

func newCursor(list byte) *cursor { return &cursor{[]byte{list}} }

func (c *cursor) number(n int64) *cursor {
	c.bytes = binary.BigEndian.AppendUint64(c.bytes, uint64(n))
	return c
}

func (c *cursor) text(b []byte) *cursor {
	c.bytes = append(append(c.bytes, byte(len(b))), b...)
	return c
}

func (c *cursor) String() string { return base64.RawURLEncoding.EncodeToString(c.bytes) }

// pinnedTo returns the cursor with a height.
func (c *cursor) pinnedTo(height uint64) *cursor {
	return &cursor{append(newCursor(pinnedLetter).number(int64(height)).bytes, c.bytes...)}
}

// splitPinned is the inverse of pinnedTo; ok is false if text is not a pinned cursor.
func splitPinned(text string) (height ledger.Height, plain string, ok bool) {
	c := parseCursor(pinnedLetter, text)
	height = ledger.Height(c.number())
	return height, (&cursor{c.rest}).String(), !c.bad && len(c.rest) > 0
}

// cursorReader reads a cursor; the first fault sticks.
type cursorReader struct {
	rest []byte
	bad  bool
}

func parseCursor(list byte, text string) *cursorReader {
	if len(text) > maxCursor || strings.ContainsAny(text, "\r\n") { // the decoder passes over newlines
		return &cursorReader{bad: true}
	}
	raw, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(raw) == 0 || raw[0] != list {
		return &cursorReader{bad: true}
	}
	return &cursorReader{rest: raw[1:]}
}

func (p *cursorReader) number() int64 {
	if p.bad || len(p.rest) < 8 {
		p.bad = true
		return 0
	}
	n := binary.BigEndian.Uint64(p.rest)
	p.rest = p.rest[8:]
	if n > math.MaxInt64 {
		p.bad = true
		return 0
	}
	return int64(n)
}

func (p *cursorReader) text() []byte {
	if p.bad || len(p.rest) < 1 || len(p.rest) < 1+int(p.rest[0]) {
		p.bad = true
		return []byte{}
	}
	b := p.rest[1 : 1+int(p.rest[0])]
	p.rest = p.rest[1+int(p.rest[0]):]
	return b
}

// end reports what is wrong with the cursor.
func (p *cursorReader) end() error {
	if p.bad || len(p.rest) > 0 {
		return &InvalidError{"cursor", "it is not one of this list: leave it out, and then use the next of the page before"}
	}
	return nil
}

// limit is how many items a page may have.
func (q *reading) limit(p Page) int {
	switch {
	case p.Limit == 0:
		return DefaultLimit
	case p.Limit < 0 || p.Limit > MaxLimit:
		q.fail(&InvalidError{"limit", "it is from 1 to 1000"})
	}
	return p.Limit
}

// order is the direction of a list that goes by time.
func (p Page) order() string {
	if p.Ascending {
		return " ASC"
	}
	return " DESC"
}
