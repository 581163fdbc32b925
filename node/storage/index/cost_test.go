package index

import (
	"bytes"
	"testing"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/ledger"
)

// metered wraps a database to count point lookups, iterated ranges, and the tombstones that iterators would skip without compaction.
type metered struct {
	dbm.DB
	deleted                 table
	lookups, ranges, passed int
}

func (m *metered) Has(key []byte) (bool, error) {
	m.lookups++
	return m.DB.Has(key)
}

func (m *metered) Get(key []byte) ([]byte, error) {
	m.lookups++
	return m.DB.Get(key)
}

func (m *metered) Iterator(start, end []byte) (dbm.Iterator, error) {
	it, err := m.DB.Iterator(start, end)
	return meteredIterator{it, m, false}, err
}

func (m *metered) ReverseIterator(start, end []byte) (dbm.Iterator, error) {
	it, err := m.DB.ReverseIterator(start, end)
	return meteredIterator{it, m, true}, err
}

type meteredIterator struct {
	dbm.Iterator
	db      *metered
	reverse bool
}

func (it meteredIterator) Row() (key, value []byte) { return it.Iterator.(rowReader).Row() }

func (it meteredIterator) SeekLast(start, end []byte) {
	it.count()
	it.Iterator.(seeker).SeekLast(start, end)
}

func (it meteredIterator) Close() error {
	it.count()
	return it.Iterator.Close()
}

// count counts the range, and its tombstones up to the current key.
func (it meteredIterator) count() {
	it.db.ranges++
	start, end := it.Domain()
	if it.Valid() && it.reverse {
		start = it.Key()
	} else if it.Valid() {
		end = it.Key()
	}
	for k := range it.db.deleted {
		if bytes.Compare(start, []byte(k)) <= 0 && bytes.Compare([]byte(k), end) < 0 {
			it.db.passed++
		}
	}
}

// indexOf opens an index in dir, and writes the blocks. The caller closes it.
func indexOf(t *testing.T, dir string, c *chain, blocks ...*ledger.ExecutedBlock) *Index {
	t.Helper()
	x, err := Open(dir, c.options())
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range blocks {
		if err := x.write(b); err != nil {
			t.Fatal(err)
		}
	}
	return x
}

func TestIndexChecksForADuplicateOnlyIfTheTransactionSpentNoNonce(t *testing.T) {
	c := newChain(t, 1)
	x := indexOf(t, t.TempDir(), c)
	defer x.Close()
	db := &metered{DB: x.db}
	x.db = db
	first := c.payments(1, 50)
	first.Results[0] = ledger.TxResult{Code: ledger.CodeUnauthorized}
	for _, b := range []*ledger.ExecutedBlock{first, c.payments(2, 50)} {
		if err := x.write(b); err != nil || db.lookups != 1 {
			t.Errorf("%d lookups up to block %d: %v", db.lookups, b.Height, err)
		}
	}
}

// Open counts the index's keys to detect damage. A transaction that appears in two blocks must not cause a false alarm,
// and must not hide a missing key.
func TestIntegrityCheckStaysAccurateIfATransactionIsInTwoBlocks(t *testing.T) {
	c := newChain(t, 1)
	first, second := c.payments(1, 3), c.payments(2, 1)
	second.Txs[0] = first.Txs[0]
	first.Results[0], first.Results[1] = ledger.TxResult{Code: ledger.CodeUnauthorized}, ledger.TxResult{Code: ledger.CodeUnauthorized}
	for lost := range len(first.Txs) + 1 {
		dir, want := t.TempDir(), ledger.Height(2)
		if err := indexOf(t, dir, c, first, second).Close(); err != nil {
			t.Fatal(err)
		}
		edit(t, dir, func(db dbm.DB) error {
			if lost == len(first.Txs) {
				return nil
			}
			want = 0 // the index is rebuilt
			return db.Delete(key(spaceTx, first.Txs[lost].Hash[:]))
		})
		x := indexOf(t, dir, c)
		if err := x.Close(); err != nil || x.Height() != want {
			t.Errorf("without transaction %d: height %d, want %d: %v", lost, x.Height(), want, err)
		}
	}
}

func TestPruningAndHistoryQueriesScanNoTombstones(t *testing.T) {
	c := newChain(t, 41)
	for range 30 {
		c.grow()
	}
	x := indexOf(t, t.TempDir(), c)
	defer x.Close()
	if err := x.catchUp(t.Context(), c); err != nil {
		t.Fatal(err)
	}
	all := dump(t, x.db)
	db := &metered{DB: x.db, deleted: table{}}
	account := c.keys[0].Address()
	x.db = db
	for x.Base() < 25 {
		x.pruneTo.Add(1)
		clear(x.current.kept) // so that every superseded entry needs a search
		if _, err := x.prune(); err != nil || db.passed > 0 {
			t.Fatalf("pruning block %d passed %d deleted keys: %v", x.Base(), db.passed, err)
		}
		kept := dump(t, db.DB)
		for k := range all {
			if _, ok := kept[k]; !ok {
				db.deleted[k] = nil
			}
		}
		for _, descending := range []bool{false, true} {
			if _, err := x.Places(Query{Account: &account, To: ledger.LastPlace(30), Descending: descending, Limit: 1000}); err != nil || db.passed > 0 {
				t.Fatalf("a history passed %d deleted keys: %v", db.passed, err)
			}
		}
	}
}

func TestPruningTransfersBetweenKnownAccountsSearchesForNoKeys(t *testing.T) {
	c := newChain(t, 1)
	x := indexOf(t, t.TempDir(), c, c.payments(1, 50))
	defer x.Close()
	for x.Height() < 41 {
		check(t, x.write(c.payments(x.Height()+1, 1)))
	}
	x.pruneTo.Store(1)
	checked(x.prune())(t)
	db := &metered{DB: x.db}
	x.db = db
	x.pruneTo.Store(41)
	if checked(x.prune())(t); x.Base() != 41 || db.lookups > 1 || db.ranges > 4 {
		t.Errorf("one batch reached block %d with %d lookups and %d ranges", x.Base(), db.lookups, db.ranges)
	}
}

// New blocks wait for a batch, so it must stay small.
func TestPruningBatchEndsAtItsLimits(t *testing.T) {
	c := newChain(t, 1)
	x := indexOf(t, t.TempDir(), c, c.payments(1, 100), c.payments(2, 100), c.payments(3, 100))
	defer x.Close()
	for x.Height() < 3+2*pruneBatchBlocks {
		check(t, x.write(c.payments(x.Height()+1, 0)))
	}
	x.pruneTo.Store(uint64(x.Height()))
	for _, want := range []ledger.Height{1, 2, 2 + pruneBatchBlocks} {
		if checked(x.prune())(t); x.Base() != want {
			t.Fatalf("a batch ends at block %d, want %d", x.Base(), want)
		}
	}
}
