package backend

import (
	"errors"
	"strings"
	"testing"

	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/index"
)

// If a block is corrupt or missing, the backend calls Failed with the cause, which stops the node. Reading a pruned block
// only returns an error.
func TestUnreadableBlockStopsTheNodeUnlessPruned(t *testing.T) {
	for _, c := range []struct {
		name, want string
		store      unreadable
	}{
		{"a block that cannot be read", "checksum", unreadable{base: 1, panics: true}},
		{"a block that is lost", "missing from the block store, which has blocks 1 to", unreadable{base: 1}},
		{"a block that is not kept", "", unreadable{base: 1 << 40}},
	} {
		var failed error
		b := &Backend{Index: emptyIndex(t), Blocks: c.store, Failed: func(err error) { failed = err }}
		if _, _, err := b.load(1); err == nil {
			t.Errorf("%s: no error", c.name)
		}
		if (failed == nil) != (c.want == "") || failed != nil && !strings.Contains(failed.Error(), c.want) {
			t.Errorf("%s: the node failed with %v, want %q", c.name, failed, c.want)
		}
	}
}

// A missing validator set stops the node, unless its block has been pruned. Pruning can race with a client's read.
func TestMissingValidatorSetStopsTheNodeUnlessPruned(t *testing.T) {
	for _, base := range []int64{1, 1 << 40} {
		failed := false
		b := &Backend{Blocks: unreadable{base: base}, States: noStates{}, Failed: func(error) { failed = true }}
		if _, err := b.votes(7, nil); err == nil || failed != (base == 1) {
			t.Errorf("blocks are kept from %d on: %v, and the node has failed: %v", base, err, failed)
		}
	}
}

// noStates is an empty state store.
type noStates struct{ sm.Store }

func (noStates) LoadValidatorsFast(int64) (*types.ValidatorSet, error) {
	return nil, errors.New("they are not there")
}

// unreadable is a block store that cannot load any block.
type unreadable struct {
	sm.BlockStore
	base   int64
	panics bool
}

func (u unreadable) Base() int64   { return u.base }
func (u unreadable) Height() int64 { return u.base + 1 }

func (u unreadable) LoadBlock(int64) *types.Block { return nil }

func (u unreadable) LoadBlockMeta(int64) *types.BlockMeta {
	if u.panics {
		panic("checksum mismatch")
	}
	return nil
}

// emptyIndex returns an index without blocks.
func emptyIndex(t *testing.T) *index.Index {
	x, err := index.Open(t.TempDir(), index.Options{Network: new(ledger.Network)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { x.Close() })
	return x
}
