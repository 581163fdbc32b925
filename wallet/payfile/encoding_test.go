package payfile

import (
	"strings"
	"testing"
)

func TestCSVIsReadInTheNamedEncodingAndNeverInAGuessedOne(t *testing.T) {
	const header = "to,amount,asset,reference\n"
	row := func(reference string) string { return "Alice,1,EUR," + reference + "\n" }
	for _, c := range []struct{ encoding, text, want string }{
		{"", header + row("Zürich"), "pays Alice 100 EUR Zürich"},
		{"", header + row("Z\xfcrich"), "line 2 has invalid bytes"},
		{"utf-8", header + row("Z\xfcrich"), "line 2 has invalid bytes"},
		{"windows-1252", header + row("Z\xfcrich \x80"), "pays Alice 100 EUR Zürich €"},
		{"macintosh", header + row("Z\x9frich"), "pays Alice 100 EUR Zürich"},
		{"Windows-1250", header + row("SP\xd3\xa3KA") + row("\xa3\xf3d\x9f"), "pays Alice 100 EUR SPÓŁKA, Alice 100 EUR Łódź"},
		{"utf-16le", strings.Join(strings.Split(header+row("A-1"), ""), "\x00") + "\x00", "pays Alice 100 EUR A-1"},
		{"windows-1252", header + row("A-1"), "pays Alice 100 EUR A-1"},
		{"windows-1252", "\ufeff" + header + row("Zürich"), "pays Alice 100 EUR Zürich"},
		{"windows-1252", version03, paysBoth},

		// A job that always passes the flag must not garble a file that was saved again, or appended to, in UTF-8.
		{"windows-1252", header + row("Zürich"), "line 2 is UTF-8"},
		{"windows-1251", header + row("счёт"), "line 2 is UTF-8"},
		{"windows-1252", header + row("Gen\xe8ve") + row("Zürich"), "line 3 is UTF-8"},
		{"windows-1252", header + row("Z\x81rich"), "lost in a conversion"},
	} {
		o := options(t)
		if c.encoding != "" {
			if err := o.Encoding.Set(c.encoding); err != nil {
				t.Fatal(err)
			}
		}
		expect(t, c.text, o, c.want)
	}
}

func TestUnknownEncodingIsRejected(t *testing.T) {
	for _, name := range []string{"", "ansi", "utf-7"} {
		if err := new(Encoding).Set(name); err == nil {
			t.Errorf("%q was accepted", name)
		}
	}
}
