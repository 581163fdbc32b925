package textfile

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Typographic returns an explanation if the character at the given offset is a typographic quote or
// space, which word processors insert and TOML and JSON reject. Otherwise it returns "".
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
	return fmt.Sprintf("found the typographic character %q (%U): replace it with %s", r, r, plain)
}
