//go:build long

package archive

import (
	"bytes"
	"io"
	"testing"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/internal/fuzztest"
	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

// FuzzBlocks checks that reading any file never panics, and accepts only the chain's own blocks.
func FuzzBlocks(tf *testing.F) {
	f := fuzztest.New(tf)
	c := newChain(f, 6, 6)
	w := writer(f.TempDir(), c)
	w.RangeBlocks = 5
	extend(f, w, 5, 5)
	a, err := Open(w.Dir)
	if err != nil {
		f.Fatal(err)
	}
	if err := a.read(a.Ranges[0], func(from io.Reader) error {
		text, err := io.ReadAll(from)
		f.Add(text)
		return err
	}); err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		next := Follower{network: chaintest.ID, validators: c.Founders.Hash(), last: &types.BlockID{}}
		_ = readBlocks(bytes.NewReader(text), a.Ranges[0], types.BlockID{}, func(b *Block) error {
			_, err := next.Take(b)
			if err == nil && !bytes.Equal(b.Hash(), c.LoadBlock(b.Height).Hash()) {
				t.Errorf("block %d is believed", b.Height)
			}
			return err
		})
	})
}
