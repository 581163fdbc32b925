package archive

import (
	"errors"
	"reflect"
	"slices"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"google.golang.org/protobuf/encoding/protowire"
)

// dataField is the number of the protobuf field Block.data.
const dataField = 2

// encodeWithin returns the canonical encoding of a block if that has at most `limit` bytes, and otherwise a shorter one.
// The canonical encoding includes nested messages that have their default value, which a proposer can omit.
func encodeWithin(block *cmtproto.Block, limit int64) ([]byte, error) {
	if int64(block.Size()) <= limit {
		return block.Marshal()
	}
	head := *block
	head.Data = cmtproto.Data{} // transactions cannot be shortened, and would slow down each comparison
	encoded, err := head.Marshal()
	if err != nil {
		return nil, err
	}
	want := decodeBlock(encoded)
	encoded = withoutDefaults(encoded, func(shorter []byte) bool { return reflect.DeepEqual(decodeBlock(shorter), want) })
	data, err := block.Data.Marshal()
	if err != nil {
		return nil, err
	}
	if len(data) > 0 {
		encoded = append(encoded, bytesField(dataField, data)...)
	}
	if int64(len(encoded)) > limit {
		return nil, errors.New("the block is too large")
	}
	return encoded, nil
}

// decodeBlock returns nil if the encoding is invalid.
func decodeBlock(encoded []byte) *cmtproto.Block {
	var block cmtproto.Block
	if block.Unmarshal(encoded) != nil {
		return nil
	}
	return &block
}

// maxDefaultBytes is the encoded size of the largest field that has its default value: a zero time.
const maxDefaultBytes = 13

// withoutDefaults removes every field, at any depth, without which the message still has the `same` meaning.
func withoutDefaults(message []byte, same func([]byte) bool) []byte {
	var kept []byte
	for rest := message; len(rest) > 0; {
		number, kind, size := protowire.ConsumeField(rest)
		if size < 0 { // a hash or a string
			return message
		}
		field := rest[:size]
		rest = rest[size:]
		sameWith := func(field []byte) bool { return same(slices.Concat(kept, field, rest)) }
		if kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(field)
			content, _ := protowire.ConsumeBytes(field[tag:])
			shorter := withoutDefaults(content, func(content []byte) bool { return sameWith(bytesField(number, content)) })
			if len(shorter) < len(content) {
				field = bytesField(number, shorter)
			}
			if len(field) <= maxDefaultBytes && sameWith(nil) {
				continue
			}
		}
		kept = append(kept, field...)
	}
	return kept
}

func bytesField(number protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), content)
}
