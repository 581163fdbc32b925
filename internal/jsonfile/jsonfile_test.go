package jsonfile

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/internal/fuzztest"
)

type symbol string

func (s *symbol) UnmarshalText(text []byte) error {
	if *s = symbol(text); len(text) != 3 {
		return errors.New("not a symbol")
	}
	return nil
}

// limits is a test type with a custom UnmarshalJSON method, like a transaction body.
type limits struct {
	Max int `json:"max"`
}

func (l *limits) UnmarshalJSON(data []byte) error {
	type plain limits
	return UnmarshalStrict(data, Required("max"), (*plain)(l))
}

type document struct {
	Name   string `json:"name,omitempty"`
	Assets []struct {
		Symbol   symbol `json:"symbol"`
		Decimals uint8  `json:"decimals"`
	} `json:"assets"`
	Limits *limits `json:"limits"`
}

const valid = `{"name": "a\\ud800\ud83d\ude00",
"assets": [{"symbol": "EUR", "decimals": 2},
  {"symbol": "XAU",
   "decimals": 3}],
"limits": {
  "max": 7}}
`

func decodeStrict(text string) error {
	var d document
	return UnmarshalStrict([]byte(text), SchemaOf(d), &d)
}

func TestJSONErrorsIncludeTheLineNumberAndFieldName(t *testing.T) {
	if err := errors.Join(decodeStrict(valid), decodeStrict(`{"assets": null}`)); err != nil {
		t.Fatal(err)
	}
	for _, c := range [][3]string{
		{`3}`, `"3"}`, `line 4: assets[1].decimals: expected a whole number from 0 to 255, found a string`},
		{`3}`, `256}`, `line 4: assets[1].decimals: expected a whole number from 0 to 255, found 256`},
		{`3}`, `{"a": 1}}`, `line 4: assets[1].decimals: expected a whole number from 0 to 255, found an object`},
		{`3}`, `null}`, `line 4: assets[1].decimals: the value is null`},
		{`3}`, `3}, null`, `line 4: assets[2]: the value is null`},
		{`3}`, `3, "decimal\u0073": 4}`, `line 4: assets[1]: field "decimals" is given twice`},
		{`3}`, `3, "Decimals": 4}`, `line 4: assets[1]: unknown field "Decimals" (names are case-sensitive: write "decimals")`},
		{`3}`, `3, "cap": 4}`, `line 4: assets[1]: unknown field "cap" (known fields: symbol, decimals)`},
		{`"symbol": "XAU",`, ``, `line 3: assets[1]: field "symbol" is missing`},
		{`"XAU"`, `"GOLD"`, `line 3: assets[1].symbol: not a symbol`},
		{`"XAU"`, `5`, `line 3: assets[1].symbol: expected a string in double quotes, found a number`},
		{`7`, `true`, `line 6: limits.max: expected a whole number, found a boolean`},
		{`7`, `7, "max": 8`, `line 6: limits: field "max" is given twice`},
		{`3}`, `3,}`, `line 4: JSON does not allow a comma before a closing bracket (column 18)`},
		{`3}`, "3\x00}", `line 4: found a zero byte, so the file is damaged, or in UTF-16`},
		{`3}`, `3 // grams`, `line 4: JSON does not allow comments`},
		{`"XAU",`, `"XAU"`, `line 4: expected a comma`},
		{`"XAU"`, `'XAU'`, `line 3: field names and strings need double quotes`},
		{`"XAU"`, `"XAU`, `line 3: a string is not closed`},
		{`"XAU"`, `“XAU”`, `line 3: found the typographic character '“' (U+201C)`},
		{`"XAU"`, `‘XAU’`, `line 3: found the typographic character '‘' (U+2018)`},
		{`"XAU"`, "\u00a0\"XAU\"", `line 3: found the typographic character '\u00a0' (U+00A0)`},
		{`7}}`, "7}}\u200b", `line 6: found the typographic character '\u200b' (U+200B)`},
		{`"XAU"`, `ä`, `line 3: invalid JSON syntax`},
		{`XAU`, `X\AU`, `line 3: invalid escape`},
		{`XAU`, "X\xe4U", `line 3: the JSON text is not UTF-8`},
		{`XAU`, `\ud83d`, `line 3: a \u escape is half`},
		{`7}}`, `7}`, `line 6: unexpected end`},
		{`7}}`, `7}}}`, `line 6: unexpected data after the JSON value`},
		{valid, "\n[]", `line 2: expected an object, found an array`},
		{valid, " ", `line 1: expected JSON, but the input is empty`},
	} {
		if err := decodeStrict(strings.Replace(valid, c[0], c[1], 1)); err == nil || !strings.HasPrefix(err.Error(), c[2]) {
			t.Errorf("%s: got %v, want %s", c[1], err, c[2])
		}
	}
}

func TestInvalidBase64IsNotReportedAsAWrongType(t *testing.T) {
	var v struct{ Keys [][]byte }
	const want = "line 1: keys[1]: expected a string in base64"
	if err := Unmarshal([]byte(`{"keys": ["AAAA", "A!"]}`), &v); err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestLineNumberOfAJSONFieldIsFoundFromItsPath(t *testing.T) {
	for path, want := range map[string]int{"name": 1, "assets[1]": 3, "assets[1].decimals": 4, "limits.max": 6, "assets[2]": 0, "names": 0} {
		if got := Line([]byte(valid), path); got != want {
			t.Errorf("%s: line %d, want %d", path, got, want)
		}
	}
}

// FuzzUnmarshal checks that Unmarshal accepts the same inputs as encoding/json, and that every error has a valid line
// number.
func FuzzUnmarshal(tf *testing.F) {
	f := fuzztest.New(tf)
	f.Add(valid)
	f.Add(`{"NAME": null, "name": "", "other": [{}], "assets": [{}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		lenient := Unmarshal([]byte(text), new(document))
		if want := json.Unmarshal([]byte(text), new(document)); (lenient == nil) != (want == nil) {
			t.Fatalf("got %v, encoding/json gives %v", lenient, want)
		}
		for _, err := range []error{lenient, decodeStrict(text)} {
			if e, ok := err.(*Error); err != nil && (!ok || e.Line < 1 || e.Line > 1+strings.Count(text, "\n")) {
				t.Fatalf("no valid line in %v", err)
			}
		}
	})
}
