package textfile

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Typographic says that the character at an offset of a text is one that word processors
// and web pages have in the place of a plain quote or space, which look the same and which
// TOML and JSON do not know. It is "" for any other.
func Typographic(text []byte, at int) string {
	if at < 0 || at >= len(text) {
		return ""
	}
	r, _ := utf8.DecodeRune(text[at:])
	plain := ""
	switch {
	case r <= unicode.MaxASCII:
		return ""
	case strings.ContainsRune("“”„‟«»", r):
		plain = `"`
	case strings.ContainsRune("‘’‚‛", r):
		plain = "'"
	case unicode.IsSpace(r), unicode.Is(unicode.Cf, r):
		plain = "a plain space, or nothing"
	default:
		return ""
	}
	return fmt.Sprintf("%q (%U) stands there, as word processors write it: put %s in its place", r, r, plain)
}
