package native

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

// The pattern has an odd length, so the ends of the parts fall inside each of its characters.
func TestStreamedStringEqualsItsEncoding(t *testing.T) {
	for _, text := range []string{"", "{}", strings.Repeat("\"é€😀\u2028<\n\xff\x80", 20_000)} {
		var got bytes.Buffer
		err := streamString(text).Between([]byte(`"`), []byte(`"`))(&got)
		if want, _ := json.Marshal(text); err != nil || !bytes.Equal(got.Bytes(), want) {
			t.Errorf("got %d bytes, want %d: %v", got.Len(), len(want), err)
		}
	}
}
