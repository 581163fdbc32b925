package wire

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

// The pattern has an odd length, so the ends of the parts fall inside each of its characters.
func TestFullProofIsWrittenAsItIsMarshalled(t *testing.T) {
	for _, genesis := range []string{"", "{}", strings.Repeat("\"é€😀\u2028<\n\xff\x80", 20_000)} {
		var got bytes.Buffer
		p := FullReceiptProof{Format: FullReceiptProofFormat, Genesis: genesis}
		err := p.WriteJSON(&got)
		if want, _ := json.Marshal(p); err != nil || !bytes.Equal(got.Bytes(), want) {
			t.Errorf("got %d bytes, want %d: %v", got.Len(), len(want), err)
		}
	}
}
