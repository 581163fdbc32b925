package index

import (
	"errors"
	"maps"
	"slices"
	"testing"

	dbm "github.com/cosmos/cosmos-db"
)

// startAt returns the state at height, from which an index can start as if from a snapshot.
func (c *chain) startAt(height int) *Start {
	b := c.blocks[height-1]
	return &Start{
		BlockInfo{b.Height, b.Hash, b.Time, b.Root},
		func(set func(key, value []byte) error) error {
			for _, k := range slices.Sorted(maps.Keys(c.states[height])) {
				if err := set([]byte(k), c.states[height][k]); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// An index that starts from a snapshot must answer queries correctly from that height on. If it is damaged, it is rebuilt
// from the same snapshot.
func TestIndexCanStartFromASnapshot(t *testing.T) {
	const base, top = 12, 40
	c := newChain(t, 31)
	for range top {
		c.grow()
	}
	dir, o := t.TempDir(), c.options()
	o.Start = func() (*Start, error) { return c.startAt(base), nil }
	for _, damage := range []string{"", string(keyMeta)} {
		if damage != "" {
			edit(t, dir, func(db dbm.DB) error { return db.DeleteSync([]byte(damage)) })
		}
		x, stop := followSource(t, dir, o, c)
		if err := x.WaitHeight(t.Context(), top); err != nil {
			t.Fatal(err)
		}
		if x.Base() != base {
			t.Errorf("the base is %d", x.Base())
		}
		for h := base; h <= top; h++ {
			c.compare(x, c.blocks[h-1].Height, c.states[h])
		}
		for _, b := range c.blocks {
			for i, tx := range b.Txs {
				r, err := x.Receipt(tx.Hash)
				if err != nil || (r != nil) != (b.Height > base) || r != nil && (r.Height != b.Height || int(r.Index) != i) {
					t.Fatalf("receipt %d of block %d: %v, %v", i, b.Height, r, err)
				}
			}
		}
		stop()
	}
	x, err := Open(dir, c.options())
	if err != nil {
		t.Fatal(err)
	}
	if x.Base() != base || x.Height() != top {
		t.Errorf("opened again: %d to %d", x.Base(), x.Height())
	}
	if err := x.Close(); err != nil {
		t.Fatal(err)
	}
}

// If the starting state cannot be read, no index is created, and the next attempt starts over.
func TestNoIndexIsCreatedIfTheInitialStateCannotBeRead(t *testing.T) {
	c := newChain(t, 32)
	for range 5 {
		c.grow()
	}
	dir := t.TempDir()
	o := c.options()
	lost := errors.New("the disk has gone")
	o.Start = func() (*Start, error) {
		s := c.startAt(5)
		whole := s.State
		s.State = func(set func(key, value []byte) error) error { return errors.Join(whole(set), lost) }
		return s, nil
	}
	if _, err := Open(dir, o); !errors.Is(err, lost) {
		t.Fatal(err)
	}
	o.Start = func() (*Start, error) { return c.startAt(5), nil }
	x, err := Open(dir, o)
	if err != nil {
		t.Fatal(err)
	}
	c.compare(x, 5, c.states[5])
	if err := x.Close(); err != nil {
		t.Fatal(err)
	}
}
