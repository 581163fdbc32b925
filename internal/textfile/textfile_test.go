package textfile

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"unicode/utf16"
)

// wide encodes text as UTF-16, the encoding of PowerShell's > operator. It does not add a byte-order mark.
func wide(text string, little bool) []byte {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		if little {
			b = append(b, byte(unit), byte(unit>>8))
		} else {
			b = append(b, byte(unit>>8), byte(unit))
		}
	}
	return b
}

func TestDecodeAcceptsUTF8AndMarkedUTF16(t *testing.T) {
	for _, text := range []string{"", "a", "moniker = \"Zürich 🏦\"\r\n", "{\"a\": 1}\n", " grün "} {
		for how, saved := range map[string][]byte{
			"UTF-8": []byte(text), "UTF-8 with a mark": []byte("\ufeff" + text),
			"UTF-16LE with a mark": wide("\ufeff"+text, true), "UTF-16BE with a mark": wide("\ufeff"+text, false),
		} {
			got, err := Decode(saved)
			if err != nil || string(got) != text {
				t.Errorf("%q in %s: %q, %v", text, how, got, err)
			}
			if got, err := Secret(saved); err != nil || string(got) != strings.TrimSpace(text) {
				t.Errorf("%q in %s, as a secret: %q, %v", text, how, got, err)
			}
		}
	}
}

func TestOnlySurroundingInvisibleCharactersAreTrimmedFromSecrets(t *testing.T) {
	for _, around := range []string{" ", "\u00a0", "\u200b", "\u2060\r\n", "\t\ufeff"} {
		if got, err := Secret([]byte(around + "a \u200bb" + around)); err != nil || string(got) != "a \u200bb" {
			t.Errorf("%+q: %+q, %v", around, got, err)
		}
	}
}

func TestDecodeRejectsTextThatIsNotUTF8OrUTF16(t *testing.T) {
	for name, c := range map[string]struct {
		text []byte
		says string
	}{
		"Latin-1":       {[]byte("a = 1\nname = \"Z\xfcrich\""), "line 2"},
		"half a letter": {[]byte("Z\xc3"), "line 1"},
		"UTF-16 cut":    {wide("\ufeffsecret", true)[:11], "line 1 has invalid bytes"},
		"UTF-16LE":      {wide("secret", true), "without a byte-order mark"},
		"UTF-16BE":      {wide("secret", false), "without a byte-order mark"},
		"UTF-32":        {[]byte("\xff\xfe\x00\x00s\x00\x00\x00"), "UTF-16"},
		"half a pair":   {[]byte("\xff\xfe\x3c\xd8"), "line 1 has invalid bytes"},
	} {
		got, err := Decode(c.text)
		if !errors.Is(err, ErrEncoding) || !strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), "secret") || got != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestPlainKeepsTextThatItCannotDecode(t *testing.T) {
	const text = "moniker = \"Zürich\"\n"
	for _, saved := range [][]byte{[]byte("\ufeff" + text), wide("\ufeff"+text, true)} {
		if got := Plain(saved); string(got) != text {
			t.Errorf("%q: %q", saved, got)
		}
	}
	for _, kept := range []string{"", "# Z\xfcrich", "name = \"\ufffd\"", "a\x00b\x00", "\x00\x00\x00\x00", "\xff\xfe\x3c\xd8"} {
		if got := Plain([]byte(kept)); !bytes.Equal(got, []byte(kept)) {
			t.Errorf("%q: %q, want it as it was", kept, got)
		}
	}
}
