package jsonfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"iter"
	"strconv"
	"strings"
)

// Error is a problem at a position in a JSON document.
type Error struct {
	Line int    // from 1; 0 omits the line from the message
	Path string // such as transfer.legs[0].amount; empty for the whole document
	Err  error
}

func (e *Error) Error() string {
	message := e.Err.Error()
	if e.Path != "" {
		message = clip(e.Path) + ": " + message
	}
	if e.Line > 0 {
		message = fmt.Sprintf("line %d: %s", e.Line, message)
	}
	return message
}

func (e *Error) Unwrap() error { return e.Err }

// At reports err as an error in the JSON value that path selects in data. If err is an *Error from decoding that
// value separately, its line and path become relative to data.
func At(data []byte, path string, err error) error { return nest(Line(data, path), path, err) }

// nest reports err as an error in the JSON value with the given path and starting line.
func nest(line int, path string, err error) error {
	inner, ok := err.(*Error)
	if !ok {
		return &Error{line, path, err}
	}
	if line > 0 && inner.Line > 0 {
		line += inner.Line - 1
	}
	return &Error{line, join(path, inner.Path), inner.Err}
}

// Line returns the line on which the value at path starts, or 0 if there is no such value.
func Line(data []byte, path string) int {
	for c := range children(data) {
		switch rest, ok := strings.CutPrefix(path, c.name); {
		case ok && rest == "":
			return lineAt(data, c.offset)
		case ok && c.name != "" && (rest[0] == '.' || rest[0] == '['):
			if line := Line(c.data, strings.TrimPrefix(rest, ".")); line > 0 {
				return lineAt(data, c.offset) + line - 1
			}
		}
	}
	return 0
}

// child is a field of an object or an item of an array.
type child struct {
	name   string // the key, or [index]
	isItem bool
	data   json.RawMessage
	offset int // position of data within the parent value
}

// children yields the values directly inside a JSON value, in document order.
func children(data []byte) iter.Seq[child] {
	return func(yield func(child) bool) {
		if !json.Valid(data) {
			return
		}
		switch data[skipBlanks(data, 0)] {
		case '{':
			for key, value := range Members(data) {
				if !yield(child{string(Unquote(key)), false, value, Offset(data, value)}) {
					return
				}
			}
		case '[':
			i := 0
			for value := range Elements(data) {
				if !yield(child{index(i), true, value, Offset(data, value)}) {
					return
				}
				i++
			}
		}
	}
}

func index(i int) string { return "[" + strconv.Itoa(i) + "]" }

func join(parts ...string) string {
	var path strings.Builder
	for _, part := range parts {
		if path.Len() > 0 && part != "" && part[0] != '[' {
			path.WriteByte('.')
		}
		path.WriteString(part)
	}
	return path.String()
}

func lineAt(data []byte, offset int) int { return 1 + bytes.Count(data[:offset], []byte("\n")) }

// clip shortens input that is quoted in an error message.
func clip(text string) string {
	const maxBytes = 80
	if len(text) <= maxBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxBytes], "") + "…"
}
