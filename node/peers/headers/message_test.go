//go:build long

package headers

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/cosmos/gogoproto/proto"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/tallystick/tallystick/internal/fuzztest"
	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

func field(number protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), content)
}

func TestFilterRejectsMessagesWithTooManyEmptyItems(t *testing.T) {
	for name, message := range map[string][]byte{
		"headers":    bytes.Repeat(field(headersField, field(1, nil)), 100_000),
		"signatures": field(headersField, field(2, bytes.Repeat(field(4, nil), 100_000))),
	} {
		if err := proto.Unmarshal(message, new(Message)); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if New(nil).FilterMsgBytes(Channel, nil, message) == nil {
			t.Errorf("a message of empty %s passes the filter", name)
		}
	}
}

// FuzzMessage checks that an altered response can yield only the chain's own headers.
func FuzzMessage(tf *testing.F) {
	f := fuzztest.New(tf)
	c := chaintest.New(tf, rand.New(rand.NewPCG(1, 0)), 4)
	r, above := New(c), &c.LoadBlockMeta(4).Header
	seed, err := proto.Marshal(&Message{Below: 4, Answer: true, Headers: r.below(4)})
	if err != nil {
		tf.Fatal(err)
	}
	f.Add(seed)
	f.Fuzz(func(t *testing.T, in []byte) {
		var m Message
		if r.FilterMsgBytes(Channel, nil, in) != nil || proto.Unmarshal(in, &m) != nil {
			return
		}
		headers, _ := read(above, &m)
		if bytes.Equal(in, seed) && len(headers) != 3 {
			t.Errorf("the valid response yields %d headers", len(headers))
		}
		for i, h := range headers {
			if want := c.LoadBlockMeta(int64(3 - i)).BlockID; !bytes.Equal(h.Hash(), want.Hash) || !h.Commit.BlockID.Equals(want) {
				t.Errorf("accepted another header %d", h.Height)
			}
		}
	})
}
