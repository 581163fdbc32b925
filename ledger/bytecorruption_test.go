package ledger_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// byteCorruptions returns corruptions of the raw encoding, rather than of individual fields.
func byteCorruptions(raw []byte) map[string]struct {
	raw  []byte
	want ledger.Code
} {
	type c = struct {
		raw  []byte
		want ledger.Code
	}
	retyped := func(b byte) []byte { r := bytes.Clone(raw); r[0] = b; return r }
	head := int(raw[1]) - 0xf7 // size of the length field of a long RLP list
	padded := slices.Concat([]byte{0x54, raw[1] + 1, 0}, raw[2:])
	return map[string]c{
		"empty":                     {nil, ledger.CodeMalformed},
		"the type alone":            {raw[:1], ledger.CodeMalformed},
		"cut by one":                {raw[:len(raw)-1], ledger.CodeMalformed},
		"cut in the head":           {raw[:1+head], ledger.CodeMalformed},
		"one byte more":             {append(bytes.Clone(raw), 0), ledger.CodeMalformed},
		"twice":                     {append(bytes.Clone(raw), raw...), ledger.CodeMalformed},
		"length of length too long": {padded, ledger.CodeMalformed},
		"wrapped in a string":       {append([]byte{0x54, 0xb8, byte(len(raw) - 1)}, raw[1:]...), ledger.CodeMalformed},
		"without its type":          {raw[1:], ledger.CodeMalformed},
		"type 0x00":                 {retyped(0x00), ledger.CodeUnsupportedType},
		"type 0x01":                 {retyped(0x01), ledger.CodeUnsupportedType},
		"type 0x02":                 {retyped(0x02), ledger.CodeMalformed},
		"type 0x03":                 {retyped(0x03), ledger.CodeUnsupportedType},
		"type 0x04":                 {retyped(0x04), ledger.CodeUnsupportedType},
		"type 0x53":                 {retyped(0x53), ledger.CodeUnsupportedType},
		"type 0x7f":                 {retyped(0x7f), ledger.CodeUnsupportedType},
		"type 0x80":                 {retyped(0x80), ledger.CodeMalformed},
		"type 0xbf":                 {retyped(0xbf), ledger.CodeMalformed},
		"type 0xc0":                 {retyped(0xc0), ledger.CodeMalformed},
		"type 0xff":                 {retyped(0xff), ledger.CodeMalformed},
		"too long":                  {append(bytes.Clone(raw), make([]byte, ledger.MaxTxBytes)...), ledger.CodeTooLarge},
		"zeros of the limit":        {make([]byte, ledger.MaxTxBytes), ledger.CodeUnsupportedType},
		"list of zeros":             {append([]byte{0x54}, longList(ledger.MaxTxBytes-5)...), ledger.CodeMalformed},
	}
}

// longList is an RLP list of n small items.
func longList(n int) []byte {
	return append([]byte{0xfa, byte(n >> 16), byte(n >> 8), byte(n)}, make([]byte, n)...)
}

func TestCorruptTransactionEncodingsAreRejected(t *testing.T) {
	c, fields := valid(t)
	raw := envelope(t, fields)
	for name, one := range byteCorruptions(raw) {
		if got := verdict(t, c, one.raw); got != one.want {
			t.Errorf("%s: %s, want %s", name, got, one.want)
		}
	}
	if got := verdict(t, c, raw); got != ledger.Applied {
		t.Fatalf("the valid transaction is %s", got)
	}
}

// A transaction with one flipped bit must neither be applied nor spend the nonce.
func TestAnyFlippedBitInvalidatesATransaction(t *testing.T) {
	c, fields := valid(t)
	raw := envelope(t, fields)
	for i := range len(raw) * 8 {
		flipped := bytes.Clone(raw)
		flipped[i/8] ^= 1 << (i % 8)
		if got := verdict(t, c, flipped); got.SpendsNonce() {
			t.Errorf("bit %d flipped: %s", i, got)
		}
	}
}
