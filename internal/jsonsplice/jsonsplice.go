// Package jsonsplice writes JSON that has one very long string, without holding the encoding of that string in memory.
package jsonsplice

import (
	"bytes"
	"encoding/json"
	"io"
	"iter"
	"unicode/utf8"
)

// Write writes compact JSON, and inserts value into the first field with the given name whose value is an empty string.
// It escapes value as json.Marshal does. If text has no such field, Write writes it unchanged.
func Write(w io.Writer, text []byte, field, value string) error {
	empty := `"` + field + `":""`
	if at := bytes.Index(text, []byte(empty)); at >= 0 {
		closingQuote := at + len(empty) - 1
		if _, err := w.Write(text[:closingQuote]); err != nil {
			return err
		}
		for part := range EscapedParts(value) {
			if _, err := w.Write(part); err != nil {
				return err
			}
		}
		text = text[closingQuote:]
	}
	_, err := w.Write(text)
	return err
}

// EscapedParts yields the output of json.Marshal for a string in small parts, without its quotes.
func EscapedParts(s string) iter.Seq[[]byte] {
	const partBytes = 8 << 10
	return func(yield func([]byte) bool) {
		for rest := s; rest != ""; {
			n := min(partBytes, len(rest))
			for n < len(rest) && !utf8.RuneStart(rest[n]) {
				n++
			}
			quoted, _ := json.Marshal(rest[:n]) // a string cannot fail
			if !yield(quoted[1 : len(quoted)-1]) {
				return
			}
			rest = rest[n:]
		}
	}
}
