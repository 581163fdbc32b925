package byzantine

import (
	"bytes"
	"math"
	"math/rand/v2"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// fieldsOf splits a protobuf message. It returns nil for other data.
func fieldsOf(data []byte) (fields [][]byte) {
	for len(data) > 0 {
		_, _, n := protowire.ConsumeField(data)
		if n < 0 {
			return nil
		}
		fields, data = append(fields, data[:n]), data[n:]
	}
	return fields
}

// bytesField encodes a field that has a length.
func bytesField(number protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), content)
}

// editNested applies an edit to a message, or to a random message that it contains at any depth.
func editNested(r *rand.Rand, data []byte, edit func([]byte) []byte) []byte {
	fields := fieldsOf(data)
	if len(fields) == 0 || len(fields) > 1 && r.IntN(3) == 0 || r.IntN(10) == 0 {
		return edit(slices.Clone(data))
	}
	i := r.IntN(len(fields))
	number, kind, n := protowire.ConsumeTag(fields[i])
	if kind != protowire.BytesType {
		return edit(slices.Clone(data))
	}
	content, _ := protowire.ConsumeBytes(fields[i][n:])
	fields[i] = bytesField(number, editNested(r, content, edit))
	return slices.Concat(fields...)
}

// mutate removes, repeats or changes one field of a message. It alters the bytes of a message that is not protobuf.
func mutate(r *rand.Rand, data []byte) []byte {
	return editNested(r, data, func(data []byte) []byte {
		fields := fieldsOf(data)
		if len(fields) == 0 {
			return mutateBytes(r, data)
		}
		i := r.IntN(len(fields))
		number, kind, n := protowire.ConsumeTag(fields[i])
		switch choice := r.IntN(6); {
		case choice == 0:
			fields[i] = nil
		case choice == 1:
			fields = append(fields, fields[i])
		case kind == protowire.VarintType:
			v, _ := protowire.ConsumeVarint(fields[i][n:])
			v = pickFrom(r, []uint64{0, v + 1, v - 1, v + 1000, 1600, 10_000, math.MaxInt32, math.MaxUint32, math.MaxInt64, math.MaxUint64})
			fields[i] = protowire.AppendVarint(protowire.AppendTag(nil, number, kind), v)
		case choice == 2: // add a field that has its default value, and is therefore absent
			fields = append(fields, protowire.AppendVarint(protowire.AppendTag(nil, protowire.Number(1+r.IntN(8)), protowire.VarintType), 1+r.Uint64N(3)))
		default:
			fields[i] = bytesField(number, nil)
		}
		return slices.Concat(fields...)
	})
}

func mutateBytes(r *rand.Rand, data []byte) []byte {
	if len(data) == 0 {
		return []byte{byte(r.Uint32())}
	}
	i := r.IntN(len(data))
	if r.IntN(4) == 0 {
		return data[:i]
	}
	data[i] ^= 1 << r.IntN(8)
	return data
}

// pad adds up to 4 MiB to a message: one large field, which may be unknown, or many empty ones.
func pad(r *rand.Rand, data []byte) []byte {
	size, number := int(math.Exp2(r.Float64()*22)), protowire.Number(1+r.IntN(15))
	return editNested(r, data, func(data []byte) []byte {
		if r.IntN(2) == 0 {
			return append(data, bytesField(number, make([]byte, size))...)
		}
		return append(data, bytes.Repeat(bytesField(1+number%4, nil), 1+size/2)...)
	})
}
