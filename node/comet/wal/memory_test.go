package wal

import (
	"bytes"
	"io"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/node/comet/wal/waltest"
)

func TestLargeWALNeedsLittleMemory(t *testing.T) {
	part := partRecord(t, largeBlock(2), 0)
	head := write(t, slices.Concat(encode(t, 7), bytes.Repeat(part, 768), part[:100])) // 48 MiB, ending in a partial record
	check := func(name string, f func() (any, error)) {
		t.Run(name, func(t *testing.T) {
			waltest.LimitHeap(t, 24<<20, func() {
				_, err := f()
				must(t, err)
			})
		})
	}
	check("EndsWithBlock", func() (any, error) { return EndsWithBlock(head, 9) })
	check("Block", func() (any, error) { return Block(head, 8, partsOf(1).Header()) })
	check("Replay", func() (any, error) {
		stream, err := Replay(head, 7, admitAll)
		if err != nil {
			return nil, err
		}
		defer stream.Close()
		return io.Copy(io.Discard, stream)
	})
	check("EnsureEndHeight", func() (any, error) { return nil, EnsureEndHeight(head, 7) })
	check("DiscardUnneeded", func() (any, error) { return DiscardUnneeded(head, 7, LastVote{}) })
}
