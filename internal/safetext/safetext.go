// Package safetext makes untrusted text safe to print on a terminal.
package safetext

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// blanks are printable but invisible: the Hangul fillers and the empty Braille pattern.
var blanks = []rune{0x115f, 0x1160, 0x3164, 0xffa0, 0x2800}

// Escape replaces each character that is invisible, moves the cursor, or changes the colour, visibility or
// order of other text. The replacement is an escape such as \x1b. Line feeds are kept.
func Escape(text string) string {
	var b strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&b, `\x%02x`, text[0])
		case r != '\n' && (!strconv.IsPrint(r) || slices.Contains(blanks, r)):
			escaped := strconv.QuoteRuneToASCII(r)
			b.WriteString(escaped[1 : len(escaped)-1])
		default:
			b.WriteRune(r)
		}
		text = text[size:]
	}
	return b.String()
}

// Quote returns text escaped, quoted and on one line, so that it cannot be mistaken for
// the program's own output.
func Quote(text string) string { return Escape(strconv.Quote(text)) }
