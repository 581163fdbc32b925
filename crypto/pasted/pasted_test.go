package pasted

import (
	"errors"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
)

const (
	address = "0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266"
	other   = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
	hash    = "0x5f3c0a1be1a4c7ee3f0d1cf3f43a21e86a2b5ddd9b4a2a7f4a1bb1f2f6c6a0d1"
)

func TestAddressesAndHashesAreExtractedFromPastedText(t *testing.T) {
	for _, form := range []string{
		"%", " %\r\n", "%,", "%;", "%.", "<%>", `"%"`, "'%'", "“%”", "«%»", "`%`", "(%)", "\ufeff%", "\u200b%\u00a0", "\u2066%\u2069",
		"https://explorer.example/x/%", "https://explorer.example/x/%?tab=1#%", "<https://explorer.example/%/>,", "ethereum:%@1", "ethereum:pay-%",
	} {
		for _, prefix := range []string{"0x", "0X"} {
			as := func(s string) string { return strings.ReplaceAll(form, "%", prefix+s[2:]) }
			if a, err := Address(as(address)); err != nil || a.String() != address {
				t.Errorf("%q: %v, %v", as(address), a, err)
			}
			if h, err := Hash(as(hash)); err != nil || h.String() != hash {
				t.Errorf("%q: %v, %v", as(hash), h, err)
			}
		}
	}
}

func TestInvalidPastedTextIsRejected(t *testing.T) {
	for _, c := range []struct {
		text string
		want error
		says string
	}{
		{"0xf39F…2266", ErrShort, "easy to forge"},
		{"0xf39F...2266", ErrShort, "full value"},
		{`"0xf39f…"`, ErrShort, ""},
		{"0x…2266", ErrShort, ""},
		{strings.Replace(address, "3", "３", 1), crypto.ErrHex, `'３' (U+FF13) is a full-width character, type '3'`},
		{"０" + address[1:], crypto.ErrHex, `'０' (U+FF10) is a full-width character, type '0'`},
		{strings.Replace(address, "a", "а", 1), crypto.ErrHex, `'а' (U+0430), character 12`},
		{strings.Replace(address, "0", "O", 2), crypto.ErrPrefix, ""},
		{address[:40] + "O6", crypto.ErrHex, `'O' (U+004F), character 41`},
		{address[:20] + " " + address[20:], crypto.ErrHex, `' ' (U+0020), character 21`},
		{address[:41], crypto.ErrLength, ""},
		{address[2:], crypto.ErrPrefix, ""},
		{strings.Replace(address, "F", "f", 1), crypto.ErrChecksum, ""},
		{"https://explorer.example/address/" + strings.Replace(address, "F", "f", 1), crypto.ErrChecksum, ""},
		{"ethereum:" + address + "/transfer?address=" + other, crypto.ErrPrefix, ""}, // ambiguous: two addresses
		{hash, crypto.ErrLength, ""},
		{"", crypto.ErrPrefix, ""},
	} {
		if a, err := Address(c.text); !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.says) || !a.IsZero() {
			t.Errorf("%q: %v, %v; want %v with %q", c.text, a, err, c.want, c.says)
		}
	}
}

// If a private key is pasted instead of an address, the error must not quote it, even if the key is truncated or
// mistyped.
func TestErrorsDoNotEchoAPastedPrivateKey(t *testing.T) {
	digits := strings.Repeat("0b", 31) + "0c"
	for _, text := range []string{
		"0x" + digits, digits, "0X" + digits, " " + digits + ",", "0x" + digits[1:],
		"0x" + digits[:20] + "O" + digits[21:], digits[:32] + " " + digits[32:], "0x" + digits + "…",
	} {
		_, notAddress := Address(text)
		_, notHash := Hash("z" + text)
		for _, err := range []error{notAddress, notHash} {
			if err == nil || strings.Contains(err.Error(), "0b0b") || !strings.Contains(err.Error(), "the length of a hash or a private key") {
				t.Errorf("%q: %v", text, err)
			}
		}
	}
}

// Find extracts a single address or hash from a search query, and reports false for other text.
func TestFindExtractsASingleAddressOrHash(t *testing.T) {
	for text, want := range map[string]string{
		"https://explorer.example/tx/" + hash: hash,
		address + ",":                         address,
		" Café 7, ":                           "",
		"EUR":                                 "",
		"0x12":                                "",
		address + " " + other:                 "",
	} {
		found, ok := Find(text)
		if ok != (want != "") || ok && found != want {
			t.Errorf("%q: %q, %v", text, found, ok)
		}
	}
}
