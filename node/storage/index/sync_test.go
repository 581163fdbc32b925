package index

import (
	"testing"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// syncCounter counts the syncs of a database.
type syncCounter struct {
	dbm.DB
	syncs int
}

func (c *syncCounter) Sync() error {
	c.syncs++
	return c.DB.(*pebbledb.DB).Sync()
}

func TestIndexSyncsOnlyIfTheRequestedBlocksAreNotDurable(t *testing.T) {
	c := newChain(t, 1)
	x, err := Open(t.TempDir(), c.options())
	if err != nil {
		t.Fatal(err)
	}
	defer x.Close()
	db := &syncCounter{DB: x.db}
	for _, step := range []struct {
		indexed, requested ledger.Height
		syncs              int
	}{{5, 0, 0}, {5, 2, 1}, {9, 5, 1}, {9, 6, 2}, {9, 9, 2}} {
		for x.db = db.DB; x.Height() < step.indexed; {
			if err := x.write(c.grow()); err != nil {
				t.Fatal(err)
			}
		}
		x.db = db
		if err := x.SyncTo(step.requested); err != nil || db.syncs != step.syncs {
			t.Errorf("%+v: %d syncs so far: %v", step, db.syncs, err)
		}
	}
}
