package api

import (
	"bytes"
	"io"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/internal/jsonsplice"
	"github.com/tallystick/tallystick/rpc/wire"
)

// LazyResponse is a buffered response that can keep a function instead of its body.
type LazyResponse interface {
	// SetBody replaces the body with the output of write, which may be called several times.
	SetBody(write func(io.Writer) error)
}

var (
	jsonFormat = huma.Format{Marshal: writeJSON, Unmarshal: huma.DefaultJSONFormat.Unmarshal}
	formats    = map[string]huma.Format{"application/json": jsonFormat, "json": jsonFormat}
)

// withGenesis is a response whose field "genesis" is empty, and the document that belongs there.
type withGenesis struct {
	response any
	genesis  string
}

// transform applies filterFields to a response. It first removes the genesis document from a full proof,
// because that document can be too large to encode in memory for each reader.
func transform(c huma.Context, status string, v any) (any, error) {
	proof, isProof := v.(wire.FullReceiptProof)
	if !isProof {
		return filterFields(c, status, v)
	}
	genesis := proof.Genesis
	proof.Genesis = ""
	response, err := filterFields(c, status, proof)
	return withGenesis{response, genesis}, err
}

// writeJSON encodes a response.
func writeJSON(w io.Writer, value any) error {
	parts, ok := value.(withGenesis)
	if !ok {
		return huma.DefaultJSONFormat.Marshal(w, value)
	}
	var text bytes.Buffer
	if err := huma.DefaultJSONFormat.Marshal(&text, parts.response); err != nil {
		return err
	}
	write := func(w io.Writer) error { return jsonsplice.Write(w, text.Bytes(), "genesis", parts.genesis) }
	if response, ok := w.(LazyResponse); ok {
		response.SetBody(write)
		return nil
	}
	return write(w)
}
