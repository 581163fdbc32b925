package jsonfile

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/tallystick/tallystick/internal/textfile"
)

const whitespace = " \t\r\n"

// CheckSyntax returns an *Error unless data is exactly one JSON value.
func CheckSyntax(data []byte) error {
	if json.Valid(data) {
		return nil
	}
	end := len(bytes.TrimRight(data, whitespace))
	if end == 0 {
		return &Error{Line: 1, Err: errors.New("expected JSON, but the input is empty")}
	}
	// The appended zero byte is never valid JSON, so truncated input fails exactly at that byte.
	syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(append(data[:end:end], 0), new(json.RawMessage)))
	if !ok || int(syntax.Offset) > end {
		return &Error{Line: lineAt(data, end), Err: errors.New("unexpected end of JSON input")}
	}
	// The offset follows the last byte of the invalid character.
	_, size := utf8.DecodeLastRune(data[:syntax.Offset])
	at := int(syntax.Offset) - size
	column := 1 + utf8.RuneCount(data[bytes.LastIndexByte(data[:at], '\n')+1:at])
	return &Error{Line: lineAt(data, at), Err: fmt.Errorf("%s (column %d)", syntaxProblem(data, at, syntax.Error()), column)}
}

// syntaxProblem describes the invalid byte at an offset. Unlike the library's message, it does
// not quote the byte.
func syntaxProblem(data []byte, at int, library string) string {
	if cause := textfile.Typographic(data, at); cause != "" {
		return cause
	}
	switch c := data[at]; {
	case c == 0:
		return "found a zero byte, so " + textfile.ZeroBytesCause
	case c == '/' || c == '#':
		return "JSON does not allow comments"
	case (c == '}' || c == ']') && bytes.HasSuffix(bytes.TrimRight(data[:at], whitespace), []byte(",")):
		return "JSON does not allow a comma before a closing bracket"
	case strings.Contains(library, "after top-level value"):
		return "unexpected data after the JSON value"
	case strings.Contains(library, "escape"):
		return `invalid escape sequence: write a backslash as \\`
	case strings.Contains(library, "in string"):
		return "a string is not closed, or contains a control character"
	case c == '\'', strings.Contains(library, "object key string"):
		return "field names and strings need double quotes"
	case strings.Contains(library, "key:value pair"), strings.Contains(library, "array element"):
		return "expected a comma or a closing bracket"
	}
	return "invalid JSON syntax"
}

// checkUnicode rejects the parts of valid JSON that encoding/json would replace with U+FFFD.
func checkUnicode(data []byte) error {
	repeatedNames := jsontext.AllowDuplicateNames(true) // the schema's check names them
	if jsontext.Value(data).IsValid(repeatedNames) {
		return nil
	}
	_, err := jsontext.NewDecoder(bytes.NewBuffer(data), repeatedNames).ReadValue()
	at := int(err.(*jsontext.SyntacticError).ByteOffset)
	if data[at] == '\\' {
		return &Error{Line: lineAt(data, at), Err: errors.New(`a \u escape is half of a surrogate pair`)}
	}
	return &Error{Line: lineAt(data, at), Err: errors.New("the JSON text is not UTF-8")}
}
