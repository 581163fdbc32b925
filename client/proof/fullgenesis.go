package proof

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/tallystick/tallystick/internal/jsonsplice"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	// maxGenesisBytes limits a full proof's genesis field, as a JSON string. A genesis document has at most 256 MiB,
	// and escaping its quotes and line breaks adds less than half.
	maxGenesisBytes = 384 << 20
	// MaxFullBytes is the maximum size of a full proof's JSON. MaxBytes still limits everything except the genesis
	// document.
	MaxFullBytes = MaxBytes + maxGenesisBytes
)

// In the canonical encoding, these delimit the genesis field's value. The second cannot occur inside a JSON string,
// where quotes are escaped.
const (
	beforeGenesis = `{"format":"` + wire.FullReceiptProofFormat + `","genesis":`
	afterGenesis  = `,"links":`
)

// cutGenesis returns a full proof's undecoded genesis field, and the proof with an empty string in its place. It checks
// the size of both. A small file that lacks the field in its canonical place is returned unchanged, with a nil field, so
// that the decoder can locate the mistake.
func cutGenesis(data []byte) (quoted, rest []byte, err error) {
	value, starts := bytes.CutPrefix(data, []byte(beforeGenesis))
	end := bytes.Index(value, []byte(afterGenesis))
	if !starts || end < 0 || value[0] != '"' {
		if len(data) > MaxBytes {
			return nil, nil, errNotCanonical
		}
		return nil, data, nil
	}
	if end > maxGenesisBytes {
		return nil, nil, fmt.Errorf("the genesis field has %d bytes, but the limit is %d", end, maxGenesisBytes)
	}
	if size := len(data) - end; size > MaxBytes {
		return nil, nil, fmt.Errorf("it has %d bytes besides the genesis document, but the limit is %d", size, MaxBytes)
	}
	return value[:end], slices.Concat([]byte(beforeGenesis+`""`), value[end:]), nil
}

// unquoteCanonical decodes a JSON string, and reports whether json.Marshal would encode it in the same way. It compares
// the encodings in parts, because escaping can make a string six times as long.
func unquoteCanonical(quoted []byte) (text string, ok bool) {
	if !utf8.Valid(quoted) || json.Unmarshal(quoted, &text) != nil { // the decoder would triple each invalid byte
		return "", false
	}
	unmatched := quoted[1:]
	for part := range jsonsplice.EscapedParts(text) {
		if unmatched, ok = bytes.CutPrefix(unmatched, part); !ok {
			return "", false
		}
	}
	return text, string(unmatched) == `"`
}
