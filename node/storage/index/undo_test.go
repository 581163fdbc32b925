package index

import (
	"path/filepath"
	"testing"

	dbm "github.com/cosmos/cosmos-db"
)

// Each block that is taken back leaves the index as it was before, byte for byte; and a
// checkpoint has what the index had.
func TestUndo(t *testing.T) {
	c := newChain(t, 33)
	x, err := Open(t.TempDir(), c.options())
	if err != nil {
		t.Fatal(err)
	}
	before := []table{dump(t, x.db)}
	for range 60 {
		if err := x.write(c.grow()); err != nil {
			t.Fatal(err)
		}
		before = append(before, dump(t, x.db))
	}
	copied := t.TempDir()
	if err := x.Checkpoint(copied); err != nil {
		t.Fatal(err)
	}
	for h := len(c.blocks); h > 0; h-- {
		b := c.blocks[h-1]
		if err := x.Undo(b); err != nil {
			t.Fatal(err)
		}
		if !sameTable(dump(t, x.db), before[h-1]) {
			t.Fatalf("without block %d it is not as it was before", h)
		}
		if err := x.Undo(b); err == nil {
			t.Fatalf("block %d is taken back twice", h)
		}
		if h%7 == 0 { // and may be written again
			if err := x.write(b); err != nil {
				t.Fatal(err)
			}
			if !sameTable(dump(t, x.db), before[h]) {
				t.Fatalf("with block %d again it is not as it was", h)
			}
			if err := x.Undo(b); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := x.Close(); err != nil {
		t.Fatal(err)
	}
	db, err := dbm.NewPebbleDB(databaseName, copied, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if !sameTable(dump(t, db), before[len(before)-1]) {
		t.Errorf("the checkpoint in %s has something else", filepath.Join(copied, databaseName))
	}
}
