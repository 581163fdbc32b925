package fuzztest

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"unicode/utf8"
)

// generation seeds the random source. Changing it gives every target new inputs.
const generation = 1

// longestRun is the most bytes that one mutation inserts, removes or repeats.
const longestRun = 64

// edges are common boundary values.
var edges = []uint64{
	0, 1, 2, 0x37, 0x38, 0x7f, 0x80, 0xb7, 0xb8, 0xc0, 0xf7, 0xf8, 0xff, 0x100, 0x7fff, 0x8000, 0xffff, 0x10000,
	1<<31 - 1, 1 << 31, 1<<32 - 1, 1 << 32, 1 << 53, 1<<63 - 1, 1 << 63, 1<<64 - 1,
}

// A mutator produces inputs that differ from a seed in a few places. Its output depends only on its name,
// seeds and words.
type mutator struct {
	rand  *rand.Rand
	seeds [][]any
	words []string
}

func newMutator(name string, seeds [][]any, words []string) *mutator {
	hash := fnv.New64a()
	hash.Write([]byte(name))
	return &mutator{rand.New(rand.NewPCG(hash.Sum64(), generation)), seeds, words}
}

// dictionary returns the words of all text seeds, and some special JSON and TOML values.
func dictionary(seeds [][]any) []string {
	words := []string{`""`, "null", "true", "-1", "0.5", "1e999", "[]", "{}", `"\ud800"`, "\u2028", "\xff"}
	for _, edge := range edges {
		words = append(words, strconv.FormatUint(edge, 10), fmt.Sprintf(`"%#x"`, edge))
	}
	for _, seed := range seeds {
		for _, value := range seed {
			if text := bytesOf(value); isText(text) {
				words = append(words, wordsOf(text)...)
			}
		}
	}
	slices.Sort(words)
	return slices.Compact(words)
}

// next returns a mutated copy of seed.
func (m *mutator) next(seed []any) []any {
	input := clone(seed)
	for range 1 + m.rand.IntN(3) {
		i := m.rand.IntN(len(input))
		switch value := input[i].(type) {
		case []byte:
			input[i] = m.change(i, value)
		case string:
			input[i] = string(m.change(i, []byte(value)))
		default:
			input[i] = m.number(value)
		}
	}
	return input
}

// number returns a random value of the same type as old.
func (m *mutator) number(old any) any {
	value, n := reflect.New(reflect.TypeOf(old)).Elem(), m.edge()
	switch {
	case value.CanUint():
		value.SetUint(n)
	case value.CanInt():
		value.SetInt(int64(n))
	case value.Kind() == reflect.Bool:
		value.SetBool(n%2 == 1)
	default:
		panic(fmt.Sprintf("fuzztest: cannot mutate a %T", old))
	}
	return value.Interface()
}

// edge returns a boundary value or a random number, with equal probability.
func (m *mutator) edge() uint64 {
	if m.rand.IntN(2) == 0 {
		return m.rand.Uint64() >> m.rand.IntN(64)
	}
	return edges[m.rand.IntN(len(edges))]
}

// change applies one mutation to b, the value of argument arg. It may modify b.
func (m *mutator) change(arg int, b []byte) []byte {
	if len(b) == 0 {
		return m.other(arg)
	}
	if isText(b) && m.rand.IntN(4) != 0 {
		return m.reword(b)
	}
	from := m.rand.IntN(len(b))
	to := from + 1 + m.rand.IntN(min(len(b)-from, longestRun))
	switch m.rand.IntN(9) {
	case 0:
		b[from] ^= 1 << m.rand.IntN(8)
	case 1:
		b[from] = byte(m.edge())
	case 2: // overwrite with a number of random width and byte order
		number := binary.BigEndian.AppendUint64(nil, m.edge())
		number = number[8-1<<m.rand.IntN(4):]
		if m.rand.IntN(2) == 0 {
			slices.Reverse(number)
		}
		copy(b[from:], number)
	case 3:
		return slices.Insert(b, from, binary.BigEndian.AppendUint64(nil, m.rand.Uint64())[:1+m.rand.IntN(8)]...)
	case 4:
		return slices.Delete(b, from, to)
	case 5:
		return slices.Insert(b, from, slices.Clone(b[from:to])...)
	case 6:
		return b[:from]
	case 7: // overwrite with another seed's bytes at the same offset
		if other := m.other(arg); from < len(other) {
			copy(b[from:to], other[from:])
		}
	case 8: // splice with another seed
		other := m.other(arg)
		return append(b[:from], other[min(from, len(other)):]...)
	}
	return b
}

// reword replaces one word of a text, usually with a word of the same kind.
func (m *mutator) reword(text []byte) []byte {
	i := m.rand.IntN(len(text))
	if c := text[i]; c >= '0' && c <= '9' && m.rand.IntN(2) == 0 {
		text[i] = '0' + byte(m.rand.IntN(10))
		return text
	}
	from, to := wordAt(text, i)
	word := m.words[m.rand.IntN(len(m.words))]
	for range 8 {
		if kindOf(word[0]) == kindOf(text[from]) {
			break
		}
		word = m.words[m.rand.IntN(len(m.words))]
	}
	return slices.Replace(text, from, to, []byte(word)...)
}

// kindOf classifies a word by its first byte.
func kindOf(c byte) byte {
	switch {
	case c >= '0' && c <= '9' || c == '-':
		return '0'
	case inWord(c):
		return 'a'
	}
	return c
}

// other returns a copy of a random seed's argument arg.
func (m *mutator) other(arg int) []byte {
	if len(m.seeds) == 0 {
		return nil
	}
	return slices.Clone(bytesOf(m.seeds[m.rand.IntN(len(m.seeds))][arg]))
}

// bytesOf returns the bytes of a string or byte slice, and nil for other types.
func bytesOf(value any) []byte {
	switch value := value.(type) {
	case []byte:
		return value
	case string:
		return []byte(value)
	}
	return nil
}

// isText reports whether b is UTF-8 without control characters other than white space.
func isText(b []byte) bool {
	return utf8.Valid(b) && !slices.ContainsFunc(b, func(c byte) bool { return c < ' ' && c != '\n' && c != '\t' && c != '\r' })
}

// wordsOf returns the words of text, including their quotes.
func wordsOf(text []byte) (words []string) {
	for i := 0; i < len(text); {
		from, to := wordAt(text, i)
		if inWord(text[i]) {
			words = append(words, string(text[from:to]))
		}
		i = max(to, i+1)
	}
	return words
}

// wordAt returns the bounds of the word at offset i, including surrounding quotes. If the byte at i is not part
// of a word, wordAt returns the bounds of that byte.
func wordAt(text []byte, i int) (from, to int) {
	if !inWord(text[i]) {
		return i, i + 1
	}
	for from = i; from > 0 && inWord(text[from-1]); from-- {
	}
	for to = i; to < len(text) && inWord(text[to]); to++ {
	}
	if from > 0 && to < len(text) && text[from-1] == text[to] && (text[to] == '"' || text[to] == '\'') {
		return from - 1, to + 1
	}
	return from, to
}

func inWord(c byte) bool {
	return c >= '0' && c <= '9' || c >= 'A' && c <= 'Z' || c >= 'a' && c <= 'z' || c == '_' || c == '-' || c == '.' || c >= utf8.RuneSelf
}
