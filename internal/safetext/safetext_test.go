package safetext

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/tallystick/tallystick/internal/fuzztest"
)

func FuzzEscape(tf *testing.F) {
	f := fuzztest.New(tf)
	for _, text := range []string{
		"a\x1b[1A\r\a\b",
		"a\u009b2K",
		"a\u202e1\u202c\u2066\u2069\u2028",
		"a\u200b\ufeff\u2060\u00ad",
		"a\U000e0041",
		"a\u3164\u115f\u2800",
		"a\xff\xfe",
		"a\"\nb",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		shown := Escape(text)
		if !utf8.ValidString(shown) || strings.Count(shown, "\n") != strings.Count(text, "\n") || Escape(shown) != shown {
			t.Errorf("%q shows as %q", text, shown)
		}
		for _, r := range shown {
			if r != '\n' && (r < 0x20 || !isShown(r)) {
				t.Errorf("%q lets %q through", text, r)
			}
		}
		if strings.Contains(Quote(text), "\n") {
			t.Errorf("%q has lines in quotes", text)
		}
	})
}

// Ordinary text in any script is unchanged.
func TestEscapeLeavesOrdinaryTextUnchanged(t *testing.T) {
	for _, text := range []string{"", "Rechnung für März, 12 €", "請求書", "חשבונית", "فاتورة", "счёт №7", "a\nb\n", "emoji 🙂"} {
		if got := Escape(text); got != text {
			t.Errorf("%q becomes %q", text, got)
		}
	}
}

// isShown lists Unicode ranges explicitly, so that it is independent of the code under test.
func isShown(r rune) bool {
	hidden := [][2]rune{{0x7f, 0x9f}, {0xad, 0xad}, {0x115f, 0x1160}, {0x200b, 0x200f}, {0x2028, 0x202e}, {0x2060, 0x206f},
		{0x2800, 0x2800}, {0x3164, 0x3164}, {0xfeff, 0xfeff}, {0xffa0, 0xffa0}, {0xe0000, 0xe007f}}
	return !slices.ContainsFunc(hidden, func(p [2]rune) bool { return r >= p[0] && r <= p[1] })
}
