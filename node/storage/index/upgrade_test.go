package index

import (
	"errors"
	"testing"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// Pebble v1, which cosmos-db also uses, could lose keys without leaving a trace.
func TestKeysAreCountedOnceAfterPebbleV1HasWrittenTheIndex(t *testing.T) {
	c := newTaggedChain(t, 11)
	dir, all := closedIndex(t, c, 30)
	loseKey := func(db dbm.DB, err error, space byte) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		for k := range all {
			if k[0] == space {
				if err := errors.Join(db.DeleteSync([]byte(k)), db.Close()); err != nil {
					t.Fatal(err)
				}
				return
			}
		}
		t.Fatalf("the index has no key in space %c", space)
	}
	for _, space := range []byte{spaceReceipt, spaceTx, spacePayment} {
		db, err := dbm.NewPebbleDB(databaseName, dir, nil)
		loseKey(db, err, space)
		x, err := Open(dir, c.options())
		if err != nil {
			t.Fatal(err)
		}
		if x.Height() > 0 && x.backfilled.Load() {
			t.Errorf("space %c: the index claims to be complete", space)
		}
		check(t, x.catchUp(t.Context(), c))
		finishBackfill(t, x, c)
		if !sameTable(dump(t, x.db), all) {
			t.Errorf("space %c: the key was not restored", space)
		}
		check(t, x.Close())
	}
	db, err := pebbledb.OpenAtRest(databaseName, dir)
	loseKey(db, err, spaceReceipt)
	mustNotWarn(t, dir, c) // an ordinary start does not count
}
