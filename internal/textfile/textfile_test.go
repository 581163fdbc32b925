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

func TestDecodeAcceptsUTF8AndUTF16WithOrWithoutBOM(t *testing.T) {
	for _, text := range []string{"", "a", "moniker = \"Zürich 🏦\"\r\n", "{\"a\": 1}\n", " grün "} {
		for how, saved := range map[string][]byte{
			"UTF-8": []byte(text), "UTF-8 with a mark": []byte("\ufeff" + text),
			"UTF-16LE with a mark": wide("\ufeff"+text, true), "UTF-16BE with a mark": wide("\ufeff"+text, false),
			"UTF-16LE": wide(text, true), "UTF-16BE": wide(text, false),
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
		"UTF-16 cut":    {wide("\ufeffsecret", true)[:11], "UTF-16"},
		"UTF-32":        {[]byte("\xff\xfe\x00\x00s\x00\x00\x00"), "UTF-16"},
		"half a pair":   {[]byte("\xff\xfe\x3c\xd8"), "UTF-16"},
	} {
		got, err := Decode(c.text)
		if !errors.Is(err, ErrEncoding) || !strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), "secret") || got != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
		if got := Plain(c.text); !bytes.Equal(got, c.text) {
			t.Errorf("%s: %q, want it as it was", name, got)
		}
	}
}
