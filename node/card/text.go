package card

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/tallystick/tallystick/config/jsonfile"
)

// MaxBytes bounds a card's text.
const MaxBytes = 8192

// Text is the card as it is handed on: indented JSON that ends with a newline.
func (c *Card) Text() []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	if err := e.Encode(c); err != nil {
		panic("card: write: " + err.Error()) // every field has a form in JSON
	}
	return b.Bytes()
}

// Parse reads a card and checks all that can be checked of it: its form, its
// fields and its three signatures. The error names the field that is wrong.
func Parse(data []byte) (*Card, error) {
	if len(data) > MaxBytes {
		return nil, fmt.Errorf("%d bytes: a card has at most %d", len(data), MaxBytes)
	}
	if err := jsonfile.CheckSyntax(data); err != nil {
		return nil, fmt.Errorf("%w: a card is the complete output of `tally member card`", err)
	}
	// Another version may have other fields, so the version is checked first.
	head := struct{ Version uint64 }{Version}
	if json.Unmarshal(data, &head) == nil && head.Version != Version {
		return nil, jsonfile.At(data, "version", fmt.Errorf("is %d, but this release supports version %d of cards", head.Version, Version))
	}
	c := new(Card)
	schema := jsonfile.SchemaOf(c)
	schema[schema.Index("roles")].Optional = false
	if err := jsonfile.UnmarshalStrict(data, schema, c); err != nil {
		return nil, err
	}
	if got, want := plain(data), plain(c.Text()); !bytes.Equal(got, want) {
		return nil, fmt.Errorf("it is not written as `tally member card` writes it: %s", firstDifference(got, want))
	}
	if err := c.verify(); err != nil {
		return nil, err
	}
	return c, nil
}

// plain is valid JSON without what encoders are free in: the space between the
// parts, and the escapes of < > & that encoding/json adds.
func plain(data []byte) []byte {
	var compact, escaped bytes.Buffer
	if err := json.Compact(&compact, data); err != nil {
		panic("card: compact: " + err.Error()) // it was decoded before
	}
	json.HTMLEscape(&escaped, compact.Bytes())
	return escaped.Bytes()
}

// firstDifference shows where a text leaves the form that it should have.
func firstDifference(got, want []byte) string {
	const around = 24
	n := 0
	for n < len(got) && n < len(want) && got[n] == want[n] {
		n++
	}
	cut := func(b []byte) []byte { return b[max(0, n-around):min(len(b), n+around)] }
	return fmt.Sprintf("%q should be %q", cut(got), cut(want))
}
