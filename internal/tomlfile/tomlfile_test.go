package tomlfile

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/internal/fuzztest"
)

type keys struct {
	Key []struct {
		Name   string   `toml:"name"`
		Scopes []string `toml:"scopes"`
	} `toml:"key"`
}

func TestReadReportsTOMLErrorsWithLineAndColumn(t *testing.T) {
	for _, c := range []struct {
		text          string
		loose, strict string // expected error prefixes, or "" for success
	}{
		{"", "", ""},
		{"[[key]]\nname = \"a\"\nscopes = [\"b\"]", "", ""},
		{"[[key]]\nnames = \"a\"\n[key.more]\nx = 1", "",
			"line 2, column 1: unknown field: want name and scopes\n" +
				"line 3, column 2: unknown field: want name and scopes"},
		{
			"[[key]]\nname = 7",
			"line 2, column 8: key.name: the value is of the wrong type, integer",
			"line 2, column 8: key.name: the value is of the wrong type, integer",
		},
		{
			"[[key]]\nname = \"a\"\nname = \"b\"",
			"line 3, column 1: key name is already defined",
			"line 3, column 1: this key or table is already defined above",
		},
		{"[[key]", "line 1, column 6: expected ']]'", "line 1, column 6: expected ']]'"},
		{"[key]\nname = \"a\"", "", ""}, // a single table is decoded as a list with one element
		{"[[key]]\nname = 1e999", "line 2, column 8: unable to parse float", "line 2, column 8: unable to parse float"},
		{
			"[[key]]\r\nname = “a”",
			`line 2, column 8: found the typographic character '“' (U+201C)`,
			`line 2, column 8: found the typographic character '“' (U+201C)`,
		},
		{
			"[[key]]\nname\u00a0= \"a\"",
			`line 2, column 5: found the typographic character '\u00a0' (U+00A0)`,
			`line 2, column 5: found the typographic character '\u00a0' (U+00A0)`,
		},
		// The next two inputs caused a panic in version 2.2.4 of the TOML library.
		{"[[key.scopes]]", "line 1, column 3: cannot", "line 1, column 3: cannot"},
		{"[[key.more]]", "", "line 1, column 3: unknown field"},
	} {
		check := func(how, want string, err error) {
			if (err == nil) != (want == "") || err != nil && !strings.HasPrefix(err.Error(), want) {
				t.Errorf("%s, %q: got %v, want %q", how, c.text, err, want)
			}
		}
		check("loosely", c.loose, Read([]byte(c.text), new(keys)))
		check("strictly", c.strict, ReadStrictly([]byte(c.text), new(keys), "name and scopes"))
	}
}

// Errors must not quote keys or values from the input, because they may be secrets.
func TestStrictParsingErrorsDoNotQuoteTheInput(t *testing.T) {
	for _, text := range []string{
		"[[key]]\nsecret = 1\nsecret = 2", "[secret]\n[secret]", "a = {secret = 1, secret = 2}", "secret = 1\n[secret.secret]", "[secret]\n[[secret]]",
		"[[key]]\nname.secret = 1", "[[key]]\nname.secret.secret = 1", "[key.name.secret]",
		"[[key]]\nname = secret", "secret", "[secret", "[[key]]\nsecret = 1",
		"[[key]]\nscopes = {secret = 1}", "[[key]]\nscopes = [{secret = 1}]", "[[key]]\nscopes.secret = 1",
		"[[key.scopes.secret]]", "a.secret = 1\na.secret.secret = 2",
	} {
		if err := ReadStrictly([]byte(text), new(keys), "name and scopes"); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestStrictParsingReportsAtMostTwentyErrors(t *testing.T) {
	err := ReadStrictly([]byte("[[key]]\n"+strings.Repeat("[[key]]\nx = 1\n", 25)), new(keys), "name")
	if err == nil || strings.Count(err.Error(), "\n") != 20 || !strings.HasSuffix(err.Error(), "\nand 5 more") {
		t.Error(err)
	}
}

type breaks struct{}

func (breaks) Decode(any) error { panic("reflect: slice index out of range") }

func TestTOMLDecoderPanicIsReturnedAsAnError(t *testing.T) {
	err := decode(breaks{}, nil, new(keys), "")
	if err == nil || !strings.Contains(err.Error(), "invalid TOML: reflect: slice index") {
		t.Error(err)
	}
}

// FuzzRead decodes arbitrary input into a struct and a map. Read recovers from panics in the TOML library, but this
// test fails on them so that they can be reported upstream.
func FuzzRead(tf *testing.F) {
	f := fuzztest.New(tf)
	for _, text := range []string{"[[key]]\nname = 'a'\nscopes = ['b']", "[[key.scopes]]", "key = [{name = 'a'}]", "a.b = {c = [1979-05-27, inf]}"} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		told := func(err error) {
			if err != nil && (strings.TrimSpace(err.Error()) == "" || strings.HasPrefix(err.Error(), panicked)) {
				t.Errorf("%q", err)
			}
		}
		strictly, tree := ReadStrictly(text, new(keys), "name and scopes"), map[string]any{}
		told(strictly)
		loosely := Read(text, new(keys))
		told(loosely)
		if strictly == nil && loosely != nil {
			t.Errorf("read strictly, but else: %v", loosely)
		}
		told(Read(text, &tree))
	})
}
