package sweep

import (
	"bytes"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"
)

// value is a replacement for a field's valid value. The result of `from` is convertible to the field's type.
type value struct {
	name string
	from func(valid reflect.Value, m *Member) any
}

func constant(name string, v any) value {
	return value{name, func(reflect.Value, *Member) any { return v }}
}

func emptyValue() value {
	return value{"empty", func(v reflect.Value, _ *Member) any { return empty(v.Type()).Interface() }}
}

// maxLength is the largest number in the table that is also tried as a length.
const maxLength = 1 << 17

// valuesOf returns the boundary and empty values of a field.
func valuesOf(f field) []value {
	lengths := slices.DeleteFunc(limits(f.row), func(n int64) bool { return n > maxLength })
	switch t, zero := f.typ, reflect.Zero(f.typ); {
	case t == timeType:
		return times()
	case t.Kind() == reflect.Bool:
		return []value{{"flipped", func(v reflect.Value, _ *Member) any { return !v.Bool() }}}
	case zero.CanInt() || zero.CanUint():
		return integers(t, limits(f.row))
	case isBytes(t) && t.Kind() == reflect.Array:
		return []value{emptyValue(), constant("ones", bytes.Repeat([]byte{0xff}, t.Len()))}
	case isBytes(t):
		return append(byteStrings(lengths), borrowed(f.row)...)
	case t.Kind() == reflect.Slice:
		return lists(lengths)
	case t.Kind() == reflect.Pointer && !strings.HasSuffix(f.path, "]"): // a list cannot encode a missing item
		return []value{constant("absent", nil), emptyValue()}
	case t.Kind() == reflect.Pointer || t.Kind() == reflect.Struct || t.Kind() == reflect.Interface:
		return []value{emptyValue()}
	}
	panic(fmt.Sprintf("the sweep has no values for %s of type %s", f.row, f.typ))
}

func integers(t reflect.Type, stated []int64) (all []value) {
	for _, n := range stated {
		all = append(all, constant(fmt.Sprint(n), n))
	}
	shifted := func(name string, by int64) value {
		return value{name, func(v reflect.Value, _ *Member) any { return v.Convert(reflect.TypeFor[int64]()).Int() + by }}
	}
	all = append(all, shifted("previous", -1), shifted("next", 1))
	sign := uint64(1) << (t.Bits() - 1)
	if reflect.Zero(t).CanInt() {
		return append(all, constant("-1", -1), constant("min", sign), constant("max", sign-1))
	}
	return append(all, constant("signed-max", sign-1), constant("sign-bit", sign), constant("max", -1))
}

var (
	// lastTime is the latest time that protobuf can encode.
	lastTime = time.Date(9999, 12, 31, 23, 59, 59, 999_999_999, time.UTC)
	// beyondLastTime is a placeholder, which marshal replaces with the second after lastTime.
	beyondLastTime = lastTime.Add(-time.Hour)
)

func times() []value {
	shifted := func(name string, by time.Duration) value {
		return value{name, func(v reflect.Value, _ *Member) any {
			if v.Interface().(time.Time).IsZero() { // no earlier time can be encoded
				return time.Time{}.Add(by.Abs())
			}
			return v.Interface().(time.Time).Add(by)
		}}
	}
	return []value{
		constant("min", time.Time{}), constant("after-min", time.Time{}.Add(1)), constant("max", lastTime), constant("after-max", beyondLastTime),
		constant("epoch", time.Unix(0, 0).UTC()), constant("before-epoch", time.Unix(0, -1).UTC()),
		constant("max-nanoseconds", time.Unix(0, math.MaxInt64).UTC()), constant("after-max-nanoseconds", time.Unix(0, math.MaxInt64).Add(1).UTC()),
		// This time is 2^64 ns later, so it has the same UnixNano.
		{"wrapped", func(v reflect.Value, _ *Member) any {
			return v.Interface().(time.Time).Add(math.MaxInt64).Add(math.MaxInt64).Add(2)
		}},
		shifted("previous", -1), shifted("next", 1), shifted("within-tolerance", 55*time.Second), shifted("beyond-tolerance", time.Hour),
	}
}

func byteStrings(lengths []int64) []value {
	edited := func(name string, edit func([]byte) []byte) value {
		return value{name, func(v reflect.Value, _ *Member) any {
			return edit(bytes.Clone(v.Convert(reflect.TypeFor[[]byte]()).Bytes()))
		}}
	}
	all := []value{
		emptyValue(),
		edited("shorter", func(b []byte) []byte { return b[:max(0, len(b)-1)] }),
		edited("longer", func(b []byte) []byte { return append(b, 0xff) }),
		edited("zeros", func(b []byte) []byte { return make([]byte, len(b)) }),
	}
	for _, n := range lengths[1:] {
		all = append(all, edited(fmt.Sprint(n, "-bytes"), func([]byte) []byte { return bytes.Repeat([]byte{'f'}, int(n)) }))
	}
	return all
}

// borrowed returns the values that a field can take from an honest validator.
func borrowed(row string) []value {
	switch {
	case strings.HasSuffix(row, ".Signature"):
		return []value{{"honest", func(_ reflect.Value, m *Member) any { return m.honestVote(nilPrecommits).Signature }}}
	case strings.HasSuffix(strings.ToLower(row), "address"):
		return []value{
			{"honest", func(_ reflect.Value, m *Member) any { return m.honestVote(nilPrecommits).ValidatorAddress }},
			{"own", func(_ reflect.Value, m *Member) any { return m.address }},
		}
	}
	return nil
}

func lists(lengths []int64) []value {
	// Item i of the result is the valid list's item pick(i, n), where n is that list's length.
	rebuilt := func(name string, length func(n int) int, pick func(i, n int) int) value {
		return value{name, func(v reflect.Value, _ *Member) any {
			list := reflect.Zero(v.Type())
			for i := range length(v.Len()) {
				item := empty(v.Type().Elem())
				if v.Len() > 0 {
					item = v.Index(pick(i, v.Len()))
				}
				list = reflect.Append(list, item)
			}
			return list.Interface()
		}}
	}
	same, cycle := func(n int) int { return n }, func(i, n int) int { return i % n }
	all := []value{
		emptyValue(),
		rebuilt("shorter", func(n int) int { return n - 1 }, cycle),
		rebuilt("longer", func(n int) int { return n + 1 }, cycle),
		rebuilt("reversed", same, func(i, n int) int { return n - 1 - i }),
		rebuilt("repeated", same, func(int, int) int { return 0 }),
	}
	for _, n := range lengths[1:] {
		all = append(all, rebuilt(fmt.Sprint(n, "-items"), func(int) int { return int(n) }, cycle))
	}
	return all
}
