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
	"golang.org/x/text/transform"
)

// ErrEncoding reports that the input is neither UTF-8 nor UTF-16 with a byte-order mark.
var ErrEncoding = errors.New("the text is not valid UTF-8: save it again as UTF-8")

// ZeroBytesCause explains zero bytes in a file that should be text.
const ZeroBytesCause = "the file is damaged, or in UTF-16 without a byte-order mark: " +
	"convert it into a new file, with `iconv -f UTF-16BE -t UTF-8 old > new` if its first byte is zero, " +
	"and otherwise with `iconv -f UTF-16LE -t UTF-8 old > new`"

// CheckNoZeroBytes names each file that has zero bytes after decoding. It skips files that it cannot read.
func CheckNoZeroBytes(paths ...string) error {
	var problems []error
	for _, path := range paths {
		if text, _, err := ReadRegular(path, MaxBytes); err == nil && bytes.IndexByte(Plain(text), 0) >= 0 {
			problems = append(problems, fmt.Errorf("%s has zero bytes, so %s", path, ZeroBytesCause))
		}
	}
	return errors.Join(problems...)
}

// Decode converts UTF-8, or UTF-16 with a byte-order mark, to UTF-8 without a mark. The result may alias text. The
// error wraps ErrEncoding, names the line, and never quotes the input.
func Decode(text []byte) ([]byte, error) {
	if utf8.Valid(text) && bytes.IndexByte(text, 0) < 0 { // a large file is not copied
		return bytes.TrimPrefix(text, []byte("\ufeff")), nil
	}
	decoded, _, err := transform.Bytes(utf16.BOMOverride(transform.Nop), text)
	if err != nil {
		return nil, fmt.Errorf("%w (%w)", ErrEncoding, err)
	}
	line := func(at int) int { return 1 + bytes.Count(decoded[:at], []byte("\n")) }
	if at := bytes.IndexByte(decoded, 0); at >= 0 {
		return nil, fmt.Errorf("%w (line %d has zero bytes, so %s)", ErrEncoding, line(at), ZeroBytesCause)
	}
	if at := bytes.IndexRune(decoded, utf8.RuneError); at >= 0 {
		return nil, fmt.Errorf("%w (line %d has invalid bytes)", ErrEncoding, line(at))
	}
	return decoded, nil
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

// Secret is Decode, but also trims the whitespace and invisible characters that are often copied
// from a web page along with a secret.
func Secret(text []byte) ([]byte, error) {
	text, err := Decode(text)
	return bytes.TrimFunc(text, func(r rune) bool {
		return unicode.IsSpace(r) || strings.ContainsRune("\u200b\u200e\u200f\u2060\ufeff", r)
	}), err
}
