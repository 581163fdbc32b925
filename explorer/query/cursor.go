package query

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"math"
	"strings"

	"github.com/tallystick/tallystick/ledger"
)

// A cursor is the base64url encoding of a letter that identifies the list, followed by the sort keys of the
// previous page's last row. Numbers take 8 bytes, and byte strings have a one-byte length prefix. A pinned
// cursor also starts with pinnedLetter and a height. Before all that come filterLetter and a digest of the list's
// filter and order.

const (
	pinnedLetter = '@'
	filterLetter = '#'
)

// maxCursor limits the length of cursors, which are untrusted input.
const maxCursor = 400

type cursor []byte

// newCursor returns a list's cursor for the given sort keys, each an int64 or a []byte.
func newCursor(list byte, keys ...any) cursor {
	c := cursor{list}
	for _, key := range keys {
		switch key := key.(type) {
		case int64:
			c = binary.BigEndian.AppendUint64(c, uint64(key))
		case []byte:
			c = append(append(c, byte(len(key))), key...)
		}
	}
	return c
}

func (c cursor) String() string { return base64.RawURLEncoding.EncodeToString(c) }

// pinnedTo returns a copy of the cursor that is pinned to the block at height.
func (c cursor) pinnedTo(height uint64) cursor {
	return append(newCursor(pinnedLetter, int64(height)), c...)
}

// splitPinned is the inverse of pinnedTo; ok is false if text is not a pinned cursor.
func splitPinned(text string) (height ledger.Height, plain string, ok bool) {
	c := parseCursor(pinnedLetter, text)
	height = ledger.Height(c.number())
	return height, cursor(c.rest).String(), !c.bad && len(c.rest) > 0
}

// PinnedHeight returns the block to which a list's cursor is pinned, or nil if it is not pinned or is invalid.
func PinnedHeight(text string) *ledger.Height {
	c := parseCursor(filterLetter, text)
	c.text() // the digest
	if height, _, ok := splitPinned(cursor(c.rest).String()); ok && !c.bad {
		return &height
	}
	return nil
}

// matchCursor checks that the page's cursor was issued for the same order and the same `filter`, which is everything
// else that selects the list's rows. It returns p with the digest removed from its cursor, and makes q.next add it.
//
// A cursor from release 0.8.0 or earlier has no digest, and is accepted with any filter.
func (q *reading) matchCursor(p Page, filter ...any) Page {
	q.filterDigest = digestOf(p.Ascending, filter)
	c := parseCursor(filterLetter, p.Cursor)
	digest := c.text()
	if c.bad || len(c.rest) == 0 {
		return p
	}
	if !bytes.Equal(digest, q.filterDigest) {
		q.fail(&InvalidError{"cursor", "belongs to a request with other filters or another order; " +
			"repeat those of the first page, with dates instead of a relative period if the day has changed"})
	}
	p.Cursor = cursor(c.rest).String()
	return p
}

// digestOf identifies an order and a filter. Clients store cursors, so the JSON of an existing filter must never
// change: give a new field the option omitzero.
func digestOf(ascending bool, filter []any) []byte {
	text, err := json.Marshal([]any{ascending, filter})
	if err != nil {
		panic("query: " + err.Error())
	}
	digest := sha256.Sum256(text)
	return digest[:8]
}

// cursorReader parses a cursor. After the first error, it returns zero values.
type cursorReader struct {
	rest []byte
	bad  bool
}

func parseCursor(list byte, text string) *cursorReader {
	if len(text) > maxCursor || strings.ContainsAny(text, "\r\n") { // the decoder would ignore newlines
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

// cursorReader.end returns an error if the cursor was malformed or has trailing bytes.
func (p *cursorReader) end() error {
	if p.bad || len(p.rest) > 0 {
		return &InvalidError{"cursor", "does not belong to this list; request the first page again, and continue with its next cursor"}
	}
	return nil
}

// limit validates and returns the page size.
func (q *reading) limit(p Page) int {
	switch {
	case p.Limit == 0:
		return DefaultLimit
	case p.Limit < 0 || p.Limit > MaxLimit:
		q.fail(&InvalidError{"limit", "must be from 1 to 1000"})
		return DefaultLimit // callers continue after an error
	}
	return p.Limit
}

// order returns the SQL sort direction.
func (p Page) order() string {
	if p.Ascending {
		return " ASC"
	}
	return " DESC"
}
