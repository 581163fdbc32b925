// Package textfile reads files up to a size limit, and decodes text that people typed, pasted or saved: settings,
// JSON, keys and secrets.
//
// Windows editors add a byte-order mark, and PowerShell's > operator writes UTF-16. Users cannot see these
// differences, so the package converts both forms to plain UTF-8. Other encodings are rejected, because reading
// them as UTF-8 would silently change the text.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	utf16 "golang.org/x/text/encoding/unicode"
)

// ErrEncoding reports that the input is neither UTF-8 nor UTF-16.
var ErrEncoding = errors.New("the text is not valid UTF-8: save it again as UTF-8")

var mark = []byte("\ufeff")

// Decode converts text to UTF-8 without a byte-order mark. The result may alias text. The error
// wraps ErrEncoding and never quotes the input.
func Decode(text []byte) ([]byte, error) {
	if order, wide := inUTF16(text); wide {
		decoded, err := utf16.UTF16(order, utf16.UseBOM).NewDecoder().Bytes(text)
		if err != nil || bytes.ContainsAny(decoded, "\x00\ufffd") {
			return nil, fmt.Errorf("%w (it starts like UTF-16 but cannot be decoded)", ErrEncoding)
		}
		return decoded, nil
	}
	text = bytes.TrimPrefix(text, mark)
	if utf8.Valid(text) {
		return text, nil
	}
	at := 0
	for r, size := utf8.DecodeRune(text); r != utf8.RuneError || size > 1; r, size = utf8.DecodeRune(text[at:]) {
		at += size
	}
	return nil, fmt.Errorf("%w (line %d has invalid bytes)", ErrEncoding, 1+bytes.Count(text[:at], []byte("\n")))
}

// Plain is like Decode, for ASCII formats such as PEM and key files. It returns undecodable text unchanged.
func Plain(text []byte) []byte {
	if decoded, err := Decode(text); err == nil {
		return decoded
	}
	return text
}

// Lines is like Plain, for text that people compare by hash. It also normalises line endings and
// ends the text with exactly one newline.
func Lines(text []byte) []byte {
	text = bytes.ReplaceAll(Plain(text), []byte("\r\n"), []byte("\n"))
	return append(bytes.TrimRight(text, "\n"), '\n')
}

// inUTF16 reports whether text is UTF-16, and its byte order. Without a byte-order mark, it
// assumes that the text starts with ASCII and looks for alternating zero bytes, which are
// very unlikely even in a random secret.
func inUTF16(text []byte) (order utf16.Endianness, is bool) {
	const enough = 8
	head := text[:min(len(text), enough)]
	switch {
	case bytes.HasPrefix(head, []byte{0xff, 0xfe}):
		return utf16.LittleEndian, true
	case bytes.HasPrefix(head, []byte{0xfe, 0xff}):
		return utf16.BigEndian, true
	case len(head) < 2:
		return order, false
	}
	zeroFirst := head[0] == 0
	for i, b := range head {
		if (b == 0) != (zeroFirst == (i%2 == 0)) {
			return order, false
		}
	}
	return utf16.Endianness(!zeroFirst), true // little-endian is true
}

// Secret is Decode, but also trims the whitespace and invisible characters that are often copied
// from a web page along with a secret.
func Secret(text []byte) ([]byte, error) {
	text, err := Decode(text)
	return bytes.TrimFunc(text, func(r rune) bool {
		return unicode.IsSpace(r) || strings.ContainsRune("\u200b\u200e\u200f\u2060\ufeff", r)
	}), err
}
