package index

import (
	"path/filepath"
	"testing"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/ledger"
)

// Undoing a block restores the index byte for byte, and a checkpoint is an exact copy of the index.
func TestUndoRestoresTheIndexByteForByte(t *testing.T) {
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
		if h%7 == 0 { // an undone block can be written again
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

func TestUndoHandlesTransactionsThatSpentNoNonce(t *testing.T) {
	c, failed := newChain(t, 1), ledger.TxResult{Code: ledger.CodeUnauthorized}
	blocks := []*ledger.ExecutedBlock{c.payments(1, 3), c.payments(2, 0), c.payments(3, 3), c.payments(4, 3)}
	blocks[0].Results[0] = failed
	last := blocks[3] // repeats the failed transaction of block 1, and includes another failed transaction twice
	last.Txs[0], last.Txs[2] = blocks[0].Txs[0], last.Txs[1]
	last.Results = []ledger.TxResult{failed, failed, failed}
	x := indexOf(t, t.TempDir(), c)
	defer x.Close()
	for _, b := range blocks {
		before := dump(t, x.db)
		check(t, x.write(b))
		after := dump(t, x.db)
		if check(t, x.Undo(b)); !sameTable(dump(t, x.db), before) {
			t.Errorf("undoing block %d does not restore the index", b.Height)
		}
		if check(t, x.write(b)); !sameTable(dump(t, x.db), after) {
			t.Errorf("block %d is indexed differently the second time", b.Height)
		}
	}
}

func TestUndoOfADuplicateTransactionKeepsTheFirstReceipt(t *testing.T) {
	c, failed := newChain(t, 1), ledger.TxResult{Code: ledger.CodeUnauthorized}
	for _, corrected := range []ledger.TxResult{{Code: ledger.Applied}, failed} {
		first, second := c.payments(1, 1), c.payments(2, 1)
		first.Results[0], second.Txs[0] = failed, first.Txs[0]
		dir := t.TempDir()
		x := indexOf(t, dir, c, first, second)
		check(t, x.Undo(second))
		check(t, x.Close())
		second.Results[0] = corrected
		x = indexOf(t, dir, c, second)
		if r, err := x.Receipt(first.Txs[0].Hash); err != nil || r == nil || r.Height != 2 || r.Code != corrected.Code {
			t.Errorf("receipt %+v, want %v in block 2: %v", r, corrected.Code, err)
		}
		if r, err := x.readReceipt(ledger.Place{Height: 1}); err != nil || r.Code != failed.Code {
			t.Errorf("the first receipt is %+v: %v", r, err)
		}
		check(t, x.Close())
		check(t, Doubt(dir))
		mustNotWarn(t, dir, c)
	}
}
