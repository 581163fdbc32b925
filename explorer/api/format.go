package api

import (
	"io"

	"github.com/danielgtaylor/huma/v2"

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

// writeJSON encodes a response. A full proof contains the genesis document, so it is not buffered for each reader.
func writeJSON(w io.Writer, value any) error {
	proof, isProof := value.(wire.FullReceiptProof)
	response, isLazy := w.(LazyResponse)
	if !isProof || !isLazy {
		return huma.DefaultJSONFormat.Marshal(w, value)
	}
	response.SetBody(func(w io.Writer) error {
		if err := proof.WriteJSON(w); err != nil {
			return err
		}
		_, err := io.WriteString(w, "\n")
		return err
	})
	return nil
}
