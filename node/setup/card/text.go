package card

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/tallystick/tallystick/internal/jsonfile"
)

// MaxBytes is the maximum size of an encoded card.
const MaxBytes = 8192

// Text encodes the card as indented JSON with a final newline.
func (c *Card) Text() []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	if err := e.Encode(c); err != nil {
		panic("card: write: " + err.Error()) // every field is encodable
	}
	return b.Bytes()
}

// Parse decodes a card and verifies its encoding, fields and three signatures. The error names the
// invalid field.
func Parse(data []byte) (*Card, error) {
	if len(data) > MaxBytes {
		return nil, fmt.Errorf("the file has %d bytes, but a card has at most %d", len(data), MaxBytes)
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
	if got, want := normalize(data), normalize(c.Text()); !bytes.Equal(got, want) {
		return nil, fmt.Errorf("the card is not in the canonical form that `tally member card` writes: %s", firstDifference(got, want))
	}
	if err := c.verify(); err != nil {
		return nil, err
	}
	return c, nil
}

// normalize removes the permitted variations from valid JSON: whitespace and the escaping of < > &.
func normalize(data []byte) []byte {
	var compact, escaped bytes.Buffer
	if err := json.Compact(&compact, data); err != nil {
		panic("card: compact: " + err.Error()) // the caller has already parsed it
	}
	json.HTMLEscape(&escaped, compact.Bytes())
	return escaped.Bytes()
}

// firstDifference quotes both texts around the first byte that differs.
func firstDifference(got, want []byte) string {
	const around = 24
	n := 0
	for n < len(got) && n < len(want) && got[n] == want[n] {
		n++
	}
	cut := func(b []byte) []byte { return b[max(0, n-around):min(len(b), n+around)] }
	return fmt.Sprintf("%q should be %q", cut(got), cut(want))
}
