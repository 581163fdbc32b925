package jsonfile

import (
	"bytes"
	"encoding/json"
	"iter"
)

// The functions in this file locate the parts of a JSON text without decoding
// them. They require UTF-8 input that json.Valid accepts, and yield subslices
// of it. Unlike encoding/json, they let the caller detect duplicate fields and match names exactly.

// Unquote returns the content of a JSON string. The result is a subslice of raw if nothing is escaped.
func Unquote(raw []byte) []byte {
	if bytes.IndexByte(raw, '\\') < 0 {
		return raw[1 : len(raw)-1]
	}
	var s string
	if err := json.Unmarshal(raw, &s); err != nil {
		return nil // cannot happen in valid JSON
	}
	return []byte(s)
}

// Members yields the keys and values of the object in raw. A key is as written, including the quotes.
func Members(raw []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		i := skip(raw, skipBlanks(raw, 0)+1)
		for i < len(raw) && raw[i] == '"' {
			keyEnd := stringEnd(raw, i)
			begin := skipBlanks(raw, skipBlanks(raw, keyEnd)+1) // after the colon
			end := valueEnd(raw, begin)
			if !yield(raw[i:keyEnd], raw[begin:end]) {
				return
			}
			i = skip(raw, end)
		}
	}
}

// Elements yields the elements of the array in raw.
func Elements(raw []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		i := skip(raw, skipBlanks(raw, 0)+1)
		for i < len(raw) && raw[i] != ']' {
			end := valueEnd(raw, i)
			if !yield(raw[i:end]) {
				return
			}
			i = skip(raw, end)
		}
	}
}

// Count returns the number of elements of the array in raw.
func Count(raw []byte) (n int) {
	for range Elements(raw) {
		n++
	}
	return n
}

// Offset returns the position in raw of a value that Members or Elements has yielded, at any depth.
func Offset(raw, value []byte) int { return cap(raw) - cap(value) }

func isBlank(c byte) bool { return c == ' ' || c == '\t' || c == '\n' || c == '\r' }

func skipBlanks(raw []byte, i int) int {
	for i < len(raw) && isBlank(raw[i]) {
		i++
	}
	return i
}

// skip skips white space and the commas between members.
func skip(raw []byte, i int) int {
	for i < len(raw) && (isBlank(raw[i]) || raw[i] == ',') {
		i++
	}
	return i
}

// stringEnd returns the offset just past the string that starts at i.
func stringEnd(raw []byte, i int) int {
	for {
		n := bytes.IndexByte(raw[i+1:], '"')
		if n < 0 {
			return len(raw)
		}
		i += 1 + n
		// The quote is escaped if it follows an odd number of backslashes.
		if backslashes := i - len(bytes.TrimRight(raw[:i], `\`)); backslashes%2 == 0 {
			return i + 1
		}
	}
}

// valueEnd returns the offset just past the value that starts at i.
func valueEnd(raw []byte, i int) int {
	if raw[i] == '"' {
		return stringEnd(raw, i)
	}
	depth := 0
	for i < len(raw) {
		switch c := raw[i]; {
		case c == '"':
			i = stringEnd(raw, i)
			continue
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			if depth == 0 {
				return i // the end of the container around a number or literal
			}
			if depth--; depth == 0 {
				return i + 1
			}
		case depth == 0 && (c == ',' || isBlank(c)):
			return i
		}
		i++
	}
	return len(raw)
}
