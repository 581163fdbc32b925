package ledger

import (
	"strings"
	"unicode/utf8"
)

// Text fields are shown to people who base decisions on them, and are written to files
// and terminals. They therefore must not contain control characters, or characters that
// change how other text is displayed. The ranges are hard-coded because the Unicode
// tables change between Go versions, and consensus rules must not.

// hidden reports whether r is forbidden in text fields: the C0, DEL and C1 control
// characters, the line and paragraph separators, and the bidirectional controls.
func hidden(r rune) bool {
	switch {
	case r < 0x20, r >= 0x7f && r <= 0x9f:
		return true
	case r >= 0x2028 && r <= 0x202e, r >= 0x2066 && r <= 0x2069:
		return true
	}
	return false
}

// blank reports whether r is one of the whitespace characters allowed in text fields.
func blank(r rune) bool {
	switch r {
	case ' ', 0xa0, 0x1680, 0x202f, 0x205f, 0x3000:
		return true
	}
	return r >= 0x2000 && r <= 0x200a
}

// validText reports whether s is valid UTF-8 without any character that is forbidden in text fields.
func validText(s string) bool { return validLines(s, false) }

// validMemo is like validText, but also accepts line feeds.
func validMemo(s string) bool { return validLines(s, true) }

func validLines(s string, many bool) bool {
	for _, r := range s {
		if hidden(r) && (r != '\n' || !many) {
			return false
		}
	}
	return utf8.ValidString(s)
}

// validName is like validText, but requires at least one non-whitespace character.
func validName(s string) bool { return strings.TrimFunc(s, blank) != "" && validText(s) }
