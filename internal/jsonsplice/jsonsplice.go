// Package jsonsplice writes JSON that has one very long string, without holding the encoding of that string in memory.
package jsonsplice

import (
	"bytes"
	"encoding/json"
	"io"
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
		if err := writeEscaped(w, value); err != nil {
			return err
		}
		text = text[closingQuote:]
	}
	_, err := w.Write(text)
	return err
}

// writeEscaped writes a JSON string without its quotes.
func writeEscaped(w io.Writer, s string) error {
	const partBytes = 8 << 10
	for s != "" {
		n := min(partBytes, len(s))
		for n < len(s) && !utf8.RuneStart(s[n]) {
			n++
		}
		quoted, err := json.Marshal(s[:n])
		if err != nil {
			return err
		}
		if _, err := w.Write(quoted[1 : len(quoted)-1]); err != nil {
			return err
		}
		s = s[n:]
	}
	return nil
}
